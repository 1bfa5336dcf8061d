/**
 * The gateway's view of the broker: a Link to every store, and the leader of each shard. Requests, responses and
 * retries of commands with an unknown outcome are tracked above the Link layer, so they survive the loss of any Link.
 * Retrying is always safe, because a command that was already applied returns its original commit.
 *
 * Invariants:
 * - Every request receives exactly one response, no later than its deadline.
 * - Commands from one caller to one conversation are retried in their original order.
 * - If there is only one store, it receives all requests. Otherwise, each request goes to the store that has announced
 *   itself as the shard's leader.
 */
import { sameBytes } from '../../core/bytes.ts';
import { isGroupChange, appendChangeKey } from '../../core/commands/change-key.ts';
import { COMMAND_OFFSET, COMMAND_KIND, commandKey } from '../../core/commands/command.ts';
import type { Timer } from '../../core/clock.ts';
import { TRANSIENT_REASONS, ParleyError } from '../../core/errors.ts';
import { IDLE_PERIOD_MS, IdleTimer } from '../../core/concurrency/idle-timer.ts';
import { newRawId, getSlot } from '../../core/ids.ts';
import { decodeError } from '../../core/wire/link-payload.ts';
import { counter, gauge, type Metered, type MetricSample } from '../../core/monitoring/observe.ts';
import { TransientMap } from '../../core/collections/transient-map.ts';
import { QUERY_HEADER_BYTES } from '../../core/wire/query.ts';
import {
  extraAt,
  forEachRecord,
  flagsAt,
  holdPayload,
  kindAt,
  payloadAt,
  positionAt,
  RECORD,
  releaseHold,
  requestAt,
  shardAt,
  type RecordKind,
  type Slab,
} from '../../core/wire/record.ts';
import { LEADS_FLAG } from '../../core/wire/record-flags.ts';
import type { Commit } from '../methods/caller.ts';
import type { FeedResumer } from './feed-resumer.ts';
import { MarkerBatcher } from './marker-batcher.ts';
import { CHECK_MS, ShardLeaders } from './shard-leaders.ts';
import type {
  Callback,
  PendingRequest,
  QueryHeader,
  QueryResponse,
  StoreRequest,
} from './store-request.ts';
import {
  readCommit,
  getLaneKey,
  leaderChangedError,
  overloadedError,
  stoppedError,
  unavailableError,
} from './store-responses.ts';
import type { StoreLink } from './store-link.ts';
import { StoreLinks, type StoreLinksOptions } from './store-links.ts';

interface StoresOptions extends StoreLinksOptions {
  /** The shard count at startup. Stores announce later splits. */
  readonly shardCount: number;
  readonly electionTimeoutMs?: number;
  readonly onSplit?: ((shardCount: number) => void) | undefined;
  /** Called for each record that is not a response to a request. The record's bytes are only valid until the callback returns. */
  readonly onPush: (kind: RecordKind, at: number, slab: Slab) => void;
  /** Called after all records in a slab have been handled. */
  readonly onSlabDone: () => void;
  /** Called for each new Link. Routes must be sent now, so that the store has them before it starts to lead a shard. */
  readonly onDial?: (store: number) => void;
  /** Called when a Link is established or re-established. In a cluster, that is when the store first sends records. */
  readonly onConnected?: (store: number, isFirst: boolean) => void;
  /** Called when a store announces that it leads a shard, before the feed resumes. */
  readonly onLeader?: (shard: number) => void;
  /** `answer` is empty unless the notice contains the change, and is only valid until the callback returns. */
  readonly onPresenceChange?: (store: number, since: number, answer: Uint8Array) => void;
  /** If absent, each leader change and each new Link causes a `resync`. */
  readonly feeds?: FeedResumer;
  /** If absent, send latency is not measured. */
  readonly quality?: {
    committed(conversation: Uint8Array, commit: Commit, beganMs: number, attempts: number): void;
  };
}

const COMMAND_DEADLINE_MS = 10_000;
export const QUERY_DEADLINE_MS = 10_000;
const PENDING_MAX = 65_536;
/**
 * Responses above this size are used in place and keep their slab alive. Smaller ones are copied so that the slab can
 * be reused.
 */
export const SLAB_KEEPING_BYTES = 16_384;
const RETRY_DELAY_MS = 50;
/** A Link is probed while it has a request that is this close to its deadline, which means a second old. */
const PROBE_WITHIN_MS = COMMAND_DEADLINE_MS - 1000;
const PROBE_ALL_MS = 3000;
const NO_STORE = -1;

export class Stores implements Metered {
  readonly #options: StoresOptions;
  readonly #storeLinks: StoreLinks;
  readonly #links: readonly StoreLink[];
  readonly #leaders: ShardLeaders;
  readonly #markers: MarkerBatcher;
  /** Indexed by shard. 1 means that a command is waiting to be resent and later commands are queued behind it. */
  #isHeld: Uint8Array;
  /**
   * The current round number for each shard. After a transient error, a store rejects all remaining commands in the
   * round, and the whole round is then resent.
   */
  #rounds: Uint32Array;
  readonly #pending = new TransientMap<number, PendingRequest>();
  #lastRequest = 0;
  #retryTimer: Timer | undefined;
  #sweepTimer: IdleTimer | undefined;
  #isStopped = false;
  #nextProbeAllMs = 0;
  #retries = 0;
  #unknownOutcomes = 0;
  /** The store that sent the slab currently being read. */
  #currentStore = 0;
  readonly #onRecord = (at: number, slab: Slab): void => this.#handleRecord(at, slab);

  constructor(options: StoresOptions) {
    this.#options = options;
    const { shardCount } = options;
    this.#isHeld = new Uint8Array(shardCount);
    this.#rounds = new Uint32Array(shardCount).fill(1);
    this.#storeLinks = new StoreLinks(options, {
      onSlab: (store, slab) => this.#onSlab(store, slab),
      onDial: (store) => options.onDial?.(store),
      onConnect: (store, isFirst) => this.#onConnected(store, isFirst),
      onDisconnect: (store) => this.#onStoreLost(store),
    });
    this.#links = this.#storeLinks.all;
    const stores = this.#storeLinks.isSingle ? 1 : Infinity;
    this.#leaders = new ShardLeaders(shardCount, stores, options.electionTimeoutMs);
    this.#markers = new MarkerBatcher({
      ...options,
      write: (shard, marker) => this.#writeMarker(shard, marker),
      flush: () => this.flush(),
    });
  }

  start(): void {
    this.#sweepTimer ??= new IdleTimer(this.#options, CHECK_MS, () => this.#sweep());
    for (const link of this.#links) link.connect();
  }

  /** Rejects pending requests and closes the Links. */
  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#markers.releaseAll();
    this.#sweepTimer?.cancel();
    this.#retryTimer?.cancel();
    for (const pending of this.#pending.values())
      this.#fail(pending, new ParleyError('DRAINING', 'the server is stopping'));
    for (const link of this.#links) link.stop();
  }

  /** Indexed by store. */
  get links(): readonly StoreLink[] {
    return this.#links;
  }

  get hasPending(): boolean {
    return this.#pending.size > 0;
  }

  get isUp(): boolean {
    return this.#links.some(({ isUp }) => isUp);
  }

  get isEngineAway(): boolean {
    return this.#leaders.isEngineAway;
  }

  get isCutOff(): boolean {
    return this.#leaders.isCutOff;
  }

  get shardCount(): number {
    return this.#rounds.length;
  }

  /** Unlike `count`, this excludes nodes that have left. */
  get brokerCount(): number {
    return this.#storeLinks.brokerCount;
  }

  get count(): number {
    return this.#links.length;
  }

  /** Returns the store that leads the key's shard, or a negative number if no leader is known. */
  getLeader(key: Uint8Array): number {
    return this.#leaders.get(this.#getShard(key));
  }

  /** Whether the shard has been without a leader for longer than an election takes, or has lost its log engine. */
  isUnavailable(shard: number): boolean {
    return this.#leaders.isUnavailable(shard);
  }

  listUnavailableShards(): number[] {
    return this.#leaders.listUnavailable();
  }

  /** Changes whenever `shardCount` or a result of `getShardLeader` does. */
  get leadersVersion(): number {
    return this.#leaders.version;
  }

  isKeyUnavailable(key: Uint8Array): boolean {
    return this.isUnavailable(this.#getShard(key));
  }

  getShardLeader(shard: number): number {
    return this.#leaders.get(shard);
  }

  /**
   * Proposes a command and calls `done` with its commit, no later than the deadline. Retried sends are deduplicated by
   * the IDs they already have. Group changes are assigned an ID here.
   */
  command(bytes: Uint8Array, done: Callback<Commit>): void {
    this.#submit({
      kind: RECORD.command,
      extra: 0,
      key: commandKey(bytes),
      payload: isGroupChange(bytes)
        ? appendChangeKey(bytes, newRawId(this.#options.clock.nowMs()))
        : bytes,
      isPart: false,
      onCommit: done,
      onResult: undefined,
    });
  }

  query(question: QueryHeader, request: Uint8Array, done: Callback<QueryResponse>): void {
    const payload = new Uint8Array(QUERY_HEADER_BYTES + request.length);
    payload.set(question.user, 0);
    payload.set(question.device, 16);
    payload.set(request, QUERY_HEADER_BYTES);
    this.#submit({
      kind: RECORD.query,
      extra: question.number,
      key: question.key,
      payload,
      isPart: question.isPart === true,
      onCommit: undefined,
      onResult: done,
    });
  }

  /**
   * Sends a command without waiting for a response. Used for read and delivery markers, which the connection resends if
   * they are lost.
   */
  post(command: Uint8Array): void {
    if (!this.#isStopped) this.#markers.add(this.#getShard(commandKey(command)), command);
  }

  #writeMarker(shard: number, marker: Uint8Array): void {
    const link = this.#getLeaderLink(shard);
    if (link?.isWritable !== true) return;
    link.write({ kind: RECORD.command, id: commandKey(marker) }, marker);
  }

  typing(conversation: Uint8Array, user: Uint8Array, isTyping: boolean): void {
    this.#getLeaderLink(this.#getShard(conversation))?.sendTyping(conversation, user, isTyping);
  }

  /** Responds to the `deviceQuery` record that `onPush` is handling. */
  reportDevices(request: number, report: Uint8Array): void {
    this.#links[this.#currentStore]?.write({ kind: RECORD.deviceReport, request }, report);
  }

  /** Subscribes this gateway to all rows in these conversations, or unsubscribes it. */
  subscribe(conversations: readonly Uint8Array[], isOn: boolean): void {
    for (const link of this.#links) link.subscribe(conversations, isOn);
  }

  /** Sends the records written during this event loop iteration. */
  flush(): void {
    this.#storeLinks.flush();
  }

  metrics(): readonly MetricSample[] {
    return [
      gauge(
        'parley_gateway_pending_requests',
        'Store requests awaiting a response',
        this.#pending.size,
      ),
      counter('parley_gateway_retries_total', 'Store commands retried', this.#retries),
      counter(
        'parley_gateway_unknown_outcomes_total',
        'Commands with an unknown outcome',
        this.#unknownOutcomes,
      ),
      counter(
        'parley_gateway_link_connects_total',
        'Links established to a store',
        this.#links.reduce((sum, { connections }) => sum + connections, 0),
      ),
    ];
  }

  #submit(question: StoreRequest): void {
    const { kind, extra, key, payload, isPart, onCommit, onResult } = question;
    const shard = this.#getShard(key);
    this.#markers.release(shard);
    const rejection = this.#findRejection(shard);
    if (rejection !== undefined) {
      (onCommit ?? onResult)?.(rejection);
      return;
    }
    this.#lastRequest = (this.#lastRequest % 0xffffffff) + 1;
    const request = this.#lastRequest;
    const lifeMs = onCommit === undefined ? QUERY_DEADLINE_MS : COMMAND_DEADLINE_MS;
    // Fields are listed explicitly because objects created by spreading do not share a hidden class, which cost 3 µs
    // per send.
    const pending: PendingRequest = {
      request,
      shard,
      isPart,
      header: { kind, request, extra, shard, id: key },
      payload,
      deadlineMs: this.#options.clock.monotonicMs() + lifeMs,
      onCommit,
      onResult,
      attempts: 0,
      generation: 0,
      store: NO_STORE,
      owed: 0,
      waits: onCommit !== undefined && this.#isHeld[shard] === 1,
    };
    this.#pending.set(request, pending);
    if (!pending.waits) this.#write(pending);
    if (onCommit !== undefined) this.#markers.onCommand(pending.deadlineMs - lifeMs);
  }

  #getShard(key: Uint8Array): number {
    return getSlot(key) % this.shardCount;
  }

  /** Returns the Link to the shard's leader, if the leader is known and reachable. */
  #getLeaderLink(shard: number): StoreLink | undefined {
    const link = this.#links[this.#leaders.get(shard)];
    return link?.isUp === true ? link : undefined;
  }

  #findRejection(shard: number): ParleyError | undefined {
    if (this.#isStopped) return new ParleyError('DRAINING', 'the server is stopping');
    if (this.#leaders.isUnavailable(shard))
      return this.#leaders.isStopped(shard) ? stoppedError() : unavailableError(this);
    if (this.#getLeaderLink(shard)?.isWritable === false)
      return overloadedError('the store is temporarily overloaded');
    return this.#pending.size >= PENDING_MAX
      ? overloadedError('too many requests are pending')
      : undefined;
  }

  #write(pending: PendingRequest): void {
    const link = this.#getLeaderLink(pending.shard);
    pending.waits = link === undefined;
    if (link === undefined) return;
    pending.attempts++;
    if (pending.onCommit !== undefined) pending.header.extra = this.#rounds[pending.shard] ?? 0;
    else pending.generation = this.#options.feeds?.generation ?? 0;
    const store = this.#leaders.get(pending.shard);
    pending.owed = pending.store === store ? pending.owed + 1 : 1;
    pending.store = store;
    link.write(pending.header, pending.payload);
  }

  #onSlab(store: number, slab: Slab): void {
    this.#currentStore = store;
    slab.holds++;
    forEachRecord(slab, this.#onRecord);
    if (--slab.holds === 0) this.#links[store]?.recycle(slab);
    else slab.source = store;
    this.#options.onSlabDone();
  }

  /** Releases the bytes of a response so that its slab can be reused. */
  release(part: Uint8Array): void {
    const slab = releaseHold(part);
    if (slab !== undefined) this.#links[slab.source]?.recycle(slab);
  }

  #handleRecord(at: number, slab: Slab): void {
    const kind = kindAt(slab, at) as RecordKind;
    if (kind === RECORD.leads) return this.#onLeadership(at, slab);
    if (kind === RECORD.shardCount) return this.#grow(extraAt(slab, at));
    if (kind === RECORD.mapVersion)
      return this.#storeLinks.maps.onVersion(this.#currentStore, positionAt(slab, at));
    if (kind === RECORD.clusterMap)
      return this.#isStopped ? undefined : this.#storeLinks.onMap(at, slab);
    if (kind === RECORD.presenceChanged)
      return this.#options.onPresenceChange?.(
        this.#currentStore,
        positionAt(slab, at),
        payloadAt(slab, at),
      );
    if (this.#leaders.isStale(this.#currentStore, kind, at, slab)) return;
    const { feeds, onPush } = this.#options;
    if (kind > RECORD.error)
      return feeds?.accept(kind, at, slab) === false ? undefined : onPush(kind, at, slab);
    const pending = this.#pending.get(requestAt(slab, at));
    if (pending === undefined) return;
    const isEarly =
      kind === RECORD.result &&
      feeds?.isResultUsable(pending.header.extra, pending.generation) === false;
    if (kind === RECORD.error || isEarly) {
      // An error is final only if no other responses to the request are outstanding. A commit is always final.
      if (pending.store !== this.#currentStore || --pending.owed > 0) return;
      const error = isEarly ? leaderChangedError() : decodeError(payloadAt(slab, at));
      return this.#onRejected(pending, error);
    }
    this.#pending.delete(pending.request);
    if (kind === RECORD.commit) this.#onCommitted(pending, readCommit(at, slab));
    else
      pending.onResult?.({
        bytes: this.#retainPayload(at, slab),
        index: positionAt(slab, at),
        costUs: extraAt(slab, at),
      });
  }

  #onCommitted(
    { header, payload, deadlineMs, attempts, onCommit }: PendingRequest,
    answer: Commit,
  ): void {
    const beganMs = deadlineMs - COMMAND_DEADLINE_MS;
    if (payload[COMMAND_OFFSET.kind] === COMMAND_KIND.send)
      this.#options.quality?.committed(header.id, answer, beganMs, attempts);
    onCommit?.(answer);
  }

  /** Returns the payload, copying or retaining it so that it stays valid for as long as the caller needs it. */
  #retainPayload(at: number, slab: Slab): Uint8Array {
    const payload = payloadAt(slab, at);
    return payload.length < SLAB_KEEPING_BYTES ? payload.slice() : holdPayload(slab, at);
  }

  #onRejected(pending: PendingRequest, error: ParleyError): void {
    if (pending.isPart) return this.#fail(pending, error);
    const isPassing =
      TRANSIENT_REASONS.has(error.reason) ||
      (error.reason === 'OUT_OF_ORDER' && this.#isBehindRetry(pending));
    if (!isPassing) return this.#fail(pending, error);
    pending.waits = true;
    if (pending.onCommit !== undefined) this.#isHeld[pending.shard] = 1;
    this.#retryTimer ??= this.#options.timers.after(RETRY_DELAY_MS, () => this.#retry());
  }

  /** Whether an earlier command from the same caller to the same conversation is being retried. */
  #isBehindRetry(pending: PendingRequest): boolean {
    if (pending.onCommit === undefined) return false;
    const lane = getLaneKey(pending.payload);
    for (const earlier of this.#pending.values()) {
      if (earlier === pending) return false;
      const isRetried = earlier.waits || earlier.attempts > 1;
      if (
        isRetried &&
        earlier.onCommit !== undefined &&
        sameBytes(getLaneKey(earlier.payload), lane)
      )
        return true;
    }
    return false;
  }

  #retry(): void {
    this.#retryTimer = undefined;
    const held = this.#isHeld;
    for (const [shard, isHeld] of held.entries()) this.#rounds[shard]! += isHeld;
    this.#resend(
      ({ waits, onCommit, shard }) => waits || (onCommit !== undefined && held[shard] === 1),
    );
    held.fill(0);
  }

  /** Resends the matching requests in their original order. */
  #resend(isMeant: (pending: PendingRequest) => boolean): void {
    for (const pending of this.#pending.values()) {
      if (!isMeant(pending) || this.#getLeaderLink(pending.shard) === undefined) continue;
      if (pending.attempts > 0) this.#retries++;
      this.#write(pending);
    }
    this.flush();
  }

  #sweep(): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (!this.#storeLinks.isSingle || this.isEngineAway) this.#sweepTimer?.wake();
    this.#leaders.check();
    const slow = new Set<number>();
    for (const pending of this.#pending.values()) {
      if (pending.owed > 0 && pending.deadlineMs <= nowMs + PROBE_WITHIN_MS)
        slow.add(pending.store);
      if (pending.deadlineMs <= nowMs + IDLE_PERIOD_MS) this.#sweepTimer?.wake();
      // A command that was sent may still commit, so it waits for its deadline.
      const canFail = pending.attempts === 0 || pending.onCommit === undefined;
      if (canFail && this.isUnavailable(pending.shard)) this.#fail(pending, unavailableError(this));
      else if (pending.deadlineMs <= nowMs) this.#fail(pending, this.#createTimeoutError(pending));
    }
    if (this.#options.cluster === undefined) return;
    for (const store of slow) this.#links[store]?.probe();
    // The new leader may be behind a quiet Link that has failed unnoticed.
    if (nowMs < this.#nextProbeAllMs || !this.#leaders.isLeaderOverdue) return;
    this.#nextProbeAllMs = nowMs + PROBE_ALL_MS;
    for (const link of this.#links) link.probe();
  }

  #createTimeoutError(pending: PendingRequest): ParleyError {
    if (pending.onCommit !== undefined) {
      this.#unknownOutcomes++;
      return new ParleyError('COMMIT_UNKNOWN', 'the outcome is unknown; retry the same request');
    }
    if (pending.attempts === 0 || this.#getLeaderLink(pending.shard) === undefined)
      return new ParleyError('SHARD_UNAVAILABLE', 'the leader of this shard is unreachable');
    return new ParleyError('DEADLINE', 'the store did not respond in time');
  }

  #fail(pending: PendingRequest, error: ParleyError): void {
    this.#pending.delete(pending.request);
    (pending.onCommit ?? pending.onResult)?.(error);
  }

  // ---- Link management

  #onConnected(store: number, isFirst: boolean): void {
    this.#options.onConnected?.(store, isFirst);
    this.#resend(({ shard }) => this.#leaders.get(shard) === store);
  }

  /** Requests for the slots that a split moves are resent in order, as after a leader change. */
  #grow(shardCount: number): void {
    if (shardCount <= this.shardCount) return;
    this.#markers.releaseAll();
    this.#isHeld = Uint8Array.from({ length: shardCount }, (_, shard) => this.#isHeld[shard] ?? 1);
    this.#rounds = Uint32Array.from({ length: shardCount }, (_, shard) => this.#rounds[shard] ?? 1);
    this.#leaders.grow(shardCount);
    for (const pending of this.#pending.values())
      pending.shard = pending.header.shard = this.#getShard(pending.header.id);
    this.#retryTimer ??= this.#options.timers.after(RETRY_DELAY_MS, () => this.#retry());
    this.#options.feeds?.grow(shardCount);
    this.#options.onSplit?.(shardCount);
  }

  #onStoreLost(store: number): void {
    for (let shard = 0; shard < this.shardCount; shard++)
      if (this.#leaders.get(shard) === store) this.#options.feeds?.onLeaderLost(shard);
    this.#leaders.onStoreLost(store);
    for (const pending of this.#pending.values()) {
      if (pending.store === store) pending.owed = 0;
      if (this.#leaders.get(pending.shard) === NO_STORE) pending.waits = true;
    }
  }

  #onShardStopped(shard: number): void {
    this.#leaders.markStopped(shard);
    if (!this.#leaders.isStopped(shard)) return;
    for (const pending of this.#pending.values()) {
      if (pending.shard !== shard) continue;
      const mayCommit = pending.onCommit !== undefined && pending.attempts > 0;
      this.#fail(pending, mayCommit ? this.#createTimeoutError(pending) : stoppedError());
    }
  }

  /** Handles a store's announcement that it has gained or lost leadership of the shard. */
  #onLeadership(at: number, slab: Slab): void {
    const [shard, flags, store] = [shardAt(slab, at), flagsAt(slab, at), this.#currentStore];
    const { feeds } = this.#options;
    if (flags === LEADS_FLAG.engineAway) return this.#leaders.engineAway(shard);
    if (flags === LEADS_FLAG.stopped) return this.#onShardStopped(shard);
    if ((flags & LEADS_FLAG.now) === 0) {
      if (this.#leaders.get(shard) === store) feeds?.onLeaderLost(shard);
      return this.#leaders.clearLeader(shard, store);
    }
    const isNew = this.#leaders.setLeader(shard, store, positionAt(slab, at));
    const link = this.#links[store];
    // Resume the feed before resending requests, so that their results follow the replay.
    if (link !== undefined && this.#leaders.get(shard) === store) {
      this.#options.onLeader?.(shard);
      feeds?.onLeader(shard, link);
    }
    if (!isNew) return;
    this.#isHeld[shard] = 0;
    this.#rounds[shard]! += 1;
    // Also resend requests that are still pending on the previous leader, because that store may be down.
    this.#resend((pending) => pending.shard === shard);
  }
}
