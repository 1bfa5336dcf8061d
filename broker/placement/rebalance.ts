/**
 * Plans the next change to the placement in a cluster map. Each move adds, removes or replaces one replica of one
 * shard, and a shard moves again only after its members match its placement. Among moves that are equally safe and that
 * keep the brokers balanced, it prefers those that add the fewest Raft peers. If the best move involves a busy
 * broker, it waits for a later plan.
 */
import type { ReplicaId } from '../../core/ids.ts';
import { getActiveBrokers, type ClusterMap } from './cluster-map.ts';
import { dropBroker } from './node-list.ts';
import { ReplicaIndex } from './replica-index.ts';
import { FIRST_SHARD_REPLICAS, type Placement } from './replica-placement.ts';
import { Topology } from './topology.ts';

/** `settled` means that the shard's committed members match its placement, and `unknown` that it has no known leader. */
export type ShardProgress = 'settled' | 'moving' | 'unknown';

export interface ClusterHealth {
  /** Indexed by shard. */
  readonly shards: readonly ShardProgress[];
  /** Returns the broker that a moving shard is leaving, which the placement no longer lists. */
  readonly getSource?: (shard: number) => ReplicaId | undefined;
  readonly isUp: (node: ReplicaId) => boolean;
  /** False if the node is down or declines shards, for example because its disk is nearly full. */
  readonly canReceive: (node: ReplicaId) => boolean;
}

interface Move {
  readonly shard: number;
  readonly from?: ReplicaId | undefined;
  readonly to?: ReplicaId | undefined;
}

interface Replacement extends Move {
  readonly from: ReplicaId;
  readonly to: ReplicaId;
}

/** A broker takes part in this many moves at a time. Every replica counts, because any of them may send the shard. */
const BROKER_MOVES_MAX = 2;
/** Planning blocks the store, and each search can visit every broker. Later plans add moves while these are in progress. */
const SEARCHES_MAX = 32;
/** The search for a replica to move visits no more brokers once it has this many candidates. */
const CANDIDATES_MAX = 256;

/** Returns the same object if there is nothing to do. Does not change the version. */
export function rebalance(map: ClusterMap, health: ClusterHealth): ClusterMap {
  const plan = new Plan(map, health);
  plan.redirectMoves();
  plan.repair();
  if (map.isRebalancing) {
    plan.spread();
    plan.balanceReplicas();
  }
  if (plan.hasChanges) return { ...map, placement: plan.placement };
  // Until a shard has settled, a broker that has left its placement may still be one of its voters.
  if (health.shards.some((progress) => progress !== 'settled')) return map;
  const leaving = map.members.filter(({ state }) => state === 'leaving');
  if (leaving.length > 0) {
    const placed = new Set<number>(map.placement.flat());
    return leaving.filter(({ id }) => !placed.has(id)).reduce(dropBroker, map);
  }
  if (!map.isRebalancing) return map;
  if (plan.balanceLeaders()) return { ...map, placement: plan.placement };
  return getActiveBrokers(map).every(health.canReceive) ? { ...map, isRebalancing: false } : map;
}

/** Whether `rebalance` leaves the map unchanged, whichever brokers are up. */
export function isPlacementFinal(map: ClusterMap): boolean {
  if (map.isRebalancing || map.members.some(({ state }) => state === 'leaving')) return false;
  const shards = map.placement.map((): ShardProgress => 'settled');
  return rebalance(map, { shards, isUp: () => true, canReceive: () => true }) === map;
}

class Plan {
  readonly placement: Placement[];
  readonly #map: ClusterMap;
  readonly #progress: ShardProgress[];
  readonly #isUp: ClusterHealth['isUp'];
  readonly #active: ReadonlySet<ReplicaId>;
  /** The active brokers that can receive a replica. */
  readonly #targets: ReadonlySet<ReplicaId>;
  readonly #topology: Topology;
  readonly #index: ReplicaIndex;
  /** The average load of a broker, which can be a fraction. */
  readonly #share: number;
  /** The moving shards that each running broker takes part in. */
  readonly #moving = new Map<ReplicaId, Set<number>>();
  /** The number of searches that have found a move, whether or not it could start. */
  #searches = 0;

  constructor(map: ClusterMap, { shards, getSource, isUp, canReceive }: ClusterHealth) {
    this.#index = new ReplicaIndex(map.placement);
    this.placement = this.#index.placement;
    this.#map = map;
    this.#progress = [...shards];
    this.#isUp = isUp;
    this.#active = new Set(getActiveBrokers(map));
    this.#targets = new Set([...this.#active].filter(canReceive));
    this.#topology = new Topology(map);
    this.#share = ((this.placement.length - 1) * this.#getSize(1)) / this.#active.size;
    // A move to a broker that cannot receive it does not count, because it would block the other brokers' moves.
    for (const [shard, place] of map.placement.entries())
      if (shards[shard] === 'moving' && canReceive(place.at(-1) as ReplicaId))
        this.#occupy(shard, place.concat(getSource?.(shard) ?? []));
  }

  get hasChanges(): boolean {
    return this.placement.some((place, shard) => place !== this.#map.placement[shard]);
  }

  /** Redirects the moves to leaving brokers. Such a broker may be unable to receive a shard, for example if its disk is full. */
  redirectMoves(): void {
    for (const [shard, place] of this.#map.placement.entries()) {
      // Dead brokers come first, and `repair` handles those.
      if (this.#progress[shard] !== 'moving' || !place.every(this.#isUp)) continue;
      const move = this.#findEviction(
        shard,
        (node) => node === place.at(-1) && !this.#active.has(node),
      );
      // This replaces a move, so it needs no capacity.
      if (move !== undefined) this.#start(move);
    }
  }

  /** Takes replicas off leaving brokers, and corrects replica counts. Dead brokers come first. */
  repair(): void {
    const isLeaving = (node: ReplicaId): boolean => !this.#active.has(node);
    const isDead = (node: ReplicaId): boolean => isLeaving(node) && !this.#isUp(node);
    // A dead replica remains if the broker that will replace it is busy.
    const isReady = (shard: number): boolean =>
      this.#isSettled(shard) && !this.#getPlace(shard).some(isDead);
    this.#moveEach((shard) => this.#findEviction(shard, isDead));
    this.#moveEach((shard) => (isReady(shard) ? this.#findEviction(shard, isLeaving) : undefined));
    this.#moveEach((shard) => (isReady(shard) ? this.#findResize(shard) : undefined));
  }

  /** Moves replicas out of a region, zone or host that they share with another replica, or into the leader region. */
  spread(): void {
    const topology = this.#topology;
    const { gainMin } = topology;
    if (gainMin === Infinity) return;
    const onePerZone = [
      ...new Map([...this.#targets].map((to) => [topology.getZoneKey(to), to])).values(),
    ];
    this.#moveEach((shard) => {
      if (!this.#isMovable(shard)) return undefined;
      const place = this.#getPlace(shard);
      const moves: Replacement[] = [];
      for (const from of place) {
        if (onePerZone.every((to) => topology.getZoneGain(place, from, to) < gainMin)) continue;
        const to = this.#findTarget(shard, from);
        if (to !== undefined && topology.getGain(place, from, to) >= gainMin)
          moves.push({ shard, from, to });
      }
      return findBest(moves, ({ from, to }) => [
        -topology.getGain(place, from, to),
        -this.#getLoad(from),
        ...this.#rankTarget(shard, from, to),
      ]);
    });
  }

  /** Moves replicas from full brokers to the emptiest, if their counts differ by more than one. */
  balanceReplicas(): void {
    if (this.placement.some((place) => place.some((node) => !this.#active.has(node)))) return;
    let hasMoved = true;
    while (hasMoved && this.#searches < SEARCHES_MAX) hasMoved = this.#fillBrokers();
  }

  /** Gives each of the emptiest brokers one replica. */
  #fillBrokers(): boolean {
    const brokers = [...this.#targets].sort((a, b) => this.#getLoad(a) - this.#getLoad(b) || a - b);
    const fullestFirst = brokers.toReversed();
    // The emptiest brokers may be in a zone that already has a replica of every shard.
    const fullZones = new Set<string>();
    let loadMax = Infinity;
    let hasMoved = false;
    for (const to of brokers) {
      const [load, zone] = [this.#getLoad(to), this.#topology.getZoneKey(to)];
      if (load > loadMax || this.#searches >= SEARCHES_MAX) break;
      if (fullZones.has(zone)) continue;
      const move = this.#isBusy(to) ? 'busy' : this.#findFill(to, fullestFirst);
      if (move === 'zone-full') fullZones.add(zone);
      else if (move !== undefined) {
        // A fuller broker that went above its share would have to pass a replica on to this broker.
        loadMax = Math.min(loadMax, Math.max(load, this.#share - 1));
        if (move !== 'busy' && this.#tryStart(move)) hasMoved = true;
      }
    }
    return hasMoved;
  }

  /** Considers the shards of the fullest brokers and of the target's peers. `zone-full` also holds for fuller targets. */
  #findFill(to: ReplicaId, fullestFirst: readonly ReplicaId[]): Move | 'zone-full' | undefined {
    const moves: Replacement[] = [];
    const loadMin = this.#getLoad(to) + 2;
    let zoneMoves = 0;
    const consider = (shard: number, from: ReplicaId): void => {
      const place = this.#getPlace(shard);
      if (this.#topology.getZoneGain(place, from, to) < 0 || !this.#isMovable(shard)) return;
      zoneMoves++;
      if (!place.includes(to) && this.#topology.getGain(place, from, to) >= 0)
        moves.push({ shard, from, to });
    };
    for (const from of fullestFirst) {
      if (moves.length >= CANDIDATES_MAX) break;
      if (this.#getLoad(from) >= loadMin)
        for (const shard of this.#index.listShards(from)) consider(shard, from);
    }
    if (zoneMoves === 0) return 'zone-full';
    const near = [...this.#index.listPeers(to)].flatMap((peer) => this.#index.listShards(peer));
    for (const shard of new Set(near))
      for (const from of this.#getPlace(shard))
        if (this.#getLoad(from) >= loadMin && this.#targets.has(from)) consider(shard, from);
    return findBest(moves, ({ shard, from }) => [
      // A broker that drops below its share would need a replica back.
      Math.max(0, this.#share + 1 - this.#getLoad(from)),
      this.#index.countAddedPeers(this.#getPlace(shard), from, to),
      Number(this.#isBlocked(shard)),
      -this.#getLoad(from),
      // Moving a follower does not interrupt the shard.
      Number(this.#getPlace(shard)[0] === from),
    ]);
  }

  /** Changes preferred leaders, to move them into the leader region or to even out the brokers' shares. */
  balanceLeaders(): boolean {
    const weights = new Map<number, number>();
    for (const { id } of this.#map.members)
      weights.set(id, this.#topology.isInLeaderRegion(id) ? 0 : this.placement.length + 2);
    const weigh = (node = 0): number => weights.get(node) ?? 0;
    for (const [leader = 0] of this.placement) weights.set(leader, weigh(leader) + 1);
    // Each pass makes the changes that gain at least `gainMin`, so that the largest differences shrink first.
    for (let gainMin = Infinity; ;) {
      let gainMax = 0;
      for (const [shard, place] of this.placement.entries()) {
        const [leader = 0] = place;
        const next = findBest(place.filter(this.#isUp), (node) => [weigh(node)]);
        if (next === undefined) continue;
        const gain = weigh(leader) - weigh(next);
        gainMax = Math.max(gainMax, gain);
        if (gain < gainMin) continue;
        this.placement[shard] = [next, ...place.filter((node) => node !== next)];
        weights.set(leader, weigh(leader) - 1).set(next, weigh(next) + 1);
      }
      if (gainMax < 2) return this.hasChanges;
      gainMin = Math.max(2, gainMax / 2);
    }
  }

  #findEviction(shard: number, isMeant: (node: ReplicaId) => boolean): Move | undefined {
    const place = this.#getPlace(shard);
    const from = place.find(isMeant);
    const isPlanned = place !== this.#map.placement[shard];
    if (from === undefined || isPlanned || this.#progress[shard] === 'unknown') return undefined;
    if (place.length > this.#getSize(shard)) return { shard, from };
    const to = this.#findTarget(shard, from);
    // A working replica stays until another broker can replace it.
    if (to === undefined)
      return this.#isUp(from) || place.length === 1 ? undefined : { shard, from };
    const gain = this.#topology.getGain(place, from, to);
    const isBetter = (node: ReplicaId): boolean =>
      !place.includes(node) && this.#topology.getGain(place, from, node) > gain;
    // Only a dead replica is worth replacing in a worse location while the best broker is unavailable.
    return gain < 0 && this.#isUp(from) && [...this.#active].some(isBetter)
      ? undefined
      : { shard, from, to };
  }

  #findResize(shard: number): Move | undefined {
    const place = this.#getPlace(shard);
    const size = this.#getSize(shard);
    if (place.length > size) {
      const fullest = findBest(place.slice(1), (node) => [
        -this.#topology.getCost(place, node),
        -this.#getLoad(node),
        -Number(node),
      ]);
      return { shard, from: place.find((node) => !this.#isUp(node)) ?? fullest };
    }
    const to = place.length < size ? this.#findTarget(shard, undefined) : undefined;
    return to === undefined ? undefined : { shard, to };
  }

  /** Returns the best of the brokers in the safest location for a replica that replaces `from`. */
  #findTarget(shard: number, from: ReplicaId | undefined): ReplicaId | undefined {
    const place = this.#getPlace(shard);
    let safest: ReplicaId[] = [];
    let costMin = Infinity;
    for (const to of this.#targets) {
      const cost = this.#topology.getCost(place, to, from);
      if (cost > costMin || place.includes(to)) continue;
      if (cost < costMin) [safest, costMin] = [[], cost];
      safest.push(to);
    }
    return findBest(safest, (to) => this.#rankTarget(shard, from, to));
  }

  /** Prefers existing peers, as long as the target stays within its share of the replicas. */
  #rankTarget(shard: number, from: ReplicaId | undefined, to: ReplicaId): readonly number[] {
    const load = this.#getLoad(to);
    return [
      Math.max(0, load + 1 - this.#share),
      this.#index.countAddedPeers(this.#getPlace(shard), from, to),
      Number(this.#isBusy(to)),
      load,
    ];
  }

  #moveEach(findMove: (shard: number) => Move | undefined): void {
    for (let shard = 0; shard < this.placement.length && this.#searches < SEARCHES_MAX; shard++) {
      const move = this.#isBlocked(shard) ? undefined : findMove(shard);
      if (move !== undefined) this.#tryStart(move);
    }
  }

  #tryStart(move: Move): boolean {
    this.#searches++;
    if (this.#isBlocked(move.shard) || (move.to !== undefined && this.#isBusy(move.to)))
      return false;
    this.#start(move);
    return true;
  }

  #start({ shard, from, to }: Move): void {
    this.#occupy(shard, this.#getPlace(shard));
    if (to !== undefined) this.#occupy(shard, [to]);
    this.#index.move(shard, from, to);
    this.#progress[shard] = 'moving';
  }

  #occupy(shard: number, nodes: readonly ReplicaId[]): void {
    for (const node of nodes.filter(this.#isUp))
      this.#moving.set(node, (this.#moving.get(node) ?? new Set<number>()).add(shard));
  }

  #isBusy(node: ReplicaId): boolean {
    return (this.#moving.get(node)?.size ?? 0) >= BROKER_MOVES_MAX;
  }

  /** Whether one of the shard's brokers is busy with other shards. */
  #isBlocked(shard: number): boolean {
    return this.#getPlace(shard).some(
      (node) => this.#isBusy(node) && this.#moving.get(node)?.has(shard) !== true,
    );
  }

  #getLoad(node: ReplicaId): number {
    return this.#index.listShards(node).length;
  }

  #getSize(shard: number): number {
    const size = Math.min(
      shard === 0 ? FIRST_SHARD_REPLICAS : this.#map.replicas,
      this.#active.size,
    );
    if (shard !== 0 || this.#map.replicas > 3) return size;
    return this.#topology.areThreeSafer(size, this.#getPlace(shard)) ? 3 : size;
  }

  #getPlace(shard: number): Placement {
    return this.placement[shard] ?? [];
  }

  #isMovable(shard: number): boolean {
    return this.#isSettled(shard) && this.#getPlace(shard).every(this.#isUp);
  }

  #isSettled(shard: number): boolean {
    return this.#progress[shard] === 'settled';
  }
}

/** Returns the first item with the lowest rank. Ranks are compared element by element. */
function findBest<T>(items: readonly T[], getRank: (item: T) => readonly number[]): T | undefined {
  let best: T | undefined;
  let lowest: readonly number[] = [Infinity];
  for (const item of items) {
    const rank = getRank(item);
    let at = 0;
    while (at < rank.length && rank[at] === lowest[at]) at++;
    if ((rank[at] ?? 0) < (lowest[at] ?? 0)) [best, lowest] = [item, rank];
  }
  return best;
}
