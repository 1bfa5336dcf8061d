/**
 * Plans the next change to the placement in a cluster map. Each move adds, removes or replaces one replica of one
 * shard, and a shard moves again only after its members match its placement.
 */
import type { ReplicaId } from '../../core/ids.ts';
import { getActiveBrokers, type ClusterMap } from './cluster-map.ts';
import { dropBroker } from './node-list.ts';
import type { Placement } from './replica-placement.ts';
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
  const empty = leaving.filter(({ id }) => !map.placement.flat().includes(id as ReplicaId));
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
  readonly #active: readonly ReplicaId[];
  readonly #topology: Topology;

  constructor(map: ClusterMap, { shards, isUp, canReceive }: ClusterHealth) {
    this.placement = [...map.placement];
    this.#map = map;
    this.#progress = [...shards];
    this.#isUp = isUp;
    this.#canReceive = canReceive;
    this.#active = getActiveBrokers(map);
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
        node === place.at(-1) && !this.#active.includes(node);
      // Dead brokers come first, and `repair` handles those.
      if (this.#progress[shard] === 'moving' && place.every(this.#isUp))
        hasMoved = this.#evict(shard, isLeavingTarget) || hasMoved;
    }
    return hasMoved;
  }

  /** Takes one replica off a leaving broker, or corrects one shard's replica count. Dead brokers come first. */
  repair(): boolean {
    const isLeaving = (node: ReplicaId): boolean => !this.#active.includes(node);
    const shards = [...this.placement.keys()];
    return (
      shards.some((shard) => this.#evict(shard, (node) => isLeaving(node) && !this.#isUp(node))) ||
      shards.some((shard) => this.#isSettled(shard) && this.#evict(shard, isLeaving)) ||
      shards.some((shard) => this.#isSettled(shard) && this.#resize(shard))
    );
  }

  /** Moves one replica out of a region or zone that it shares with another replica, or into the leader region. */
  spread(): boolean {
    const { gainMin } = this.#topology;
    if (!this.#map.isRebalancing || gainMin === Infinity) return false;
    const loads = this.#countReplicas();
    const targets = this.#findTargets([]);
    for (const [shard, place] of this.placement.entries()) {
      if (!this.#isSettled(shard) || !place.every(this.#isUp)) continue;
      if (this.#topology.getCost(place) < gainMin) continue;
      const [best] = targets
        .filter((to) => !place.includes(to))
        .flatMap((to) => place.map((from) => ({ from, to, gain: this.#getGain(place, from, to) })))
        .sort((a, b) => b.gain - a.gain || loads(b.from) - loads(a.from));
      if (best !== undefined && best.gain >= gainMin) return this.#move(shard, best.from, best.to);
    }
    return false;
  }

  /** Moves one replica from the fullest broker to the emptiest, if their counts differ by more than one. */
  balanceReplicas(): boolean {
    const hasLeaving = this.placement.flat().some((node) => !this.#active.includes(node));
    if (!this.#map.isRebalancing || hasLeaving) return false;
    const brokers = this.#findTargets([]);
    // The emptiest broker may be in a region that already has a replica of every shard.
    const targets = this.#topology.hasLabels ? brokers : brokers.slice(0, 1);
    return targets.some((to) => this.#fillBroker(to, brokers.toReversed()));
  }

  #fillBroker(to: ReplicaId, fullestFirst: readonly ReplicaId[]): boolean {
    const loads = this.#countReplicas();
    for (const from of fullestFirst) {
      if (loads(from) - loads(to) < 2) return false;
      const movable = [...this.placement.entries()].filter(
        ([shard, place]) =>
          shard > 0 &&
          this.#isSettled(shard) &&
          place.includes(from) &&
          !place.includes(to) &&
          place.every(this.#isUp) &&
          this.#getGain(place, from, to) >= 0,
      );
      // Moving a follower does not interrupt the shard.
      const [shard] = movable.find(([, place]) => place[0] !== from) ?? movable[0] ?? [];
      if (shard !== undefined) return this.#move(shard, from, to);
    }
    return false;
  }

  /** Changes one shard's preferred leader, to move it into the leader region or to even out the brokers' shares. */
  balanceLeaders(): boolean {
    const leads = count(this.placement.flatMap((place) => place.slice(0, 1)));
    const weigh = (node: ReplicaId): number =>
      leads(node) + (this.#topology.isInLeaderRegion(node) ? 0 : this.placement.length + 2);
    let best: { readonly shard: number; readonly node: ReplicaId } | undefined;
    let gainMax = 1;
    for (const [shard, place] of this.placement.entries())
      for (const node of place) {
        const gain = weigh(place[0] as ReplicaId) - weigh(node);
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
    const gain = (node: ReplicaId): number => this.#getGain(place, from, node);
    const gainMax = Math.max(...this.#active.filter((node) => !place.includes(node)).map(gain));
    // Only a dead replica is worth replacing in a worse location while the best broker is unavailable.
    const [to] = this.#findTargets(place)
      .filter((node) => !this.#isUp(from) || gain(node) >= Math.min(0, gainMax))
      .sort((a, b) => gain(b) - gain(a));
    // A working replica stays until another broker can replace it.
    if (to === undefined && (this.#isUp(from) || place.length === 1)) return false;
    return this.#move(shard, from, to);
  }

  #resize(shard: number): boolean {
    const place = this.#getPlace(shard);
    if (place.length > this.#getSize(shard)) {
      const loads = this.#countReplicas();
      const cost = (node: ReplicaId): number =>
        this.#topology.getCost(place.filter((other) => other !== node));
      const [fullest] = place
        .slice(1)
        .toSorted((a, b) => cost(a) - cost(b) || loads(b) - loads(a) || b - a);
      return this.#move(shard, place.find((node) => !this.#isUp(node)) ?? fullest, undefined);
    }
    if (place.length === this.#getSize(shard)) return false;
    const cost = (node: ReplicaId): number => this.#topology.getCost([...place, node]);
    const [to] = this.#findTargets(place).toSorted((a, b) => cost(a) - cost(b));
    return to !== undefined && this.#move(shard, undefined, to);
  }

  #getGain(place: Placement, from: ReplicaId, to: ReplicaId): number {
    const moved = place.map((node) => (node === from ? to : node));
    return this.#topology.getCost(place) - this.#topology.getCost(moved);
  }

  #move(shard: number, from: ReplicaId | undefined, to: ReplicaId | undefined): true {
    const kept = this.#getPlace(shard).filter((node) => node !== from);
    this.placement[shard] = to === undefined ? kept : [...kept, to];
    this.#progress[shard] = 'moving';
    return true;
  }

  /** Returns the brokers that can receive a replica, emptiest first. */
  #findTargets(place: Placement): readonly ReplicaId[] {
    const loads = this.#countReplicas();
    return this.#active
      .filter((node) => this.#canReceive(node) && !place.includes(node))
      .sort((a, b) => loads(a) - loads(b) || a - b);
  }

  #countReplicas(): (node: ReplicaId) => number {
    return count(this.placement.slice(1).flat());
  }

  #getSize(shard: number): number {
    const size = Math.min(
      shard === 0 ? FIRST_SHARD_REPLICAS : this.#map.replicas,
      this.#active.length,
    );
    if (shard !== 0 || this.#map.replicas > 3) return size;
    return this.#topology.areThreeSafer(size, this.#getPlace(shard)) ? 3 : size;
  }

  #getPlace(shard: number): Placement {
    return this.placement[shard] ?? [];
  }

  #isSettled(shard: number): boolean {
    return this.#progress[shard] === 'settled';
  }
}

function count(nodes: readonly ReplicaId[]): (node: ReplicaId) => number {
  const counts = new Map<ReplicaId, number>();
  for (const node of nodes) counts.set(node, (counts.get(node) ?? 0) + 1);
  return (node) => counts.get(node) ?? 0;
}
