/**
 * The gateway thread. Serves WebSockets (on a dedicated fast port and on the HTTP port), REST and the web client. It
 * reaches the store through a Link and the accounts service through calls to the main thread.
 */
import type { UserHint } from '../../core/wire/user-hint.ts';
import type { Link } from '../../core/wire/link.ts';
import { flushCompileCache } from 'node:module';
import { workerData, type MessagePort } from 'node:worker_threads';
import type { Timer } from '../../core/clock.ts';
import { parseId } from '../../core/ids.ts';
import type { Logger, MetricSample } from '../../core/monitoring/observe.ts';
import type { ApplicationId } from '../../core/rules/application.ts';
import type { ApplicationPolicy } from '../../core/rules/permissions.ts';
import { NodeActivity } from '../../api/admission/node-activity.ts';
import { openNodeLimits, type NodeLimits } from '../../api/admission/node-limits.ts';
import { watchIsolation } from '../../gateways/live/isolation-watch.ts';
import { Gateway } from '../../gateways/live/gateway.ts';
import type { GatewayLocation } from '../../gateways/live/gateway-location.ts';
import type {
  MessageModerator,
  OperatorPort,
  SearchPort,
  ServerApiPort,
} from '../../api/routines/ports.ts';
import { Origins } from '../../gateways/http/origins.ts';
import type { ConnectionLimits } from '../../api/validation/limits.ts';
import type { GatewayAddress } from '../../gateways/rest/gateway-list.ts';
import { SessionForwarder } from '../../gateways/live/sessions/session-forwarder.ts';
import { AccessTokenVerifier } from '../../services/accounts/identity/sessions/access-token-verifier.ts';
import type {
  Revocation,
  VerificationKeys,
  UserEvents,
} from '../../services/accounts/identity/contract.ts';
import type { IdentityService } from '../../services/accounts/identity/identity.ts';
import type { SignInService } from '../../services/accounts/identity/sign-in/sign-in.ts';
import type { UnsubscribeCalls } from '../../services/push/email/contract.ts';
import type { ExportCalls } from '../../services/import-export/export/export-calls.ts';
import type { PolicyChanges } from '../../services/accounts/access/policies.ts';
import { listRevokedSessions } from '../../services/accounts/access/grace-revocations.ts';
import type { MediaService } from '../../services/media/media.ts';
import { IdentityGateway, type UserWrite } from '../accounts/identity-port.ts';
import { createLinkSource } from '../../cluster/links/link-source.ts';
import { MessagePortLink } from '../../cluster/links/message-port-link.ts';
import { StoreDialer } from '../../cluster/links/store-dialer.ts';
import type { LiveConnection } from '../../services/push/live-users.ts';
import { createLogger, type LogLevel } from '../monitoring/log.ts';
import type { SetupCalls } from '../../services/team/setup/contract.ts';
import { REAL_CLOCK, REAL_RANDOM, REAL_TIMERS } from '../../platform/system/real-time.ts';
import { getProcessResources } from '../../platform/system/process-resources.ts';
import { RedisCounts } from '../../platform/redis/redis-counts.ts';
import { RedisPresence } from '../../platform/redis/redis-presence.ts';
import type { WorkspaceCalls } from '../../services/team/contract.ts';
import type { TopicCalls } from '../../services/backend/events/contract.ts';
import type { PushCalls } from '../../services/push/contract.ts';
import {
  createRpcClient,
  serveCalls,
  markTransferable,
  type RemoteCalls,
} from '../../cluster/links/rpc.ts';
import { sampleThreadTime } from '../monitoring/thread-time.ts';
import { startTelemetry } from '../monitoring/telemetry.ts';
import { LocalVerifier } from '../../services/accounts/access/token-verifier.ts';
import {
  HttpFrontend,
  parseOrigins,
  type HttpFrontendSettings,
  type GatewayPorts,
} from './http-frontend.ts';
import { SendHookUsers, type ServerHookContent } from './send-hook-users.ts';
import { THREAD_LOOP } from './thread-loop.ts';
import {
  countApplicationRequest,
  type CountedRequest,
} from '../../api/admission/application-rate.ts';
import { computeTimeCost, toReadAccount } from '../../api/admission/work-budget.ts';
import type { ApplicationWorkPort } from '../../api/admission/application-work.ts';
import { UnaryCalls } from '../../api/runtime/unary-calls.ts';
import { CUT_OFF } from '../../cluster/links/cut-off.ts';
import type { TracedMessage, RecordedHops, AdminGateway } from '../../admin/contract.ts';
import type { WebSocketState } from '../../admin/server-status.ts';
import type { DependencyStatus } from '../monitoring/dependency-watch.ts';

export interface GatewayThreadOptions extends CommonGatewayOptions {
  readonly name: `gateway${string}`;
  /** Calls from the main thread: GatewayCalls. */
  readonly control: MessagePort;
  /** Calls to the main thread: MainCalls. */
  readonly main: MessagePort;
  /** The port for this thread's StoreDialer. Undefined on a standalone server. */
  readonly dialPort: MessagePort | undefined;
  readonly place: GatewayLocation;
  /** Undefined if this is the node's only gateway thread. */
  readonly nodeLimits: NodeLimits<SharedArrayBuffer> | undefined;
  /** The memory of the main thread's NodeActivity. */
  readonly activity: SharedArrayBuffer;
}

/** The options that are the same for all gateway threads of a node. */
export interface CommonGatewayOptions extends HttpFrontendSettings {
  /** The numbers of all nodes that have a store, with this node first. */
  readonly nodes: readonly number[];
  readonly isClustered: boolean;
  readonly epoch: number;
  readonly shardCount: number;
  readonly initialShardCount: number | undefined;
  readonly hashKey: Uint8Array;
  readonly externalKey: Uint8Array;
  readonly featureLevel: number;
  readonly features: readonly string[];
  readonly serverHookContent: ServerHookContent;
  readonly keys: VerificationKeys;
  readonly revoked: readonly Revocation[];
  readonly accessTokenTtlMs: number;
  /** The Redis URLs for counters shared by all nodes. If empty, each node counts locally. */
  readonly redisUrls: readonly string[];
  readonly logLevel: LogLevel;
}

/** The calls that the node handles itself instead of passing them to a service. */
export type NodeCalls = Omit<
  MainCalls,
  keyof (IdentityService & SignInService & MediaService & SetupCalls) | 'onUserWrite'
>;

/** Calls from a gateway to the main thread, for accounts and the metrics page. */
interface MainCalls
  extends IdentityService,
    ApplicationWorkPort,
    SignInService,
    MediaService,
    PushCalls,
    SearchPort,
    MessageModerator,
    TopicCalls,
    WorkspaceCalls,
    UnsubscribeCalls,
    ExportCalls,
    SetupCalls,
    ServerApiPort,
    OperatorPort {
  renderMetrics(): Promise<string>;
  endGrpcStreams(): Promise<void>;
  /** Passes the write to all gateway threads of this node. */
  onUserWrite(write: UserWrite): Promise<void>;
  /** Connects a new Link to the store. */
  connectStore(port: MessagePort, node: number): Promise<void>;
  /** Connects a new Link to another gateway. Rejects if that gateway does not exist. */
  connectGateway(port: MessagePort, location: GatewayLocation): Promise<void>;
}

/** The gateway state that `parley status` shows. */
interface GatewayState {
  /** The reasons why the gateway is not ready. Empty if it is serving requests. */
  readonly notReady: readonly string[];
  readonly connections: number;
  readonly webSockets: WebSocketState;
}

/** The settings that can be changed on a running gateway. */
export interface GatewaySettings {
  readonly features: readonly string[];
  readonly limits: Partial<ConnectionLimits>;
}

/** Calls from the main thread to a gateway. */
export type GatewayCalls = RemoteCalls<GatewayThread>;

const DRAIN_POLL_MS = 50;
/** By this time after a drain, a proxy that polls /readyz every second routes new streams to other nodes. */
const END_STREAMS_MS = 3000;
/** The time that a client needs to reconnect to another gateway during a drain. */
const LEAVE_MS = 2000;
const SOCKETS_FREED_MS = 50;

class GatewayThread implements AdminGateway {
  readonly #options: GatewayThreadOptions;
  readonly #log: Logger;
  readonly #main: MainCalls;
  readonly #dialer: StoreDialer | undefined;
  readonly #verifier: LocalVerifier;
  readonly #identity: IdentityGateway;
  readonly #gateway: Gateway;
  readonly #remoteSessions: SessionForwarder;
  readonly #frontend: HttpFrontend;
  readonly #counts: RedisCounts | undefined;
  /** The features currently available to users. */
  readonly #features: string[];
  readonly #hookUsers: SendHookUsers;
  readonly #policies = new Map<ApplicationId, ApplicationPolicy>();
  readonly #startTimeMs = REAL_CLOCK.nowMs();
  #flushSpans: (() => Promise<void>) | undefined;
  #streamDrain: Timer | undefined;
  #cutOffWatch: Timer | undefined;
  #isDraining = false;
  #remoteGateways: readonly GatewayAddress[] = [];
  #storeWarnings: readonly string[] = [];
  #dependencies: DependencyStatus = { problems: [], isAlone: false };

  constructor(options: GatewayThreadOptions) {
    this.#options = options;
    this.#features = [...options.features];
    this.#hookUsers = new SendHookUsers(options.serverHookContent);
    this.#log = createLogger(options.logLevel, options.name);
    this.#main = createRpcClient<MainCalls>(options.main);
    this.#dialer = options.dialPort && new StoreDialer(options.dialPort);
    this.#verifier = this.#createVerifier();
    const origins = this.#createOrigins();
    this.#counts = this.#createRedisCounts();
    const nodeLimits = options.nodeLimits && openNodeLimits(options.nodeLimits);
    const identity = (this.#identity = this.#createIdentity());
    this.#gateway = new Gateway({
      connectStores: options.nodes.map((node) => () => this.#connectStore(node)),
      storeNodes: options.nodes,
      ...(options.isClustered && { cluster: this.#createMapHandlers() }),
      identity,
      getPolicy: (id) => this.#policies.get(id),
      media: this.#main,
      search: this.#main,
      moderator: this.#createModerator(),
      verifier: this.#verifier,
      clock: REAL_CLOCK,
      timers: REAL_TIMERS,
      random: REAL_RANDOM,
      log: this.#log,
      origins,
      epoch: options.epoch,
      shardCount: options.shardCount,
      initialShardCount: options.initialShardCount,
      hashKey: options.hashKey,
      limits: options.limits,
      featureLevel: options.featureLevel,
      features: this.#features,
      place: options.place,
      counts: this.#counts,
      node: nodeLimits,
      activity: new NodeActivity(REAL_CLOCK, options.activity),
      isStandalone: !options.isClustered,
      sharedPresence: this.#counts && new RedisPresence(this.#counts, this.#log),
      resources: getProcessResources(),
      loop: { ...THREAD_LOOP, pause: (ms) => this.#pauseLoop(ms) },
    });
    this.#remoteSessions = new SessionForwarder({
      place: options.place,
      connect: (place) =>
        createLinkSource(undefined, (port) =>
          this.#main.connectGateway(markTransferable(port), place),
        )(),
      timers: REAL_TIMERS,
    });
    this.#frontend = new HttpFrontend({
      settings: options,
      gateway: this.#gateway,
      identity,
      verifier: this.#verifier,
      verifyServiceToken: (token) => this.#main.verifyServiceToken(token),
      origins,
      log: this.#log,
      notReady: () => this.#getNotReadyReasons(),
      getWarnings: () => this.#getWarnings(),
      renderMetrics: () => this.#main.renderMetrics(),
      unsubscribe: this.#main,
      exports: this.#main,
      setup: this.#main,
      operators: this.#main,
      serverApi: this.#main,
      elsewhere: this.#remoteSessions,
      inUse: nodeLimits?.inUse,
      getRemoteGateways: () => this.#remoteGateways,
    });
  }

  /** Frames for direct sockets have been written by now, and frames for edges must not wait for the pause either. */
  #pauseLoop(ms: number): void {
    this.#frontend.sessionHost.flush();
    THREAD_LOOP.pause(ms);
  }

  #connectStore(node: number): Link {
    const attach = (port: MessagePort): Promise<void> =>
      this.#main.connectStore(markTransferable(port), node);
    return this.#dialer?.dial(node) ?? createLinkSource(undefined, attach)();
  }

  #createMapHandlers(): { connectNode(node: number): Link; onMap(): void } {
    return {
      connectNode: (node) => this.#connectStore(node),
      // The main thread receives the map over its own Links.
      onMap: () => undefined,
    };
  }

  get log(): Logger {
    return this.#log;
  }

  async start(): Promise<void> {
    await this.onRevoked(this.#options.revoked);
    await this.#counts?.start();
    this.#flushSpans = await startTelemetry(this.#options.name, this.#log);
    this.#gateway.start();
    if (this.#options.nodes.length > 1) this.#cutOffWatch = this.#watchCutOff();
  }

  /** Opens the configured ports, or the ports that this thread shares with others. */
  listen(shared: GatewayPorts | undefined): Promise<GatewayPorts> {
    return this.#frontend.start(shared);
  }

  onRevoked(revocations: readonly Revocation[]): Promise<void> {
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

  /** Reports the time at which an outage of the accounts database started, or undefined once it has ended. */
  setDatabaseOutage(startMs: number | undefined): Promise<void> {
    this.#verifier.setOutage(startMs);
    return Promise.resolve();
  }

  reloadKeys(): Promise<void> {
    return this.#verifier.reloadKeys();
  }

  pushHint(hint: UserHint): Promise<void> {
    this.#gateway.pushHint(hint);
    return Promise.resolve();
  }

  /** Reports contact and profile changes made on this or another node. */
  onUserEvents(events: UserEvents): Promise<void> {
    this.#identity.invalidate(events);
    this.#gateway.applyUserChanges(events);
    return Promise.resolve();
  }

  /** Reports a change made through this node, before the user gets the response. */
  onUserWrite(write: UserWrite): Promise<void> {
    this.#identity.invalidateWrite(write);
    if (write.hidesReads !== undefined) {
      const user = parseId('usr', write.userId, 'userId');
      this.#gateway.readsPrivacy.update(user, write.hidesReads);
      this.#gateway.presence.onStatusChange(user);
    }
    return Promise.resolve();
  }

  metrics(): Promise<readonly MetricSample[]> {
    const parts = [
      this.#gateway,
      this.#frontend,
      this.#remoteSessions,
      ...(this.#counts ? [this.#counts] : []),
    ];
    return Promise.resolve([
      ...parts.flatMap((part) => part.metrics()),
      ...sampleThreadTime(this.#options.name),
    ]);
  }

  /** Applies settings that an operator changed. Updates them in place, because they are read on every use. */
  configure({ features, limits }: GatewaySettings): Promise<void> {
    this.#features.splice(0, Infinity, ...features);
    Object.assign(this.#options.limits, limits);
    return Promise.resolve();
  }

  /** Sets the lines about this node's store that /readyz lists below `ready`. */
  setStoreWarnings(warnings: readonly string[]): Promise<void> {
    this.#storeWarnings = warnings;
    return Promise.resolve();
  }

  setDependencyStatus(status: DependencyStatus): Promise<void> {
    this.#dependencies = status;
    return Promise.resolve();
  }

  setPolicies(changes: PolicyChanges): Promise<void> {
    for (const [id, policy] of changes) {
      this.#hookUsers.setPolicy(id, policy);
      const isNew = !this.#policies.has(id);
      if (policy === undefined) this.#policies.delete(id);
      else this.#policies.set(id, policy);
      if (!isNew) this.#gateway.onPolicyChange(id);
    }
    return Promise.resolve();
  }

  /** Counts a call to the gRPC port toward its application's rate limit. */
  async countApplication(id: ApplicationId, request?: CountedRequest): Promise<void> {
    countApplicationRequest(id, this.#gateway, request);
  }

  /** Charges a user for the queries that the main thread has sent on their behalf. */
  async chargeReads(userId: string, costUs: number): Promise<void> {
    this.#gateway.work.charge(toReadAccount(userId), computeTimeCost(costUs / 1000));
  }

  getSendCounts(): Promise<readonly number[]> {
    return Promise.resolve(this.#gateway.quality.sendCounts);
  }

  getState(): Promise<GatewayState> {
    const connections = this.#gateway.connectionCount;
    const webSockets = this.#frontend.getWebSocketState();
    return Promise.resolve({ notReady: this.#getNotReadyReasons(), connections, webSockets });
  }

  listLiveDevices(users: readonly Uint8Array[]): Promise<readonly LiveConnection[]> {
    return Promise.resolve(this.#gateway.getLiveDevices(users));
  }

  findHops({ conversation, sequence, fromMs, throughMs }: TracedMessage): Promise<RecordedHops> {
    const { hops, slow } = this.#gateway.quality;
    return Promise.resolve({
      sinceMs: hops.completeSinceMs(this.#startTimeMs),
      hops: hops.find(conversation, sequence),
      slow: slow.findBetween(fromMs, throughMs),
    });
  }

  /** Accepts a Link from another gateway, which forwards requests from clients whose sessions are on this gateway. */
  connectGateway(port: MessagePort): Promise<void> {
    this.#frontend.serveForwarded(new MessagePortLink(port));
    return Promise.resolve();
  }

  /** Accepts a `broker.v1.Sessions` stream. Closes the port if the gateway is not running. */
  connectEdge(port: MessagePort): Promise<void> {
    this.#frontend.sessionHost.serve(port);
    return Promise.resolve();
  }

  /** Sets the gateways on other nodes, which are advertised to clients along with this one. */
  setRemoteGateways(gateways: readonly GatewayAddress[]): Promise<void> {
    this.#remoteGateways = gateways;
    return Promise.resolve();
  }

  drain(): Promise<void> {
    this.#setDraining(true);
    this.#gateway.drain();
    this.#streamDrain?.cancel();
    this.#streamDrain = REAL_TIMERS.after(END_STREAMS_MS, () => this.#endStreams());
    return Promise.resolve();
  }

  moveConnections(count: number, withinMs: number): Promise<void> {
    this.#gateway.mover.move(count, withinMs);
    return Promise.resolve();
  }

  /** Drains before shutdown. Resolves when all clients have left or the deadline passes. */
  async drainAndWait(deadlineMs: number): Promise<void> {
    this.#setDraining(true);
    const beganMs = REAL_CLOCK.monotonicMs();
    const notifyMs = this.#gateway.drain(Math.max(0, deadlineMs - LEAVE_MS));
    const until = beganMs + Math.min(deadlineMs, notifyMs + LEAVE_MS);
    while (this.#gateway.connectionCount > 0 && REAL_CLOCK.monotonicMs() < until)
      await new Promise((done) => setTimeout(done, DRAIN_POLL_MS));
  }

  undrain(): Promise<void> {
    this.#streamDrain?.cancel();
    this.#gateway.undrain();
    this.#setDraining(false);
    return Promise.resolve();
  }

  async stop(): Promise<void> {
    this.#cutOffWatch?.cancel();
    this.#streamDrain?.cancel();
    this.#remoteSessions.stop();
    this.#counts?.stop();
    const notified = this.#gateway.stop();
    await this.#frontend.stop();
    await Promise.all([notified, this.#flushSpans?.()]);
    // uWebSockets.js frees closed sockets in later event loop iterations. The process aborts if it exits before then.
    await new Promise((done) => setTimeout(done, SOCKETS_FREED_MS));
  }

  /** Notifies edges immediately, because they select a node by its status. */
  #setDraining(isDraining: boolean): void {
    this.#isDraining = isDraining;
    this.#frontend.sessionHost.flush();
  }

  /** Returns problems that are not a reason to send users elsewhere, because other nodes would serve them no better. */
  #getWarnings(): readonly string[] {
    const amiss = [...this.#storeWarnings, ...this.#dependencies.problems];
    if (this.#counts?.isUp === false)
      amiss.push('Redis is unavailable: rate limits apply per node');
    if (this.#gateway.stores.isEngineAway)
      amiss.push('the log engine is unavailable: sends are rejected');
    return amiss;
  }

  #getNotReadyReasons(): readonly string[] {
    if (this.#isDraining) return ['draining'];
    const { stores, isReady } = this.#gateway;
    if (!stores.isUp) return ['the store cannot be reached'];
    if (this.#dependencies.isAlone) return this.#dependencies.problems;
    // A gateway that was cut off keeps draining for a moment after the leaders have returned.
    return stores.isCutOff || !isReady ? [CUT_OFF] : [];
  }

  #endStreams(): void {
    this.#frontend.endStreams();
    // After a failure, the streams end with the next call or with the shutdown.
    this.#main.endGrpcStreams().catch(() => undefined);
  }

  #watchCutOff(): Timer {
    return watchIsolation({
      timers: REAL_TIMERS,
      isIsolated: () => this.#gateway.stores.isCutOff,
      drain: (withinMs) => {
        if (!this.#isDraining) this.#gateway.drain(withinMs);
      },
      endStreams: () => this.#endStreams(),
      undrain: () => {
        if (!this.#isDraining) this.#gateway.undrain();
      },
    });
  }

  #createModerator(): MessageModerator & { appliesTo: SendHookUsers['has'] } {
    return {
      appliesTo: (caller, kind) => this.#hookUsers.has(caller, kind),
      moderateMessage: (message) => this.#main.moderateMessage(message),
    };
  }

  #createOrigins(): Origins {
    const { allowedOrigins, publicUrl } = this.#options;
    return new Origins({
      allowed: [...allowedOrigins, ...parseOrigins(publicUrl)],
      httpPort: () => this.#frontend.ports.httpPort,
      log: this.#log,
    });
  }

  #createIdentity(): IdentityGateway {
    const main = this.#main;
    const publish = this.#options.nodeLimits && ((write: UserWrite) => main.onUserWrite(write));
    return new IdentityGateway(main, REAL_CLOCK, main, publish);
  }

  #createRedisCounts(): RedisCounts | undefined {
    const { redisUrls: urls, externalKey: hashKey } = this.#options;
    if (urls.length === 0) return undefined;
    return new RedisCounts({ urls, hashKey, timers: REAL_TIMERS, log: this.#log });
  }

  #createVerifier(): LocalVerifier {
    const { keys, accessTokenTtlMs } = this.#options;
    return new LocalVerifier({
      verifier: new AccessTokenVerifier({ keys }),
      loadKeys: () => this.#main.getVerificationKeys(),
      clock: REAL_CLOCK,
      timers: REAL_TIMERS,
      accessTokenTtlMs,
      getBotSession: (token) => this.#main.getBotSession(token),
      listRevokedSessions: (user) =>
        new UnaryCalls(this.#gateway.runner, this.#gateway.surroundings).runRoutine(
          listRevokedSessions(user),
          { caller: undefined, address: '' },
        ),
    });
  }
}

// The cast is safe because only the main thread starts this worker and sets its options.
// oxlint-disable-next-line typescript/no-unsafe-type-assertion
const options = workerData as GatewayThreadOptions;
const thread = new GatewayThread(options);
serveCalls(options.control, thread.log, thread);
// Node only saves a thread's compile cache when the thread exits on its own, but this thread gets terminated.
flushCompileCache();
