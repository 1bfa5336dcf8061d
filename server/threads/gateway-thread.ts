/**
 * The gateway thread. Serves WebSockets (on a dedicated fast port and on the HTTP port), REST and the web client. It
 * reaches the store through a Link and the accounts service through calls to the main thread.
 */
import { flushCompileCache } from 'node:module';
import { workerData, type MessagePort } from 'node:worker_threads';
import type { Timer } from '../../core/clock.ts';
import { parseId } from '../../core/ids.ts';
import type { Logger, MetricSample } from '../../core/observe.ts';
import type { SlowMoment } from '../../core/slow-moments.ts';
import { watchCutOff } from '../../gateways/cut-off.ts';
import { Gateway } from '../../gateways/gateway.ts';
import type { GatewayPlace } from '../../gateways/gateway-place.ts';
import type { MessageJudge, OperatorPort, SearchPort } from '../../gateways/ports.ts';
import { Origins } from '../../gateways/origins.ts';
import type { ConnectionLimits } from '../../gateways/api/limits.ts';
import type { Hop } from '../../gateways/quality/recent-hops.ts';
import type { GatewayAddress } from '../../gateways/rest/gateway-list.ts';
import { SessionsElsewhere } from '../../gateways/sessions/sessions-elsewhere.ts';
import { AccessTokenVerifier } from '../../services/identity/access-token-verifier.ts';
import type {
  IdentityService,
  Revocation,
  VerificationKeys,
  PeopleNews,
} from '../../services/identity/contract.ts';
import type { SignInService } from '../../services/identity/sign-in/contract.ts';
import type { MediaService } from '../../services/media/contract.ts';
import type { ExportCalls } from '../../services/history/export-calls.ts';
import { IdentityGateway } from '../accounts/identity-port.ts';
import { linkSource } from '../links/link-source.ts';
import { MessagePortLink } from '../links/message-port-link.ts';
import type { LiveConnection } from '../../services/push/live-people.ts';
import { createLogger, type LogLevel } from '../monitoring/log.ts';
import { CUT_OFF } from '../monitoring/ops-page.ts';
import { REAL_CLOCK, REAL_RANDOM, REAL_TIMERS } from '../../services/system/real-time.ts';
import { RedisCounts } from '../redis/redis-counts.ts';
import { RedisPresence } from '../redis/redis-presence.ts';
import type { TopicCalls } from '../../services/events/contract.ts';
import type { PushCalls } from '../../services/push/contract.ts';
import { callsTo, serveCalls, transferred } from '../links/rpc.ts';
import { threadTime } from '../monitoring/thread-time.ts';
import { startTelemetry } from '../monitoring/telemetry.ts';
import { LocalVerifier } from '../accounts/token-verifier.ts';
import { Edge, originsOf, type EdgeSettings, type GatewayPorts } from './edge.ts';
import { THREAD_LOOP } from './thread-loop.ts';

export interface GatewayThreadOptions extends EdgeSettings {
  readonly name: string;
  /** Calls from the main thread: GatewayCalls. */
  readonly control: MessagePort;
  /** Calls to the main thread: MainCalls. */
  readonly main: MessagePort;
  readonly link: MessagePort;
  /** The numbers of all nodes that have a store. The node that `link` connects to comes first. */
  readonly nodes: readonly number[];
  readonly place: GatewayPlace;
  readonly allowedOrigins: readonly string[];
  readonly epoch: number;
  readonly shardCount: number;
  readonly hashKey: Uint8Array;
  readonly featureLevel: number;
  readonly features: readonly string[];
  /** True if the operator has configured rules for messages. */
  readonly judgesMessages: boolean;
  readonly keys: VerificationKeys;
  readonly revoked: readonly Revocation[];
  readonly accessTokenTtlMs: number;
  /** The Redis URLs for counters shared by all nodes. If empty, each node counts locally. */
  readonly redisUrls: readonly string[];
  readonly logLevel: LogLevel;
}

/** Calls from a gateway to the main thread, for accounts and the metrics page. */
export interface MainCalls
  extends IdentityService,
    SignInService,
    MediaService,
    PushCalls,
    SearchPort,
    MessageJudge,
    TopicCalls,
    ExportCalls,
    OperatorPort {
  metricsPage(): Promise<string>;
  /** Connects a new Link to the store. */
  connectStore(port: MessagePort, node: number): Promise<void>;
  /** Connects a new Link to another gateway. Rejects if that gateway does not exist. */
  connectGateway(port: MessagePort, place: GatewayPlace): Promise<void>;
}

/** The gateway state that `parley status` shows. */
interface GatewayState {
  /** The reasons why the gateway is not ready. Empty if it is serving requests. */
  readonly notReady: readonly string[];
  readonly connections: number;
}

/** The settings that can be changed on a running gateway. */
export interface GatewaySettings {
  readonly features: readonly string[];
  readonly limits: Pick<ConnectionLimits, 'requestRate' | 'rateLimits'>;
}

interface TracedMessage {
  readonly conversation: Uint8Array;
  readonly sequence: number;
  /** The time range during which the message was in flight. */
  readonly fromMs: number;
  readonly throughMs: number;
}

interface KnownHops {
  /** Records from before this time have been discarded. */
  readonly sinceMs: number;
  readonly hops: readonly Hop[];
  readonly slow: readonly SlowMoment[];
}

/** Calls from the main thread to a gateway. */
export interface GatewayCalls {
  start(): Promise<GatewayPorts>;
  revoked(revocations: readonly Revocation[]): Promise<void>;
  /** Reports contact and profile changes made on this or another node. */
  news(news: PeopleNews): Promise<void>;
  metrics(): Promise<readonly MetricSample[]>;
  /** Applies settings that an operator changed. */
  configure(changed: GatewaySettings): Promise<void>;
  state(): Promise<GatewayState>;
  liveDevices(users: readonly Uint8Array[]): Promise<readonly LiveConnection[]>;
  /** Returns a message's hops on this gateway and the slow events recorded at that time. */
  hops(message: TracedMessage): Promise<KnownHops>;
  /** Accepts a Link from another gateway, which forwards requests from clients whose sessions are on this gateway. */
  connectGateway(port: MessagePort): Promise<void>;
  /** Sets the gateways on other nodes, which are advertised to clients along with this one. */
  others(gateways: readonly GatewayAddress[]): Promise<void>;
  /** Marks the gateway as not ready and starts asking clients to reconnect elsewhere. */
  drain(): Promise<void>;
  /** Drains before shutdown. Resolves when all clients have left or the deadline passes. */
  empty(deadlineMs: number): Promise<void>;
  /** Accepts clients again after a drain. */
  undrain(): Promise<void>;
  stop(): Promise<void>;
}

const DRAIN_LOOK_MS = 50;
/** The time that a client needs to reconnect to another gateway during a drain. */
const LEAVE_MS = 2000;
const SOCKETS_FREED_MS = 50;

class GatewayThread implements GatewayCalls {
  readonly #options: GatewayThreadOptions;
  readonly #log: Logger;
  readonly #main: MainCalls;
  readonly #verifier: LocalVerifier;
  readonly #identity: IdentityGateway;
  readonly #gateway: Gateway;
  readonly #elsewhere: SessionsElsewhere;
  readonly #edge: Edge;
  readonly #counts: RedisCounts | undefined;
  /** The features currently available to users. */
  readonly #features: string[];
  readonly #startTimeMs = REAL_CLOCK.nowMs();
  #sendSpans: (() => Promise<void>) | undefined;
  #cutOffWatch: Timer | undefined;
  #isDraining = false;
  #others: readonly GatewayAddress[] = [];

  constructor(options: GatewayThreadOptions) {
    this.#options = options;
    this.#features = [...options.features];
    this.#log = createLogger(options.logLevel, options.name);
    this.#main = callsTo<MainCalls>(options.main);
    this.#verifier = this.#newVerifier();
    const origins = new Origins({
      allowed: [...options.allowedOrigins, ...originsOf(options.publicUrl)],
      httpPort: () => this.#edge.ports.httpPort,
      log: this.#log,
    });
    this.#counts = this.#redisCounts();
    const identity = new IdentityGateway(this.#main, REAL_CLOCK, this.#main);
    this.#identity = identity;
    this.#gateway = new Gateway({
      connectStores: options.nodes.map((node, i) =>
        linkSource(i === 0 ? options.link : undefined, (port) =>
          this.#main.connectStore(transferred(port), node),
        ),
      ),
      storeNodes: options.nodes,
      identity,
      media: this.#main,
      search: this.#main,
      judge: options.judgesMessages ? this.#main : undefined,
      verifier: this.#verifier,
      clock: REAL_CLOCK,
      timers: REAL_TIMERS,
      random: REAL_RANDOM,
      log: this.#log,
      origins,
      epoch: options.epoch,
      shardCount: options.shardCount,
      hashKey: options.hashKey,
      limits: options.limits,
      featureLevel: options.featureLevel,
      features: this.#features,
      place: options.place,
      counts: this.#counts,
      sharedPresence: this.#counts && new RedisPresence(this.#counts, this.#log),
      loop: THREAD_LOOP,
    });
    this.#elsewhere = new SessionsElsewhere({
      place: options.place,
      connect: (place) =>
        linkSource(undefined, (port) => this.#main.connectGateway(transferred(port), place))(),
      timers: REAL_TIMERS,
    });
    this.#edge = new Edge({
      settings: options,
      gateway: this.#gateway,
      identity,
      verifier: this.#verifier,
      verifyServiceToken: (token) => this.#main.verifyServiceToken(token),
      origins,
      log: this.#log,
      notReady: () => this.#notReady(),
      amiss: () => this.#amiss(),
      metricsPage: () => this.#main.metricsPage(),
      exports: this.#main,
      operators: this.#main,
      elsewhere: this.#elsewhere,
      others: () => this.#others,
    });
  }

  get log(): Logger {
    return this.#log;
  }

  async start(): Promise<GatewayPorts> {
    await this.revoked(this.#options.revoked);
    await this.#counts?.start();
    this.#sendSpans = await startTelemetry('gateway', this.#log);
    this.#gateway.start();
    if (this.#options.nodes.length > 1) this.#cutOffWatch = this.#watchCutOff();
    return this.#edge.start();
  }

  revoked(revocations: readonly Revocation[]): Promise<void> {
    for (const revocation of revocations) {
      this.#verifier.revoke(revocation);
      const { userId, sessionId, reason } = revocation;
      this.#gateway.revoke(
        parseId('usr', userId, 'userId'),
        parseId('ses', sessionId, 'sessionId'),
        reason,
      );
    }
    return Promise.resolve();
  }

  news(news: PeopleNews): Promise<void> {
    this.#identity.learn(news);
    this.#gateway.learn(news);
    return Promise.resolve();
  }

  metrics(): Promise<readonly MetricSample[]> {
    const parts = [
      this.#gateway,
      this.#edge,
      this.#elsewhere,
      ...(this.#counts ? [this.#counts] : []),
    ];
    return Promise.resolve([...parts.flatMap((part) => part.metrics()), ...threadTime('gateway')]);
  }

  /** Updates the features and limits in place, because the gateway reads them on each use. */
  configure({ features, limits }: GatewaySettings): Promise<void> {
    this.#features.splice(0, Infinity, ...features);
    Object.assign(this.#options.limits, limits);
    return Promise.resolve();
  }

  state(): Promise<GatewayState> {
    const connections = this.#gateway.connectionCount;
    return Promise.resolve({ notReady: this.#notReady(), connections });
  }

  liveDevices(users: readonly Uint8Array[]): Promise<readonly LiveConnection[]> {
    return Promise.resolve(this.#gateway.liveDevices(users));
  }

  hops({ conversation, sequence, fromMs, throughMs }: TracedMessage): Promise<KnownHops> {
    const { hops, slow } = this.#gateway.quality;
    return Promise.resolve({
      sinceMs: hops.wholeSinceMs(this.#startTimeMs),
      hops: hops.of(conversation, sequence),
      slow: slow.between(fromMs, throughMs),
    });
  }

  connectGateway(port: MessagePort): Promise<void> {
    this.#edge.serveGuests(new MessagePortLink(port));
    return Promise.resolve();
  }

  others(gateways: readonly GatewayAddress[]): Promise<void> {
    this.#others = gateways;
    return Promise.resolve();
  }

  drain(): Promise<void> {
    this.#isDraining = true;
    this.#gateway.drain();
    return Promise.resolve();
  }

  async empty(deadlineMs: number): Promise<void> {
    this.#isDraining = true;
    const beganMs = REAL_CLOCK.monotonicMs();
    const toldMs = this.#gateway.drain(Math.max(0, deadlineMs - LEAVE_MS));
    const until = beganMs + Math.min(deadlineMs, toldMs + LEAVE_MS);
    while (this.#gateway.connectionCount > 0 && REAL_CLOCK.monotonicMs() < until)
      await new Promise((done) => setTimeout(done, DRAIN_LOOK_MS));
  }

  undrain(): Promise<void> {
    this.#isDraining = false;
    this.#gateway.undrain();
    return Promise.resolve();
  }

  async stop(): Promise<void> {
    this.#cutOffWatch?.cancel();
    this.#elsewhere.stop();
    this.#counts?.stop();
    const told = this.#gateway.stop();
    await this.#edge.stop();
    await Promise.all([told, this.#sendSpans?.()]);
    // uWebSockets.js frees closed sockets in later event loop iterations. The process aborts if it exits before then.
    await new Promise((done) => setTimeout(done, SOCKETS_FREED_MS));
  }

  /** Returns problems that do not justify redirecting users, because other nodes would have them too. */
  #amiss(): readonly string[] {
    const amiss = [];
    if (this.#counts?.isUp === false)
      amiss.push('Redis is unavailable: rate limits apply per node');
    if (this.#gateway.stores.isEngineAway)
      amiss.push('the log engine is unavailable: sends are rejected');
    return amiss;
  }

  #notReady(): readonly string[] {
    if (this.#isDraining) return ['draining'];
    const { stores, isReady } = this.#gateway;
    if (stores.isUp && stores.isCutOff) return [CUT_OFF];
    return isReady ? [] : ['the store cannot be reached'];
  }

  #watchCutOff(): Timer {
    return watchCutOff({
      timers: REAL_TIMERS,
      isCutOff: () => this.#gateway.stores.isCutOff,
      drain: (withinMs) => {
        if (!this.#isDraining) this.#gateway.drain(withinMs);
      },
      undrain: () => {
        if (!this.#isDraining) this.#gateway.undrain();
      },
    });
  }

  #redisCounts(): RedisCounts | undefined {
    const { redisUrls: urls, hashKey } = this.#options;
    if (urls.length === 0) return undefined;
    return new RedisCounts({ urls, hashKey, timers: REAL_TIMERS, log: this.#log });
  }

  #newVerifier(): LocalVerifier {
    const { keys, accessTokenTtlMs } = this.#options;
    const verifier = new AccessTokenVerifier({
      keys,
      onUnknownKey: () => {
        this.#main.verificationKeys().then(
          (fresh) => verifier.setKeys(fresh),
          (error: unknown) =>
            this.#log.warn('verification keys could not be read', { cause: String(error) }),
        );
      },
    });
    return new LocalVerifier({
      verifier,
      clock: REAL_CLOCK,
      timers: REAL_TIMERS,
      accessTokenTtlMs,
      botSession: (token) => this.#main.botSession(token),
    });
  }
}

// The cast is safe because only the main thread starts this worker and sets its options.
// oxlint-disable-next-line typescript/no-unsafe-type-assertion
const options = workerData as GatewayThreadOptions;
const thread = new GatewayThread(options);
serveCalls(options.control, thread.log, thread);
// Node saves a thread's compile cache only when the thread exits by itself, and this one is terminated.
flushCompileCache();
