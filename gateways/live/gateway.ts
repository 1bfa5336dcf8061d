/**
 * The gateway loop, which sits between the sockets and the Link to the store. None of its state needs to survive a
 * restart, because connections resume with their sync tokens and senders retry their commands.
 *
 * Each iteration handles the records in a slab in order. Each row is encoded at most once per format and added to the
 * batch of every connection that should receive it. At the end of the iteration, each connection's pending frames are
 * sent in a single WebSocket message.
 */
import { getElectionTimeoutMs } from '../../core/election-timeout.ts';
import { hex } from '../../core/bytes.ts';
import { decodeHint, type UserHint } from '../../core/wire/user-hint.ts';
import type { Clock, Random, Timers } from '../../core/clock.ts';
import { ParleyError, toParleyError, type Reason } from '../../core/errors.ts';
import { IDLE_PERIOD_MS, IdleTimer } from '../../core/concurrency/idle-timer.ts';
import { newRawId, parseId, splitRawIds } from '../../core/ids.ts';
import type { Link } from '../../core/wire/link.ts';
import { encodeConnections, type LiveConnection } from '../../core/wire/live-connection.ts';
import {
  counter,
  gauge,
  type Logger,
  type Metered,
  type MetricSample,
} from '../../core/monitoring/observe.ts';
import { hashPayload } from '../../core/commands/payload-hash.ts';
import { getInitialPolicy, type PolicyLookup } from '../../core/rules/permissions.ts';
import { REASONS } from '../../core/portable/reasons.ts';
import { admitFrame } from '../../api/admission/admit-frame.ts';
import type { NodeActivity } from '../../api/admission/node-activity.ts';
import type { NodeLimits } from '../../api/admission/node-limits.ts';
import { WorkBudget } from '../../api/admission/work-budget.ts';
import { Arrivals } from './arrivals.ts';
import { ConnectQueue, HELLO_POLICY } from '../../api/runtime/connect-queue.ts';
import { AcceptStreak } from './accept-streak.ts';
import { Capacity, type PortSockets, type ProcessResources } from './capacity.ts';
import { OverloadReport, type OverloadCause } from './overload-report.ts';
import { CheckPolicy } from './check-policy.ts';
import { Connection, type ConnectionHost } from './connection.ts';
import { ProfileReaders } from './profile-readers.ts';
import { ConnectionMover } from './connection-mover.ts';
import { ConnectionSet } from './connection-set.ts';
import { FanOut } from './fan-out.ts';
import { Feed } from '../../api/store-client/feed.ts';
import { FeedResumer } from '../../api/store-client/feed-resumer.ts';
import { createConnectionId, type GatewayLocation } from './gateway-location.ts';
import type { FastPortOffer } from './protocol/server-frames.ts';
import { checkHandshake } from './handshake.ts';
import { KnownUsers } from '../../api/runtime/known-users.ts';
import { LastSeen } from './last-seen.ts';
import { staggerReconnects } from './drain-schedule.ts';
import type { Origins } from '../http/origins.ts';
import type {
  IdentityPort,
  MediaPort,
  MessageModerator,
  UserEvents,
  SearchPort,
  SharedCounts,
  SharedPresence,
  TokenVerifier,
} from '../../api/routines/ports.ts';
import { RateLimits } from '../../api/admission/rate-limits.ts';
import {
  decodeContent,
  encodeContent,
  getMessageBytes,
  readRequest,
} from '../../api/codecs/request-codecs.ts';
import { LoopThrottle, type EventLoop } from './loop-throttle.ts';
import { RefreshBatch } from './refresh-batch.ts';
import { QualityMetrics } from './quality/quality.ts';
import { RoutineRunner } from '../../api/runtime/routine-runner.ts';
import { Presence } from '../../api/runtime/presence/presence.ts';
import { PresenceFilter } from '../../api/runtime/presence/presence-filter.ts';
import { ReadsPrivacy } from '../../api/runtime/reads-privacy.ts';
import { RouteScopes } from '../../api/store-client/route-scopes.ts';
import { readOpenConversations } from '../../api/sync/directory.ts';
import { Routes } from './routes.ts';
import type { Caller } from '../../api/methods/caller.ts';
import { isGuest } from '../../api/roles/guests.ts';
import type { ConnectionLimits } from '../../api/validation/limits.ts';
import { ClientProtocol } from './protocol/client-protocol.ts';
import type { GatewayContext } from '../../api/methods/contract.ts';
import type { ClusterMapHandlers } from '../../api/store-client/store-links.ts';
import { Stores } from '../../api/store-client/stores.ts';
import type { Handshake, HandshakeVerdict, Socket, SocketAcceptor } from './socket.ts';
import { Batch, type Format } from './wire.ts';
import { TimingWheel } from './timing-wheel.ts';
import { WriteDelay } from './write-delay.ts';
import { PolicyCache } from '../../api/methods/policy-cache.ts';
import { getCallerApplication } from '../../api/roles/confinement.ts';
import { getApplication, type ApplicationId } from '../../core/rules/application.ts';

interface GatewayOptions {
  /** One function per store, which creates a Link to that store. If the function throws, it is retried later. */
  readonly connectStores: readonly (() => Link)[];
  readonly storeNodes?: readonly number[];
  readonly isStandalone?: boolean;
  readonly cluster?: ClusterMapHandlers | undefined;
  readonly identity: IdentityPort;
  readonly verifier: TokenVerifier;
  /** Absent if this server does not accept files. */
  readonly media?: MediaPort | undefined;
  /** Absent if there is no message search index. */
  readonly search?: SearchPort | undefined;
  /** Absent if messages are not checked before they are sent. */
  readonly moderator?:
    | (MessageModerator & { readonly appliesTo: GatewayContext['hasSendHook'] })
    | undefined;
  readonly getPolicy?: PolicyLookup;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Logger;
  readonly epoch: number;
  /** The shard count at startup. */
  readonly shardCount: number;
  /** The shard count when the cluster was created. Defaults to `shardCount`. */
  readonly initialShardCount?: number | undefined;
  /** The cluster's key for payload hashes. */
  readonly hashKey: Uint8Array;
  readonly limits: ConnectionLimits;
  readonly featureLevel: number;
  readonly features: readonly string[];
  readonly origins: Origins;
  /** The location encoded in this gateway's connection IDs. Absent if there is no other gateway. */
  readonly place?: GatewayLocation;
  /** If absent, this node enforces per-user and per-address limits on its own. */
  readonly counts?: SharedCounts | undefined;
  /** Absent if this is the node's only gateway thread. */
  readonly node?: NodeLimits | undefined;
  /** If absent, backends are not paced for this gateway's clients. */
  readonly activity?: NodeActivity;
  /** If absent, presence is not shared with other processes. */
  readonly sharedPresence?: SharedPresence | undefined;
  /** If absent, event loop iterations are not throttled. */
  readonly loop?: EventLoop;
  /** If absent, open files and memory do not limit connections. */
  readonly resources?: ProcessResources;
  /** Replaces AUDIT_SHARE. The simulator turns audits off, so that they cannot hide a lost push. */
  readonly auditShare?: number | undefined;
}

const VERIFICATIONS_MAX = 10_000;
const ALONE: GatewayLocation = { node: 0, gateway: 0 };

export class Gateway implements SocketAcceptor, ConnectionHost, Metered {
  readonly surroundings: GatewayContext;
  readonly media: MediaPort | undefined;
  readonly stores: Stores;
  readonly runner: RoutineRunner;
  readonly hellos: ConnectQueue;
  readonly waitingInput = { bytes: 0 };
  readonly overload: OverloadReport;
  readonly refreshes: RefreshBatch;
  readonly users: KnownUsers;
  readonly readsPrivacy: ReadsPrivacy;
  readonly presence: Presence;
  readonly shownPeople: PresenceFilter;
  readonly profileReaders: ProfileReaders = new ProfileReaders();
  readonly seen: LastSeen;
  readonly rates: RateLimits;
  readonly work: WorkBudget;
  readonly activity: NodeActivity | undefined;
  readonly quality: QualityMetrics;
  readonly mover: ConnectionMover;
  readonly #options: GatewayOptions;
  readonly #routes = new Routes();
  readonly #scopes: RouteScopes;
  readonly #feed: Feed;
  readonly #connections: ConnectionSet;
  readonly #capacity: Capacity;
  readonly #accepts: AcceptStreak;
  readonly #fanOut: FanOut;
  readonly #arrivals: Arrivals;
  readonly #wheel: TimingWheel<Connection>;
  #dirty: Connection[] = [];
  #roots: Partial<Record<Format, Batch>> = {};
  #isFlushArmed = false;
  #wheelTimer: IdleTimer | undefined;
  #verifying = 0;
  #isDraining = false;
  /** A rate misses the first increase of a series that does not start at 0. */
  readonly #closes = new Map(['left', ...Object.keys(REASONS)].map((reason) => [reason, 0]));
  readonly #writeDelay: WriteDelay;
  readonly #throttle: LoopThrottle | undefined;

  constructor(options: GatewayOptions) {
    this.#options = options;
    this.media = options.media;
    this.activity = options.activity;
    this.#throttle = options.loop && new LoopThrottle(options.clock, options.loop);
    this.#writeDelay = new WriteDelay(options.timers, () => this.#armFlush());
    this.#connections = new ConnectionSet(options.node?.inUse);
    this.mover = new ConnectionMover(this.#connections, options);
    this.rates = new RateLimits(options.limits, options.clock, options.counts, options.node);
    this.work = new WorkBudget(options.limits, options.clock, options.timers, options.node?.work);
    this.#capacity = new Capacity(options);
    this.#accepts = new AcceptStreak(options.timers);
    this.hellos = new ConnectQueue({ ...options, accepts: this.#accepts }, HELLO_POLICY);
    this.overload = new OverloadReport(options);
    this.quality = new QualityMetrics(options.clock, (tookMs, nowMs) => {
      this.hellos.recordSend(tookMs, nowMs);
      this.runner.renewals.recordSend(tookMs, nowMs);
    });
    this.#feed = new Feed(options.shardCount);
    this.#wheel = new TimingWheel(options.clock.monotonicMs());
    this.users = new KnownUsers(options.identity, options.timers);
    this.seen = new LastSeen(options);
    this.stores = new Stores({
      quality: this.quality,
      connect: options.connectStores,
      nodes: options.storeNodes,
      cluster: options.cluster,
      shardCount: options.shardCount,
      deferredRecordsNodesMin: options.limits.deferredRecordsNodesMin,
      electionTimeoutMs: getElectionTimeoutMs(options.limits),
      clock: options.clock,
      timers: options.timers,
      log: options.log,
      feeds: new FeedResumer({
        ...options,
        hasUsers: () => this.#routes.userCount > 0,
        onResumed: (shard) => this.#recover(shard, 'resumed'),
      }),
      onPush: (kind, at, slab) => this.#fanOut.handleRecord(kind, at, slab),
      onSlabDone: () => this.#armFlush(),
      onDial: (store) => this.#onStoreDial(store),
      onSplit: (shardCount) => this.#feed.grow(shardCount),
      onLeader: (shard) => {
        this.#scopes.onLeader(shard);
        this.presence.onLeader(shard);
      },
      onPresenceChange: (store, since, answer) => this.presence.onStoreChange(store, since, answer),
    });
    this.#scopes = this.#createScopes();
    this.#fanOut = this.#createFanOut();
    this.#arrivals = new Arrivals({
      ...options,
      stores: this.stores,
      nowMs: () => this.nowMs(),
      schedule: (flush) => this.runner.syncs.runWithBatch(flush),
    });
    this.readsPrivacy = new ReadsPrivacy({ ...options, post: (mark) => this.stores.post(mark) });
    const { node, gateway } = options.place ?? ALONE;
    const server = `${node}.${gateway}`;
    const isOn = options.features.includes('presence');
    this.presence = new Presence({
      ...options,
      stores: this.stores,
      server,
      isOn,
      scopes: this.#scopes,
    });
    this.shownPeople = new PresenceFilter({ ...options, presence: this.presence });
    this.runner = new RoutineRunner({
      ...options,
      work: this.work,
      stores: this.stores,
      users: this.users,
      readsPrivacy: this.readsPrivacy,
      presence: this.presence,
      shownPeople: this.shownPeople,
      rates: this.rates,
    });
    this.refreshes = new RefreshBatch(options.timers, this.runner.renewals);
    this.surroundings = this.#createContext();
  }

  start(): void {
    this.stores.start();
    this.presence.start();
    this.#wheelTimer ??= new IdleTimer(this.#options, TimingWheel.periodMs, (lateMs) =>
      this.#advance(lateMs),
    );
  }

  /**
   * Asks each client in turn to reconnect elsewhere, and rejects new connections with DRAINING. Returns how long it
   * will take to notify the last client, which is at most `withinMs`.
   */
  drain(withinMs: number = Infinity): number {
    this.#isDraining = true;
    this.mover.cancel();
    const nowMs = this.nowMs();
    return staggerReconnects([...this.#connections], withinMs, (connection, afterMs) => {
      connection.protocol.drain(afterMs, nowMs);
      connection.perform();
    });
  }

  /** Starts accepting connections again. Clients that were already asked to reconnect elsewhere will still do so. */
  undrain(): void {
    this.#isDraining = false;
    for (const connection of this.#connections) connection.protocol.cancelDrain();
  }

  /** Closes the remaining connections. Idempotent. */
  async stop(): Promise<void> {
    this.#isDraining = true;
    for (const connection of this.#connections) {
      connection.protocol.close('DRAINING');
      connection.perform();
    }
    this.mover.cancel();
    this.#wheelTimer?.cancel();
    this.#wheelTimer = undefined;
    this.presence.stop();
    this.#scopes.stop();
    this.stores.stop();
    await this.seen.flush();
  }

  /**
   * Returns the given users' devices that are connected to this gateway, with the time since each device last sent data
   * and since it was last used. Omits apps in the background, because they need push notifications.
   */
  getLiveDevices(users: readonly Uint8Array[]): readonly LiveConnection[] {
    const nowMs = this.nowMs();
    return users.flatMap((user) =>
      this.#routes.getByUser(user).flatMap(({ protocol, heardMs, usedMs }) => {
        const { device } = protocol.caller ?? {};
        if (device === undefined || protocol.isInBackground) return [];
        return [{ user, device, heardMs: nowMs - heardMs, usedMs: nowMs - usedMs }];
      }),
    );
  }

  get connectionCount(): number {
    return this.#connections.size;
  }

  get nodeConnectionCount(): number {
    return this.#connections.nodeSize;
  }

  get isDraining(): boolean {
    return this.#isDraining;
  }

  /** True if the gateway is currently able to serve requests. */
  get isReady(): boolean {
    return this.stores.isUp && !this.#isDraining;
  }

  get verifier(): TokenVerifier {
    return this.#options.verifier;
  }

  /** Closes the connections of a session that was signed out or ended for another reason. */
  revoke(user: Uint8Array, session: Uint8Array, reason: Reason = 'SESSION_REVOKED'): void {
    const key = hex(session);
    for (const connection of this.#routes.getByUser(user)) {
      const { caller } = connection.protocol;
      if (caller === undefined || hex(caller.session) !== key) continue;
      connection.protocol.close(reason);
      connection.perform();
    }
  }

  /** Handles contact and profile changes made on any node. */
  applyUserChanges({ contacts, profiles }: UserEvents): void {
    for (const { ownerId, ...contact } of contacts) {
      const owner = parseId('usr', ownerId, 'ownerId');
      for (const connection of this.#routes.getByUser(owner)) {
        // Skip connections that are still starting up, because they will read all contacts anyway.
        if (connection.protocol.isLive)
          connection.protocol.push({ contacts: { items: [contact] } });
        connection.perform();
      }
      this.shownPeople.onContactChange(owner, parseId('usr', contact.userId, 'userId'));
    }
    for (const { userId, updateTimeMs } of profiles) {
      const user = parseId('usr', userId, 'userId');
      this.profileReaders.onChange(userId);
      this.presence.onProfileChange(user, updateTimeMs);
      this.onPolicyChange(getApplication(user), this.#routes.getByUser(user));
    }
  }

  /** Requests read the policy each time, so only presence subscriptions and the clients' copies need an update. */
  onPolicyChange(
    application: ApplicationId,
    connections: Iterable<Connection> = this.#connections,
  ): void {
    for (const connection of connections) {
      const { caller } = connection.protocol;
      if (caller === undefined || getCallerApplication(caller) !== application) continue;
      connection.protocol.onPolicyChange();
      connection.perform();
    }
  }

  pushHint({ userId, topic, data, deviceId, exceptDeviceId }: UserHint): void {
    for (const connection of this.#routes.getByUser(parseId('usr', userId, 'userId'))) {
      if (connection.protocol.caller?.deviceId === exceptDeviceId) continue;
      if (deviceId !== undefined && connection.protocol.caller?.deviceId !== deviceId) continue;
      connection.protocol.pushHint(topic, data);
      connection.perform();
    }
  }

  // ---- sockets (SocketAcceptor)

  admitSocket(port?: PortSockets, isPortBusy: boolean = false): boolean {
    this.#accepts.record();
    if (!isPortBusy && this.#capacity.admitSocket(port)) return true;
    this.overload.record(isPortBusy ? 'busy' : 'files');
    return false;
  }

  checkHandshake(handshake: Handshake): HandshakeVerdict {
    return checkHandshake(handshake, this.#options.origins);
  }

  accept(socket: Socket, rejection: Reason | undefined, offer?: FastPortOffer): Connection {
    const nowMs = this.nowMs();
    const { clock, random, place = ALONE } = this.#options;
    const protocol = new ClientProtocol({
      surroundings: this.surroundings,
      connectionId: createConnectionId(clock.nowMs(), random, place),
      offer,
      nowMs,
    });
    const connection = new Connection(protocol, socket, this);
    this.#connections.add(connection);
    const reason = rejection ?? (this.#isDraining ? 'DRAINING' : undefined);
    const count = this.#connections.nodeSize;
    const { max, cause } = this.#capacity.getLimit(count);
    if (reason !== undefined) protocol.close(reason);
    else if (count > max) this.#reject(connection, cause);
    // If one address holds the remaining connections, it is usually a proxy, and the limit is the real cause.
    else if (!this.#connections.assign(connection, socket.address, max))
      this.#reject(connection, cause === 'setting' ? 'share' : cause);
    connection.perform();
    return connection;
  }

  #reject({ protocol }: Connection, cause: OverloadCause): void {
    protocol.reject(this.overload.reject(cause, this.hellos.takeRetryMs()));
  }

  // ---- connections (ConnectionHost)

  nowMs(): number {
    return this.#options.clock.monotonicMs();
  }

  getRootBatch(format: Format): Batch {
    return (this.#roots[format] ??= Batch.root(format));
  }

  onActivity(connection: Connection): void {
    this.#throttle?.recordSender(connection);
    this.#armFlush();
  }

  markDirty(connection: Connection): void {
    this.#dirty.push(connection);
    this.#armFlush();
  }

  reschedule(connection: Connection): void {
    this.#wheel.schedule(connection, connection.wakeAtMs);
    this.#wheelTimer?.wake();
  }

  onInternalError(error: ParleyError): void {
    this.quality.recordRejection('INVARIANT');
    this.#options.log.error('a request failed', { cause: String(error.cause) });
  }

  onClosed(connection: Connection, reason: string): void {
    this.#connections.delete(connection);
    const why = reason === '' ? 'left' : reason;
    this.#closes.set(why, (this.#closes.get(why) ?? 0) + 1);
    this.#wheel.cancel(connection);
    const { caller } = connection.protocol;
    if (caller === undefined) return;
    this.quality.left(connection.admittedMs, this.nowMs());
    this.seen.left(caller);
    this.profileReaders.remove(connection);
    this.shownPeople.watch(connection, caller.user, []);
    this.presence.left(caller.user, this.nowMs() - connection.heardMs, connection.isForGood);
    const handle = this.#routes.remove(caller, connection);
    if (handle > 0) this.#scopes.remove(handle);
  }

  verify(token: string, address: string, done: (outcome: Caller | ParleyError) => void): void {
    if (this.#verifying >= VERIFICATIONS_MAX)
      return done(
        new ParleyError('OVERLOADED', 'too many concurrent sign-ins', {}, { retryAfterMs: 1000 }),
      );
    this.#verifying++;
    const settle = (outcome: Caller | ParleyError): void => {
      this.#verifying--;
      done(outcome);
    };
    this.rates.tokens
      .verify({ token, address }, () => this.verifier.verify(token))
      .then(settle, (error: unknown) => settle(toParleyError(error)));
  }

  /** Announces the caller's route and closes any older connection of the same device. */
  admit(connection: Connection, caller: Caller, onRouted?: (outcome: undefined) => void): void {
    const { route, isNew, replaced } = this.#routes.add(caller, connection);
    if (!isGuest(caller)) this.users.add(caller.user);
    this.seen.touch(caller);
    this.presence.onUserConnect(caller.user);
    const readsDirectory = connection.protocol.isSyncing || onRouted !== undefined;
    this.#scopes.add(route, { isFirst: isNew, readsDirectory });
    if (replaced !== undefined) closeReplaced(replaced);
    connection.admittedMs = this.nowMs();
    this.quality.recordConnect(connection.admittedMs);
    this.#arrivals.onAdmitted(connection);
    const owner = isGuest(caller) ? 'guests' : caller.userId;
    const { max } = this.#capacity.getLimit(this.#connections.nodeSize);
    if (!this.#connections.assign(connection, owner, max)) {
      this.overload.record('share');
      connection.protocol.close('TOO_MANY_CONNECTIONS');
    } else if (onRouted !== undefined)
      this.#scopes.complete(
        route,
        (observer) =>
          this.runner.run(
            readOpenConversations(caller),
            (open) => observer(open instanceof Uint8Array ? open : undefined),
            { address: connection.socket.address, caller: caller.userId },
          ),
        () => onRouted(undefined),
      );
  }

  metrics(): readonly MetricSample[] {
    const closes = [...this.#closes].map(
      ([reason, value]): MetricSample => ({
        ...counter('parley_gateway_closes_total', 'Closed connections, by reason', value),
        labels: { reason },
      }),
    );
    return [
      gauge('parley_gateway_connections', 'Open connections', this.#connections.size),
      gauge(
        'parley_gateway_connections_max',
        'The node’s connection limit: PARLEY_CONNECTIONS_MAX, or less if open files or memory limit it',
        this.#capacity.measureLimit(this.#connections.nodeSize),
      ),
      gauge('parley_gateway_users', 'Users with an open connection', this.#routes.userCount),
      gauge(
        'parley_gateway_scoped_users',
        'Connected users whose route is scoped to their shards',
        this.#scopes.scopedCount,
      ),
      gauge('parley_gateway_routines', 'Calls and resumes in progress', this.runner.runningCount),
      gauge(
        'parley_gateway_waiting_connections',
        'Connections whose hello waits for its turn',
        this.hellos.waitingCount,
      ),
      ...this.overload.listCounts().map(([limit, count]) => ({
        ...counter(
          'parley_gateway_rejected_connections_total',
          'New connections that were rejected, by the limit that was reached',
          count,
        ),
        labels: { limit },
      })),
      ...this.mover.metrics(),
      ...this.quality.metrics(),
      ...this.#fanOut.metrics(),
      ...closes,
      ...this.stores.metrics(),
    ];
  }

  #createScopes(): RouteScopes {
    return new RouteScopes({
      stores: this.stores,
      timers: this.#options.timers,
      nodesMin: this.#options.limits.scopedRoutesNodesMin,
    });
  }

  #createFanOut(): FanOut {
    const options = this.#options;
    return new FanOut({
      wallMs: () => this.#options.clock.nowMs(),
      quality: this.quality,
      routes: this.#routes,
      scopes: this.#scopes,
      feed: this.#feed,
      log: options.log,
      nowMs: () => this.nowMs(),
      resync: (shard) => this.#recover(shard, 'resync'),
      onArrival: (device, arrival) => {
        const connection = this.#routes.getByDevice(device);
        if (connection !== undefined && this.#arrivals.isOlder(connection, arrival))
          closeReplaced(connection);
      },
      onHint: (hint) => this.pushHint(decodeHint(hint)),
      onDeviceQuery: (request, users) => {
        const devices = this.getLiveDevices(splitRawIds(users));
        this.stores.reportDevices(request, encodeConnections(devices));
      },
      revoke: (user, session) => {
        options.verifier.rejectSession?.(session);
        this.revoke(user, session);
      },
    });
  }

  #createContext(): GatewayContext {
    const { clock, random, epoch, hashKey, limits } = this.#options;
    const { featureLevel, features, shardCount, moderator } = this.#options;
    const { stores } = this;
    return {
      limits,
      featureLevel,
      features,
      get shardCount() {
        return stores.shardCount;
      },
      initialShardCount: this.#options.initialShardCount ?? shardCount,
      hasSendHook: (caller, kind) => moderator?.appliesTo(caller, kind) ?? false,
      getPolicy: this.#options.getPolicy ?? getInitialPolicy,
      policyCache: new PolicyCache(),
      epoch: () => epoch,
      wallMs: () => clock.nowMs(),
      getGraceMs: (caller) => this.verifier.getGraceMs?.(caller) ?? 0,
      feedPositions: () => this.#feed.positions,
      isShardUnavailable: (shard) => this.stores.isUnavailable(shard),
      listUnavailableShards: () => this.stores.listUnavailableShards(),
      observeDirectory: (user) => {
        const route = this.#routes.find(user);
        return route && this.#scopes.observeDirectory(route);
      },
      isKnownUser: (user) => this.users.has(user),
      canScopeRoute: (user) => this.#scopes.canScope({ user }),
      listConfirmedShards: (user) => this.#scopes.listConfirmedShards(user),
      encodeContent: (content) => encodeContent(content),
      decodeContent,
      getMessageBytes,
      hashPayload: (clientMessageId, body) => hashPayload(hashKey, clientMessageId, body),
      newUuid: () => newRawId(clock.nowMs(), (count) => random.bytes(count)),
      readRequest: (method, request) => readRequest(method, request),
      admitFrame: (method, caller) => admitFrame(method, caller, this),
      isLargeGroup: (conversation) => this.#feed.isLargeGroup(conversation),
      onStatusChange: (user) => this.presence.onStatusChange(user),
      lastSeenMs: (conversation) => this.#feed.lastSeenMs(conversation),
      checks: new CheckPolicy({
        ...this.#options,
        routes: this.#routes,
        scopes: this.#scopes,
        feed: this.#feed,
      }),
      countConnections: () => this.#connections.size,
      quality: this.quality,
    };
  }

  // ---- the Link

  #onStoreDial(store: number): void {
    this.#scopes.onDial(store, this.#routes.all());
    this.presence.onStoreConnect(store);
  }

  /** Repeats what an interruption of the shard's feed may have lost. After a gap, its users also check for missed data. */
  #recover(shard: number, feed: 'resumed' | 'resync'): void {
    if (feed === 'resync')
      this.#scopes.onResync(shard, (handle) =>
        this.#routes.getByHandle(handle).every(({ protocol }) => protocol.hasSyncPosition),
      );
    const nowMs = this.nowMs();
    for (const { handle, connections } of this.#routes.all()) {
      const hasGap = feed === 'resync' && this.#scopes.mayUseShard(handle, shard);
      for (const connection of connections) {
        if (hasGap) connection.protocol.resync(nowMs);
        else connection.protocol.onFeedResumed();
        connection.perform();
      }
    }
    this.#arrivals.onResync(shard, this.#connections);
  }

  // ---- the event loop iteration

  #armFlush(): void {
    if (this.#isFlushArmed) return;
    this.#isFlushArmed = true;
    this.#wheelTimer?.wake();
    this.#options.timers.soon(() => this.#flush());
  }

  #flush(): void {
    this.#isFlushArmed = false;
    this.quality.endLoopIteration();
    const dirty = this.#dirty;
    if (this.#writeDelay.shouldWait(dirty.length, this.stores.hasPending))
      return this.stores.flush();
    this.#dirty = [];
    this.#roots = {};
    for (const connection of dirty) connection.flush();
    this.stores.flush();
    this.#throttle?.endIteration(this.#accepts.length > 1);
  }

  #advance(lateMs: number): void {
    const nowMs = this.nowMs();
    this.quality.recordLoopDelay(lateMs);
    if (this.#wheel.hasDue(nowMs + IDLE_PERIOD_MS)) this.#wheelTimer?.wake();
    this.#wheel.advance(nowMs, (connection) => {
      if (connection.isThrottled) connection.protocol.onInputHeld();
      connection.protocol.tick(nowMs);
      // A socket might never drain or close, so check its deadline here.
      connection.onDrain();
    });
  }
}

/** Closes a connection because its device has opened a newer one. */
function closeReplaced(connection: Connection): void {
  connection.protocol.close('REPLACED');
  connection.perform();
}
