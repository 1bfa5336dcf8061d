/**
 * Tracks presence across all gateways. Twice per second, the gateway sends one combined report and query to each store
 * that leads the shard of a local or watched user (`broker/service/presence-tracker.ts`). Lost reports are resent.
 *
 * In a large cluster, the gateway skips a store until a report is due. The store sends each change in a notice. If
 * the notice is empty or out of order, the gateway queries the store instead.
 *
 * Last-seen times come from the accounts service. Invisible users are looked up there just like offline users, so the
 * two cannot be distinguished by the response or its timing.
 */
import { hex } from '../../../core/bytes.ts';
import type { Clock, Timer, Timers } from '../../../core/clock.ts';
import { ParleyError } from '../../../core/errors.ts';
import { getSlot } from '../../../core/ids.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { PresenceAnswer } from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import { joinIds } from '../../sync/changes.ts';
import { hashText } from '../../sync/listing.ts';
import { getQuery } from '../../codecs/methods.ts';
import type { IdentityPort, SharedPresence } from '../../routines/ports.ts';
import type { RouteScopes } from '../../store-client/route-scopes.ts';
import type { Stores } from '../../store-client/stores.ts';
import { HEARTBEAT_MS, LocalUsers } from './local-users.ts';
import { encodeStatus, WatchedUsers, type UserPresence, type Watcher } from './watched-users.ts';

interface PresenceOptions {
  readonly stores: Pick<Stores, 'query' | 'getShardLeader' | 'shardCount' | 'leadersVersion'>;
  readonly identity: Pick<IdentityPort, 'getPresenceSettings'>;
  readonly clock: Clock;
  readonly timers: Timers;
  /** Identifies this gateway. */
  readonly server: string;
  readonly sharedPresence?: SharedPresence | undefined;
  /** If false, presence is not reported to anyone and the stores are not queried. */
  readonly isOn: boolean;
  /** A store for which scopes are enabled returns only the changes of local and watched users. */
  readonly scopes: Pick<RouteScopes, 'isEnabled'>;
}

interface StoreQuery {
  readonly key: Uint8Array;
  readonly reports: Uint8Array[];
  readonly users: Uint8Array[];
}

const ROUND_MS = 500;
/** A store forgets after five minutes that this gateway watches a user. */
const RENEW_MS = 120_000;
/** The maximum number of reports per request. The same limit applies to queried users. */
const TOGETHER_MAX = 5_000;
const LOOKUP_BATCH_MAX = 500;
const LOOKUP_RETRY_MS = 5_000;
/** The read timeout, after which partial results are returned. */
const READ_MS = 5_000;
const NO_USER = new Uint8Array(16);
const { number, input, output } = getQuery('Link.Presence');

export class Presence {
  readonly #options: PresenceOptions;
  readonly #getShard: (user: Uint8Array) => number;
  readonly #local: LocalUsers;
  readonly #watched: WatchedUsers;
  /** For each shard, the store that received the most recent report and query. */
  readonly #leaders: number[];
  /** The same assignment, keyed by store. */
  readonly #shardsByStore = new Map<number, number[]>();
  #leadersVersion = -1;
  /** The shards whose leadership has changed since the last poll. */
  readonly #moved = new Set<number>();
  /** For each store, the position up to which its changes have been received. */
  readonly #through: number[] = [];
  /** For each store, whether the latest query was scoped. */
  readonly #wasScoped: boolean[] = [];
  /** The stores that may have changes which they will not announce. */
  readonly #unread = new Set<number>();
  readonly #inFlight = new Set<number>();
  readonly #pendingLookups = new Map<string, Uint8Array>();
  #isLookingUp = false;
  #pollTimer: Timer | undefined;
  #isScheduled = false;

  constructor(options: PresenceOptions) {
    this.#options = options;
    this.#getShard = (user) => getSlot(user) % options.stores.shardCount;
    this.#local = new LocalUsers(options.clock, options.stores);
    this.#watched = new WatchedUsers(options.clock, options.stores);
    this.#leaders = Array.from({ length: options.stores.shardCount }, () => -1);
  }

  start(): void {
    if (this.#options.isOn)
      this.#pollTimer ??= this.#options.timers.every(ROUND_MS, () => this.#poll('all'));
  }

  stop(): void {
    this.#pollTimer?.cancel();
    this.#pollTimer = undefined;
  }

  /** Called when there is a new Link to the store, which may have restarted. */
  onStoreConnect(store: number): void {
    // With its position, the gateway receives the changes that it missed. A restarted store rejects the position.
    if (this.#wasScoped[store] !== true) this.#through[store] = 0;
    this.#unread.add(store);
    this.#resetStore(store);
  }

  /** Called when a store announces that it leads the shard. It needs new reports even if it was also the last leader. */
  onLeader(shard: number): void {
    this.#moved.add(shard);
  }

  /** Handles a `presenceChanged` record. The next round notifies the watchers. */
  onStoreChange(store: number, since: number, answer: Uint8Array): void {
    // A response in flight may be older or newer than the notice, so only another query puts them in order.
    const isNext = since === this.#through[store] && !this.#inFlight.has(store);
    if (isNext && answer.length > 0) this.#onResponse(store, [], answer.slice());
    else this.#unread.add(store);
  }

  onUserConnect(user: Uint8Array): void {
    if (this.#options.isOn && this.#local.onConnect(user)) this.#lookUp([user]);
  }

  /** Called when a connection ends. `silentMs` is the time since its last frame. */
  left(user: Uint8Array, silentMs: number, isForGood: boolean): void {
    this.#local.onDisconnect(user, silentMs, isForGood);
  }

  /** Called when the user changes their status or its visibility. */
  onStatusChange(user: Uint8Array): void {
    if (!this.#options.isOn) return;
    this.#local.expectStatus(user);
    this.#lookUp([user]);
  }

  /** Called when this user's profile changes on any node. */
  onProfileChange(user: Uint8Array, updateTimeMs: number): void {
    this.#watched.onProfileChange(user, updateTimeMs);
    this.#watched.flush();
  }

  /**
   * Replaces the list of users that the watcher is subscribed to. The watcher receives the current state of the newly
   * added users (or of all users if `isAnew` is set), and then any changes.
   */
  watch(watcher: Watcher, users: readonly Uint8Array[], isReset = false): void {
    this.#lookUp(this.#watched.watch(watcher, users, isReset));
    if (users.length > 0) this.#schedulePoll();
  }

  /** Reads the current presence of these users. */
  read(users: readonly Uint8Array[], done: (people: readonly UserPresence[]) => void): void {
    const known = new Map<string, UserPresence>();
    const end = (): void => {
      late.cancel();
      this.#watched.watch(watcher, [], false);
      done([...known.values()]);
    };
    const watcher: Watcher = {
      onPresence: (people) => {
        for (const one of people) known.set(one.userId, one);
        if (known.size >= wanted) end();
      },
    };
    const late = this.#options.timers.after(READ_MS, end);
    const wanted = new Set(users.map(hex)).size;
    if (wanted === 0) end();
    else this.watch(watcher, users);
  }

  #schedulePoll(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#options.timers.soon(() => {
      this.#isScheduled = false;
      if (this.#pollTimer !== undefined) this.#poll('due');
    });
  }

  /** Between rounds, only stores with a due report or user are queried. Otherwise, every sign-in would query all stores. */
  #poll(stores: 'all' | 'due'): void {
    this.#followLeaders();
    const questions = new Map<number, StoreQuery>();
    const nowMs = this.#options.clock.monotonicMs();
    for (const [schedule, field] of [
      [this.#local.schedule, 'reports'],
      [this.#watched.schedule, 'users'],
    ] as const)
      for (const shard of schedule.listDueShards(nowMs)) {
        const store = this.#leaders[shard] ?? -1;
        const key = schedule.peek(shard)?.user;
        if (store < 0 || key === undefined || this.#inFlight.has(store)) continue;
        const question = questions.get(store) ?? { key, reports: [], users: [] };
        questions.set(store, question);
        schedule.collectDue(shard, nowMs, question[field], TOGETHER_MAX);
      }
    for (const store of stores === 'all' ? this.#unread : []) {
      if (questions.has(store) || this.#inFlight.has(store)) continue;
      const key = this.#findWatchedUser(store);
      // The first user to be watched there is due at once, and that query reads the changes.
      if (key === undefined) this.#unread.delete(store);
      else questions.set(store, { key, reports: [], users: [] });
    }
    for (const [store, question] of questions) this.#queryStore(store, question);
    this.#watched.flush();
  }

  /** Returns a watched user whose ID routes a query to the store. */
  #findWatchedUser(store: number): Uint8Array | undefined {
    for (const shard of this.#shardsByStore.get(store) ?? []) {
      const watched = this.#watched.schedule.peek(shard);
      if (watched !== undefined) return watched.user;
    }
    return undefined;
  }

  #followLeaders(): void {
    const { stores } = this.#options;
    if (this.#leadersVersion !== stores.leadersVersion) {
      this.#leadersVersion = stores.leadersVersion;
      this.#shardsByStore.clear();
      for (let shard = 0; shard < stores.shardCount; shard++) {
        const store = stores.getShardLeader(shard);
        if (store !== (this.#leaders[shard] ?? -1)) this.#moved.add(shard);
        this.#leaders[shard] = store;
        if (this.#shardsByStore.get(store)?.push(shard) === undefined)
          this.#shardsByStore.set(store, [shard]);
      }
    }
    if (this.#moved.size === 0) return;
    this.#resetShards([...this.#moved]);
    this.#moved.clear();
  }

  #resetStore(store: number): void {
    this.#resetShards(this.#shardsByStore.get(store) ?? []);
  }

  #resetShards(shards: readonly number[]): void {
    // Only the previous leader may have known of a status that was set through another gateway.
    this.#lookUp(this.#local.onLeaderChange(shards));
    this.#watched.onLeaderChange(shards);
  }

  #queryStore(store: number, { key, reports: due, users }: StoreQuery): void {
    const { server, stores, clock, sharedPresence, scopes } = this.#options;
    const scoped = scopes.isEnabled(store);
    const turnMs = this.#getTimeToTurn(store);
    const reports = due.map((user) => this.#local.buildReport(user, scoped ? turnMs : undefined));
    this.#inFlight.add(store);
    if (scoped) this.#unread.delete(store);
    else this.#unread.add(store);
    // The cluster has grown, and the store does not know yet whom this gateway watches.
    if (scoped && this.#wasScoped[store] === false) this.#resetStore(store);
    this.#wasScoped[store] = scoped;
    this.#watched.scheduleQuery(users, scoped ? RENEW_MS - HEARTBEAT_MS + turnMs : Infinity);
    if (reports.length > 0) sharedPresence?.publish(server, reports, clock.nowMs());
    const since = this.#through[store] ?? 0;
    const question = input.encode({
      server,
      reports,
      users: joinIds(users),
      since,
      ...(scoped && { scoped }),
    });
    const head = { number, key, user: NO_USER, device: NO_USER, isPart: true };
    stores.query(head, question, (outcome) => {
      this.#inFlight.delete(store);
      // After a leader change, the response may come from another store.
      const hasMoved = stores.getShardLeader(this.#getShard(key)) !== store;
      if (outcome instanceof ParleyError || hasMoved) {
        this.#unread.add(store);
        this.#local.onReported(reports, false);
        return this.#watched.scheduleQuery(users, 0);
      }
      this.#local.onReported(reports, true);
      this.#onResponse(store, users, outcome.bytes);
      this.#watched.flush();
    });
  }

  /** All heartbeats and renewals for a store share one query per period. Each gateway and store has its own offset. */
  #getTimeToTurn(store: number): number {
    const { server, clock } = this.#options;
    return HEARTBEAT_MS - ((clock.monotonicMs() + hashText(`${store} ${server}`)) % HEARTBEAT_MS);
  }

  #onResponse(store: number, users: readonly Uint8Array[], bytes: Uint8Array): void {
    // The cast is safe because `output` is the codec for this query's response type.
    const answer = output.decodeResponse(bytes) as unknown as Plain<PresenceAnswer>;
    const { states, through, anew: isReset } = answer;
    this.#through[store] = through;
    if (isReset) return this.#resetStore(store);
    // After a store transfers a shard, it stops receiving heartbeats for the shard's users and considers them offline a
    // minute later.
    const isLed = (user: Uint8Array): boolean => this.#leaders[this.#getShard(user)] === store;
    const absent = new Map(users.filter(isLed).map((user) => [hex(user), user]));
    for (const state of states) {
      if (!isLed(state.user)) continue;
      absent.delete(hex(state.user));
      if (state.status !== 'offline')
        this.#local.applyStatus(state.user, state.status, state.version);
      if (this.#watched.applyState(state.user, state)) this.#lookUp([state.user]);
    }
    this.#markAbsent([...absent.values()]);
  }

  #markAbsent(users: readonly Uint8Array[]): void {
    this.#lookUp(users.filter((user) => this.#watched.applyState(user, undefined)));
  }

  // ---- account lookups

  #lookUp(users: readonly Uint8Array[]): void {
    for (const user of users) this.#pendingLookups.set(hex(user), user);
    if (this.#isLookingUp || this.#pendingLookups.size === 0) return;
    this.#isLookingUp = true;
    this.#options.timers.soon(() => void this.#runLookup());
  }

  /** Runs one lookup at a time. Users added in the meantime are batched into the next lookup. */
  async #runLookup(): Promise<void> {
    const users = this.#pendingLookups.values().take(LOOKUP_BATCH_MAX).toArray();
    for (const user of users) this.#pendingLookups.delete(hex(user));
    const { identity, timers } = this.#options;
    const found = await identity.getPresenceSettings(users).catch(() => undefined);
    if (found === undefined) {
      for (const user of users) this.#pendingLookups.set(hex(user), user);
      timers.after(LOOKUP_RETRY_MS, () => void this.#runLookup());
      return;
    }
    for (const { user, status, version, lastSeenTimeMs, friendsOnly } of found) {
      this.#local.applyStatus(user, encodeStatus(status, friendsOnly), version);
      this.#watched.lastSeen(user, lastSeenTimeMs, friendsOnly);
    }
    this.#watched.flush();
    this.#schedulePoll();
    this.#isLookingUp = false;
    this.#lookUp([]);
  }
}
