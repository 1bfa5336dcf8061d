/**
 * Plans the next change to the placement in a cluster map. Each move adds, removes or replaces one replica of one
 * shard, and a shard moves again only after its members match its placement. Among moves that are equally safe and that
 * keep the brokers balanced, it prefers those that add the fewest Raft peers.
 */
import type { ReplicaId } from '../../core/ids.ts';
import { getActiveBrokers, type ClusterMap } from './cluster-map.ts';
import { dropBroker } from './node-list.ts';
import { PeerCounts } from './peer-counts.ts';
import { listShardsByNode, type Placement } from './replica-placement.ts';
import { Topology } from './topology.ts';

/** `settled` means that the shard's committed members match its placement, and `unknown` that it has no known leader. */
export type ShardProgress = 'settled' | 'moving' | 'unknown';

export interface ClusterHealth {
  /** Indexed by shard. */
  readonly shards: readonly ShardProgress[];
  readonly isUp: (node: ReplicaId) => boolean;
  /** False if the node is down or declines shards, for example because its disk is nearly full. */
  readonly canReceive: (node: ReplicaId) => boolean;
}

interface Move {
  readonly shard: number;
  readonly from: ReplicaId;
  readonly to: ReplicaId;
}

const MOVING_SHARDS_MAX = 2;
/** The first shard holds the map, so it has more replicas than the others, but not so many that commits get slow. */
export const FIRST_SHARD_REPLICAS = 5;

/** Returns the same object if there is nothing to do. Does not change the version. */
export function rebalance(map: ClusterMap, health: ClusterHealth): ClusterMap {
  const plan = new Plan(map, health);
  let hasMoved = plan.redirectMoves();
  while (plan.hasCapacity && (plan.repair() || plan.spread() || plan.balanceReplicas()))
    hasMoved = true;
  if (hasMoved) return { ...map, placement: plan.placement };
  // Until a shard has settled, a broker that has left its placement may still be one of its voters.
  if (health.shards.some((progress) => progress !== 'settled')) return map;
  const leaving = map.members.filter(({ state }) => state === 'leaving');
  const empty = leaving.filter(
    ({ id }) => !map.placement.some((place) => place.includes(id as ReplicaId)),
  );
  if (empty.length > 0) return empty.reduce(dropBroker, map);
  if (!map.isRebalancing || leaving.length > 0) return map;
  while (plan.balanceLeaders()) hasMoved = true;
  if (hasMoved) return { ...map, placement: plan.placement };
  return getActiveBrokers(map).every(health.canReceive) ? { ...map, isRebalancing: false } : map;
}

class Plan {
  readonly placement: Placement[];
  readonly #map: ClusterMap;
  readonly #progress: ShardProgress[];
  readonly #isUp: ClusterHealth['isUp'];
  readonly #canReceive: ClusterHealth['canReceive'];
  readonly #active: ReadonlySet<ReplicaId>;
  readonly #topology: Topology;
  /** These are computed on demand, and discarded after each move. */
  #peers: PeerCounts | undefined;
  #shardsByNode: ReadonlyMap<ReplicaId, readonly number[]> | undefined;

  constructor(map: ClusterMap, { shards, isUp, canReceive }: ClusterHealth) {
    this.placement = [...map.placement];
    this.#map = map;
    this.#progress = [...shards];
    this.#isUp = isUp;
    this.#canReceive = canReceive;
    this.#active = new Set(getActiveBrokers(map));
    this.#topology = new Topology(map);
  }

  /** A move to a broker that cannot receive it does not count, because it would block all other moves. */
  get hasCapacity(): boolean {
    const moving = this.placement.filter(
      (place, shard) =>
        this.#progress[shard] === 'moving' &&
        (place !== this.#map.placement[shard] || this.#canReceive(place.at(-1) as ReplicaId)),
    );
    return moving.length < MOVING_SHARDS_MAX;
  }

  /** Redirects the moves to leaving brokers. Such a broker may be unable to receive a shard, for example if its disk is full. */
  redirectMoves(): boolean {
    let hasMoved = false;
    for (const [shard, place] of this.#map.placement.entries()) {
      const isLeavingTarget = (node: ReplicaId): boolean =>
        node === place.at(-1) && !this.#active.has(node);
      // Dead brokers come first, and `repair` handles those.
      if (this.#progress[shard] === 'moving' && place.every(this.#isUp))
        hasMoved = this.#evict(shard, isLeavingTarget) || hasMoved;
    }
    return hasMoved;
  }

  /** Takes one replica off a leaving broker, or corrects one shard's replica count. Dead brokers come first. */
  repair(): boolean {
    const isLeaving = (node: ReplicaId): boolean => !this.#active.has(node);
    const shards = [...this.placement.keys()];
    return (
      shards.some((shard) => this.#evict(shard, (node) => isLeaving(node) && !this.#isUp(node))) ||
      shards.some((shard) => this.#isSettled(shard) && this.#evict(shard, isLeaving)) ||
      shards.some((shard) => this.#isSettled(shard) && this.#resize(shard))
    );
  }

  /** Moves one replica out of a region, zone or host that it shares with another replica, or into the leader region. */
  spread(): boolean {
    const { gainMin } = this.#topology;
    if (!this.#map.isRebalancing || gainMin === Infinity) return false;
    const targets = this.#findTargets([]);
    for (const [shard, place] of this.placement.entries()) {
      if (!this.#isMovable(shard)) continue;
      const moves: Move[] = [];
      for (const from of place) {
        if (this.#topology.getGainMax(place, from) < gainMin) continue;
        for (const to of targets)
          if (!place.includes(to) && this.#topology.getGain(place, from, to) >= gainMin)
            moves.push({ shard, from, to });
      }
      const best = findBest(moves, ({ from, to }) => [
        -this.#topology.getGain(place, from, to),
        -this.#getLoad(from),
        ...this.#rankTarget(place, from, to),
      ]);
      if (best !== undefined) return this.#move(shard, best.from, best.to);
    }
    return false;
  }

  /** Moves one replica from a full broker to the emptiest, if their counts differ by more than one. */
  balanceReplicas(): boolean {
    if (!this.#map.isRebalancing) return false;
    if (this.placement.some((place) => place.some((node) => !this.#active.has(node)))) return false;
    const brokers = this.#findTargets([]);
    // The emptiest broker may be in a region that already has a replica of every shard.
    const targets = this.#topology.hasLabels ? brokers : brokers.slice(0, 1);
    return targets.some((to) => this.#fillBroker(to, brokers.toReversed()));
  }

  #fillBroker(to: ReplicaId, fullestFirst: readonly ReplicaId[]): boolean {
    const moves: Move[] = [];
    for (const from of fullestFirst) {
      if (this.#getLoad(from) - this.#getLoad(to) < 2) break;
      for (const shard of this.#listShards(from)) {
        const place = this.#getPlace(shard);
        if (place.includes(to) || this.#topology.getGain(place, from, to) < 0) continue;
        if (this.#isMovable(shard)) moves.push({ shard, from, to });
      }
    }
    const best = findBest(moves, ({ shard, from }) => [
      // A broker that drops below its share would need a replica back.
      Math.max(0, this.#share + 1 - this.#getLoad(from)),
      this.#countAddedPeers(this.#getPlace(shard), from, to),
      -this.#getLoad(from),
      // Moving a follower does not interrupt the shard.
      Number(this.#getPlace(shard)[0] === from),
    ]);
    return best !== undefined && this.#move(best.shard, best.from, to);
  }

  /** Changes one shard's preferred leader, to move it into the leader region or to even out the brokers' shares. */
  balanceLeaders(): boolean {
    const weights: number[] = [];
    for (const { id } of this.#map.members)
      weights[id] = this.#topology.isInLeaderRegion(id) ? 0 : this.placement.length + 2;
    const weigh = (node = 0): number => weights[node] ?? 0;
    for (const place of this.placement) weights[place[0] ?? 0] = weigh(place[0]) + 1;
    let best: { readonly shard: number; readonly node: ReplicaId } | undefined;
    let gainMax = 1;
    for (const [shard, place] of this.placement.entries())
      for (const node of place) {
        const gain = weigh(place[0]) - weigh(node);
        if (gain <= gainMax || !this.#isUp(node)) continue;
        gainMax = gain;
        best = { shard, node };
      }
    if (best === undefined) return false;
    const { shard, node } = best;
    this.placement[shard] = [node, ...this.#getPlace(shard).filter((other) => other !== node)];
    return true;
  }

  #evict(shard: number, isMeant: (node: ReplicaId) => boolean): boolean {
    const place = this.#getPlace(shard);
    const from = place.find(isMeant);
    const isPlanned = place !== this.#map.placement[shard];
    if (from === undefined || isPlanned || this.#progress[shard] === 'unknown') return false;
    if (place.length > this.#getSize(shard)) return this.#move(shard, from, undefined);
    const gain = (node: ReplicaId): number => this.#topology.getGain(place, from, node);
    const gainMax = Math.max(
      ...[...this.#active].filter((node) => !place.includes(node)).map(gain),
    );
    // Only a dead replica is worth replacing in a worse location while the best broker is unavailable.
    const targets = this.#findTargets(place).filter(
      (node) => !this.#isUp(from) || gain(node) >= Math.min(0, gainMax),
    );
    const to = findBest(targets, (node) => [-gain(node), ...this.#rankTarget(place, from, node)]);
    // A working replica stays until another broker can replace it.
    if (to === undefined && (this.#isUp(from) || place.length === 1)) return false;
    return this.#move(shard, from, to);
  }

  #resize(shard: number): boolean {
    const place = this.#getPlace(shard);
    if (place.length > this.#getSize(shard)) {
      const fullest = findBest(place.slice(1), (node) => [
        -this.#topology.getCost(place, node),
        -this.#getLoad(node),
        -Number(node),
      ]);
      return this.#move(shard, place.find((node) => !this.#isUp(node)) ?? fullest, undefined);
    }
    if (place.length === this.#getSize(shard)) return false;
    const to = findBest(this.#findTargets(place), (node) => [
      this.#topology.getCost(place, node),
      ...this.#rankTarget(place, undefined, node),
    ]);
    return to !== undefined && this.#move(shard, undefined, to);
  }

  /** Prefers existing peers, as long as the target stays within its share of the replicas. */
  #rankTarget(place: Placement, from: ReplicaId | undefined, to: ReplicaId): readonly number[] {
    return [
      Math.max(0, this.#getLoad(to) + 1 - this.#share),
      this.#countAddedPeers(place, from, to),
    ];
  }

  #countAddedPeers(place: Placement, from: ReplicaId | undefined, to: ReplicaId): number {
    this.#peers ??= new PeerCounts(this.placement);
    return this.#peers.countAdded(place, from, to);
  }

  #move(shard: number, from: ReplicaId | undefined, to: ReplicaId | undefined): true {
    const kept = this.#getPlace(shard).filter((node) => node !== from);
    this.placement[shard] = to === undefined ? kept : [...kept, to];
    this.#progress[shard] = 'moving';
    this.#peers = this.#shardsByNode = undefined;
    return true;
  }

  /** Returns the brokers that can receive a replica, emptiest first. */
  #findTargets(place: Placement): readonly ReplicaId[] {
    return [...this.#active]
      .filter((node) => this.#canReceive(node) && !place.includes(node))
      .sort((a, b) => this.#getLoad(a) - this.#getLoad(b) || a - b);
  }

  /** The average load of a broker, which can be a fraction. */
  get #share(): number {
    return ((this.placement.length - 1) * this.#getSize(1)) / this.#active.size;
  }

  #getLoad(node: ReplicaId): number {
    return this.#listShards(node).length;
  }

  #listShards(node: ReplicaId): readonly number[] {
    this.#shardsByNode ??= listShardsByNode(this.placement);
    return this.#shardsByNode.get(node) ?? [];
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
