/**
 * Decides which stores hold each user's route. In a small cluster, all of them do. In a large one, a route is scoped to
 * the leaders of the user's home shard and conversations, and the home shard reports each conversation that the user
 * joins. A route is global whenever the gateway cannot rely on those reports. The gateway requests them at every
 * cluster size, because they also replace periodic checks and the wait for couriers.
 *
 * Invariants:
 * - A store receives a route before any query or `resume` whose response assumes that later changes are pushed.
 * - A route is scoped only by a directory read that began while the home shard was reporting joins.
 */
import type { Timer, Timers } from '../../core/clock.ts';
import { getSlot } from '../../core/ids.ts';
import { ROUTES_FLAG } from '../../core/wire/record-flags.ts';
import { splitIds } from '../sync/changes.ts';
import type { DirectoryObserver } from '../methods/contract.ts';
import type { Route, StoreLink } from './store-link.ts';
import type { Stores } from './stores.ts';

interface RouteScopesOptions {
  readonly stores: Pick<
    Stores,
    | 'shardCount'
    | 'getShardLeader'
    | 'leadersVersion'
    | 'isUnavailable'
    | 'listUnavailableShards'
    | 'brokerCount'
  > & {
    readonly links: readonly Pick<StoreLink, 'addRoutes' | 'removeRoutes'>[];
  };
  readonly timers: Timers;
  /** Routes are scoped if the cluster has at least this many brokers. */
  readonly nodesMin: number;
}

interface Scope {
  readonly route: Route;
  /** The slots of the user and of every conversation since the user connected. Unlike shards, slots survive a split. */
  readonly slots: number[];
  /** The stores that hold the route. Undefined while the route is global. */
  holders: Set<number> | undefined;
  /** False until the directory has been read, and again after a gap in the home shard's feed. */
  isComplete: boolean;
  /** The number of gaps in the home shard's feed. */
  gaps: number;
}

const HOME_CHECK_MS = 500;
/** A new connection waits this long for the directory. Its route then becomes global. */
const FIRST_READ_MS_MAX = 2000;
/** The routes that one check may send to all stores together. The remaining users wait for the next check. */
const WIDENED_ROUTES_MAX = 100_000;

export class RouteScopes {
  readonly #options: RouteScopesOptions;
  /** Keyed by handle. A route without an entry is global. */
  readonly #scopes = new Map<number, Scope>();
  readonly #bySlot = new Map<number, Set<Scope>>();
  /** The stores whose current Link has requested membership reports. */
  readonly #reporting = new Set<number>();
  /** The shard count in each current leader's `joinsConfirmed` record. */
  readonly #confirmedJoins = new Map<number, number>();
  /** The latest result of `listConfirmedShards`. */
  #confirmed: { readonly leadersVersion: number; readonly shards: Set<number> } | undefined;
  #timer: Timer | undefined;

  constructor(options: RouteScopesOptions) {
    this.#options = options;
  }

  stop(): void {
    this.#timer?.cancel();
  }

  get scopedCount(): number {
    let count = 0;
    for (const { holders } of this.#scopes.values()) if (holders !== undefined) count++;
    return count;
  }

  /** Whether the cluster is large and the store reports joins, so that routes and presence are scoped. */
  isEnabled(store: number): boolean {
    const { stores, nodesMin } = this.#options;
    return stores.brokerCount >= nodesMin && this.#reporting.has(store);
  }

  onJoinsConfirmed(shard: number, shardCount: number): void {
    this.#confirmedJoins.set(shard, shardCount);
    this.#confirmed = undefined;
  }

  /** Returns the shards whose couriers a read of this user's directory need not wait for. */
  listConfirmedShards(user: Uint8Array): ReadonlySet<number> {
    const { stores } = this.#options;
    // Only a scoped route receives every join that the read misses.
    if (!this.canScope({ user })) return new Set();
    const { leadersVersion } = stores;
    if (this.#confirmed?.leadersVersion === leadersVersion) return this.#confirmed.shards;
    const shards = new Set<number>();
    for (const [shard, shardCount] of this.#confirmedJoins)
      if (shardCount === stores.shardCount && stores.getShardLeader(shard) >= 0) shards.add(shard);
    this.#confirmed = { leadersVersion, shards };
    return shards;
  }

  /** Whether a connection may read the directory without waiting for couriers. On one node, that wait costs no request. */
  deliversLateJoins(route: Route): boolean {
    return this.#options.stores.links.length > 1 && this.#reportsJoins(route);
  }

  /** Whether only a directory read would reveal the user's joins, or would narrow or widen the route. */
  needsDirectory(route: Route): boolean {
    const isScoped = this.#scopes.get(route.handle)?.holders !== undefined;
    return !this.#reportsJoins(route) || isScoped !== this.canScope(route);
  }

  /** A connection that is not about to read the directory expects pushes immediately. */
  add(
    route: Route,
    connection: { readonly isFirst: boolean; readonly readsDirectory: boolean },
  ): void {
    const { isFirst, readsDirectory } = connection;
    if (!isFirst) {
      const scope = this.#scopes.get(route.handle);
      if (scope?.isComplete === false && !readsDirectory) this.#widen([scope]);
    } else if (readsDirectory && this.canScope(route)) this.#createScope(route, new Set());
    else for (const link of this.#options.stores.links) link.addRoutes([route], 0);
  }

  /** Calls `done` once the leaders of all the user's conversations have been sent the route. */
  complete(route: Route, read: (observer: DirectoryObserver) => void, done: () => void): void {
    const scope = this.#scopes.get(route.handle);
    if (scope?.holders === undefined || scope.isComplete) return done();
    let observer = this.observeDirectory(route);
    const finish: DirectoryObserver = (open) => {
      if (observer === undefined) return;
      timeout.cancel();
      observer(open);
      observer = undefined;
      done();
    };
    const timeout = this.#options.timers.after(FIRST_READ_MS_MAX, () => finish(undefined));
    read(finish);
  }

  remove(handle: number): void {
    const { links } = this.#options.stores;
    const scope = this.#scopes.get(handle);
    for (const store of scope?.holders ?? links.keys()) links[store]?.removeRoutes([handle]);
    if (scope === undefined) return;
    for (const slot of scope.slots) this.#bySlot.get(slot)?.delete(scope);
    this.#scopes.delete(handle);
  }

  /** Call this before reading the user's directory. Returns undefined if the route stays global. */
  observeDirectory(route: Route): DirectoryObserver | undefined {
    const scope =
      this.#scopes.get(route.handle) ??
      (this.canScope(route) ? this.#createScope(route, undefined) : undefined);
    if (scope === undefined) return undefined;
    const { gaps } = scope;
    return (open) => {
      if (this.#scopes.get(route.handle) !== scope) return;
      if (open === undefined) {
        if (!scope.isComplete) this.#widen([scope]);
      } else if (!this.canScope(route)) this.#widen([scope]);
      else if (scope.gaps === gaps) this.#narrow(scope, open);
      // The result may lack a join that was lost in a gap during the read.
      else for (const conversation of splitIds(open)) this.include(route.handle, conversation);
    };
  }

  /** Whether the user's connections depend on the home shard's membership reports. */
  has(handle: number): boolean {
    return this.#scopes.has(handle);
  }

  /** False if a gap in the shard's feed cannot affect the user. The home shard reports any join that the gap hides. */
  mayUseShard(handle: number, shard: number): boolean {
    const scope = this.#scopes.get(handle);
    if (scope?.holders === undefined || !scope.isComplete) return true;
    const { shardCount } = this.#options.stores;
    return scope.slots.some((slot) => slot % shardCount === shard);
  }

  /** Extends a route to a conversation. Returns true if its leader did not hold the route, and so has pushed nothing. */
  include(handle: number, conversation: Uint8Array): boolean {
    const scope = this.#scopes.get(handle);
    if (scope === undefined) return false;
    const slot = getSlot(conversation);
    this.#addSlot(scope, slot);
    return this.#register(scope, this.#getLeader(slot));
  }

  /** Sends a new Link its share of the gateway's routes. */
  onDial(store: number, routes: readonly Route[]): void {
    this.#reporting.delete(store);
    const held = routes.filter(
      ({ handle }) => this.#scopes.get(handle)?.holders?.has(store) ?? true,
    );
    this.#options.stores.links[store]?.addRoutes(held, ROUTES_FLAG.all);
  }

  /** Call this before resuming the shard's feed. */
  onLeader(shard: number): void {
    const { stores } = this.#options;
    const store = stores.getShardLeader(shard);
    this.#confirmedJoins.delete(shard);
    this.#confirmed = undefined;
    if (!this.#reporting.has(store)) stores.links[store]?.addRoutes([], ROUTES_FLAG.scoped);
    this.#reporting.add(store);
    if (this.#scopes.size === 0) return;
    const added: Route[] = [];
    for (const { route, holders } of this.#listByShard(shard)) {
      if (holders === undefined || holders.has(store)) continue;
      holders.add(store);
      added.push(route);
    }
    stores.links[store]?.addRoutes(added, ROUTES_FLAG.scoped);
  }

  /** The gap may include joins, so a route stays scoped only if the user's connections read the directory again. */
  onResync(shard: number, rereadsDirectory: (handle: number) => boolean): void {
    const scopes = this.#listByHome(shard);
    for (const scope of scopes) {
      scope.isComplete = false;
      scope.gaps++;
    }
    this.#widen(scopes.filter(({ route }) => !rereadsDirectory(route.handle)));
  }

  #createScope(route: Route, holders: Set<number> | undefined): Scope {
    const { stores, timers } = this.#options;
    const slot = getSlot(route.user);
    const scope = { route, slots: [], holders, isComplete: false, gaps: 0 };
    this.#addSlot(scope, slot);
    this.#scopes.set(route.handle, scope);
    const home = this.#getLeader(slot);
    holders?.add(home);
    stores.links[home]?.addRoutes([route], ROUTES_FLAG.scoped);
    this.#timer ??= timers.every(HOME_CHECK_MS, () => this.#checkHomes());
    return scope;
  }

  #narrow(scope: Scope, open: Uint8Array): void {
    const { links } = this.#options.stores;
    for (const conversation of splitIds(open)) this.#addSlot(scope, getSlot(conversation));
    const leaders = scope.slots.map((slot) => this.#getLeader(slot));
    const needed = new Set(leaders.filter((store) => store >= 0));
    for (const store of needed) this.#register(scope, store);
    for (const store of scope.holders ?? links.keys())
      if (!needed.has(store)) links[store]?.removeRoutes([scope.route.handle]);
    scope.holders = needed;
    scope.isComplete = true;
  }

  #widen(scopes: readonly Scope[]): void {
    for (const [store, link] of this.#options.stores.links.entries()) {
      const missing = scopes.filter(({ holders }) => holders?.has(store) === false);
      const routes = missing.map(({ route }) => route);
      if (routes.length > 0) link.addRoutes(routes, ROUTES_FLAG.scoped);
    }
    for (const scope of scopes) scope.holders = undefined;
  }

  /** Returns true if the store did not hold the route. A leaderless shard gets its routes in `onLeader`. */
  #register({ route, holders }: Scope, store: number): boolean {
    if (store < 0 || holders === undefined || holders.has(store)) return false;
    holders.add(store);
    this.#options.stores.links[store]?.addRoutes([route], ROUTES_FLAG.scoped);
    return true;
  }

  /** An unavailable home shard must not keep its users from new conversations in healthy shards. */
  #checkHomes(): void {
    const { stores } = this.#options;
    const down = new Set(stores.listUnavailableShards());
    // In a wider outage, every store would hold most users for the benefit of few conversations.
    if (down.size === 0 || down.size > stores.shardCount / 2) return;
    const affected = [...this.#scopes.values()].filter(
      ({ route, holders }) => holders !== undefined && down.has(this.#getHome(route)),
    );
    this.#widen(affected.slice(0, Math.floor(WIDENED_ROUTES_MAX / stores.links.length)));
  }

  #addSlot(scope: Scope, slot: number): void {
    const scopes = this.#bySlot.get(slot) ?? new Set<Scope>();
    if (scopes.has(scope)) return;
    this.#bySlot.set(slot, scopes.add(scope));
    scope.slots.push(slot);
  }

  /** Yields a scope once for each of its slots in the shard. */
  *#listByShard(shard: number): Generator<Scope> {
    const { shardCount } = this.#options.stores;
    for (const [slot, scopes] of this.#bySlot) if (slot % shardCount === shard) yield* scopes;
  }

  #listByHome(shard: number): Scope[] {
    const scopes = [...this.#listByShard(shard)];
    return [...new Set(scopes.filter(({ route }) => this.#getHome(route) === shard))];
  }

  /** A shard counts as unavailable for a moment after its leader returns, and a resume then skips the directory. */
  canScope(route: Pick<Route, 'user'>): boolean {
    const { stores } = this.#options;
    const home = this.#getHome(route);
    return this.isEnabled(stores.getShardLeader(home)) && !stores.isUnavailable(home);
  }

  #reportsJoins(route: Route): boolean {
    return this.#reporting.has(this.#options.stores.getShardLeader(this.#getHome(route)));
  }

  #getHome({ user }: Pick<Route, 'user'>): number {
    return getSlot(user) % this.#options.stores.shardCount;
  }

  #getLeader(slot: number): number {
    const { stores } = this.#options;
    return stores.getShardLeader(slot % stores.shardCount);
  }
}
