/**
 * Computes the placement of a cluster that has no cluster map yet, and of its first map. Every node computes the same
 * placement from the node list, so the result must not change between versions. Replicas and leadership are spread
 * roughly evenly across nodes.
 */
import type { ReplicaId } from '../../core/ids.ts';
import { invariant } from '../../core/invariant.ts';
import { BYTE_NODE_ID_MAX } from '../../core/wire/node-ids.ts';

/** The nodes that host a shard's replicas. The first node is the preferred leader. */
export type Placement = readonly ReplicaId[];

/** The first shard holds the map, so it has more replicas than the others, but not so many that commits get slow. */
export const FIRST_SHARD_REPLICAS = 5;

interface PlacementOptions {
  readonly shards: number;
  readonly nodes: readonly ReplicaId[];
  /** The number of replicas per shard, if there are enough nodes. */
  readonly replicas: number;
  /**
   * Unless set, the first shard starts on every node, as it did before 0.5.0. The founders of a cluster must agree on its
   * first voters, so the cluster file records this choice. Those versions never had more than 255 nodes.
   */
  readonly hasSmallFirstShard?: boolean | undefined;
}

/** Returns the placement of each shard, indexed by shard number. */
export function placeShards({
  shards,
  nodes,
  replicas,
  hasSmallFirstShard = nodes.length > BYTE_NODE_ID_MAX,
}: PlacementOptions): readonly Placement[] {
  const sorted = nodes.toSorted((a, b) => a - b);
  const size = Math.min(replicas, sorted.length);
  invariant(size > 0, 'placement.has-nodes', { replicas });
  // Until the last line, a node is identified by its index in `sorted`.
  const places = Array.from({ length: shards }, (_, shard) =>
    Array.from({ length: size }, (_node, i) => (shard + i) % size),
  );
  const held = new NodeLoads(places, sorted.length);
  for (let newest = size; newest < sorted.length; newest++) {
    while (held.countLeaders(newest) < Math.floor(shards / (newest + 1)))
      if (!held.moveReplica(newest, true)) break;
    const replicasEach = Math.floor(((shards - 1) * replicas) / (newest + 1));
    while (held.countReplicas(newest) < replicasEach) if (!held.moveReplica(newest, false)) break;
    if (!hasSmallFirstShard || newest < FIRST_SHARD_REPLICAS) places[0]?.push(newest);
  }
  return places.map((place) => place.map((index) => sorted[index] as ReplicaId));
}

/**
 * For each shard, returns the surviving node that takes it over when the other nodes are lost, or undefined if none of
 * the survivors has a replica of that shard.
 */
export function findSurvivors(
  places: readonly Placement[],
  survivors: readonly ReplicaId[],
): readonly (ReplicaId | undefined)[] {
  return places.map((place) => place.find((node) => survivors.includes(node)));
}

/** Returns each node's shards in ascending order, without the first shard. */
export function listShardsByNode(places: readonly (readonly number[])[]): Map<number, number[]> {
  const shards = new Map<number, number[]>();
  for (let shard = 1; shard < places.length; shard++)
    for (const node of places[shard] ?? []) {
      const own = shards.get(node);
      if (own === undefined) shards.set(node, [shard]);
      else own.push(shard);
    }
  return shards;
}

/** Tracks how many shards each node hosts and leads while replicas are being moved to a new node. The first shard is never moved. */
class NodeLoads {
  readonly #placements: number[][];
  /** These are indexed by node. */
  readonly #shards: number[][];
  readonly #leads: Int32Array;

  constructor(places: number[][], nodes: number) {
    this.#placements = places;
    const shards = listShardsByNode(places);
    this.#shards = Array.from({ length: nodes }, (_, node) => shards.get(node) ?? []);
    this.#leads = new Int32Array(nodes);
    for (const [leader = 0] of places) this.#leads[leader] = this.countLeaders(leader) + 1;
  }

  countLeaders(node: number): number {
    return this.#leads[node] ?? 0;
  }

  countReplicas(node: number): number {
    return this.#shards[node]?.length ?? 0;
  }

  /** Moves a leader or follower replica from the most loaded earlier node that has one. */
  moveReplica(to: number, isLeader: boolean): boolean {
    let best: { readonly from: number; readonly shard: number } | undefined;
    let weightMax = -1;
    const leaderWeight = isLeader ? this.#placements.length : 0;
    for (let from = 0; from < to; from++) {
      const weight = this.countLeaders(from) * leaderWeight + this.countReplicas(from);
      if (weight <= weightMax) continue;
      const shard = this.#findShard(from, to, isLeader);
      if (shard !== undefined) [best, weightMax] = [{ from, shard }, weight];
    }
    if (best === undefined) return false;
    const { from, shard } = best;
    const place = this.#placements[shard] ?? [];
    place[place.indexOf(from)] = to;
    const [left, own] = [this.#shards[from] ?? [], this.#shards[to] ?? []];
    left.splice(left.indexOf(shard), 1);
    own.splice(own.findLastIndex((one) => one < shard) + 1, 0, shard);
    this.#leads[from] = this.countLeaders(from) - Number(isLeader);
    this.#leads[to] = this.countLeaders(to) + Number(isLeader);
    return true;
  }

  #findShard(from: number, to: number, isLeader: boolean): number | undefined {
    return this.#shards[from]?.find((shard) => {
      const place = this.#placements[shard] ?? [];
      return (place[0] === from) === isLeader && !place.includes(to);
    });
  }
}
