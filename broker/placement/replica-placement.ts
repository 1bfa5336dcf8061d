/**
 * Computes the placement of a cluster that has no cluster map yet, and of its first map. Every node computes the same
 * placement from the node list, so the result must not change between versions. Replicas and leadership are spread
 * roughly evenly across nodes. The first shard starts on every node, because without a map the other shards copy their
 * settings from the local replica of that shard (settings-reconciler.ts).
 */
import type { ReplicaId } from '../../core/ids.ts';
import { invariant } from '../../core/invariant.ts';

/** The nodes that host a shard's replicas. The first node is the preferred leader. */
export type Placement = readonly ReplicaId[];

interface PlacementOptions {
  readonly shards: number;
  readonly nodes: readonly ReplicaId[];
  /** The number of replicas per shard, if there are enough nodes. */
  readonly replicas: number;
}

/** Returns the placement of each shard, indexed by shard number. */
export function placeShards({ shards, nodes, replicas }: PlacementOptions): readonly Placement[] {
  const sorted = nodes.toSorted((a, b) => a - b);
  const first = sorted.slice(0, replicas);
  invariant(first.length > 0, 'placement.has-nodes', { replicas });
  const places = Array.from({ length: shards }, (_, shard) =>
    first.map((_node, i) => first[(shard + i) % first.length] as ReplicaId),
  );
  const held = new NodeLoads(places);
  for (let count = replicas + 1; count <= sorted.length; count++) {
    const others = sorted.slice(0, count - 1);
    const newest = sorted[count - 1] as ReplicaId;
    while (held.countLeaders(newest) < Math.floor(shards / count))
      if (!held.moveReplica(others, newest, true)) break;
    const replicasEach = Math.floor(((shards - 1) * replicas) / count);
    while (held.countReplicas(newest) < replicasEach)
      if (!held.moveReplica(others, newest, false)) break;
  }
  const [everywhere] = places;
  for (const node of sorted) if (everywhere?.includes(node) === false) everywhere.push(node);
  return places;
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
export function listShardsByNode(places: readonly Placement[]): Map<ReplicaId, number[]> {
  const shards = new Map<ReplicaId, number[]>();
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
  readonly #placements: ReplicaId[][];
  readonly #shards: Map<ReplicaId, number[]>;
  /** Indexed by node. */
  readonly #leads: number[] = [];

  constructor(places: ReplicaId[][]) {
    this.#placements = places;
    this.#shards = listShardsByNode(places);
    for (const [leader = 0] of places) this.#leads[leader] = this.countLeaders(leader) + 1;
  }

  countLeaders(node: number): number {
    return this.#leads[node] ?? 0;
  }

  countReplicas(node: ReplicaId): number {
    return this.#shards.get(node)?.length ?? 0;
  }

  /** Moves a leader or follower replica from the most loaded node that has one. `others` is in ascending order. */
  moveReplica(others: readonly ReplicaId[], to: ReplicaId, isLeader: boolean): boolean {
    let best: { readonly from: ReplicaId; readonly shard: number } | undefined;
    let weightMax = -1;
    for (const from of others) {
      const forLeading = isLeader ? this.countLeaders(from) * this.#placements.length : 0;
      const weight = forLeading + this.countReplicas(from);
      if (weight <= weightMax) continue;
      const shard = this.#shards.get(from)?.find((one) => {
        const place = this.#placements[one] ?? [];
        return (place[0] === from) === isLeader && !place.includes(to);
      });
      if (shard !== undefined) [best, weightMax] = [{ from, shard }, weight];
    }
    if (best === undefined) return false;
    const { from, shard } = best;
    const place = this.#placements[shard] ?? [];
    place[place.indexOf(from)] = to;
    const [left, own] = [this.#shards.get(from) ?? [], this.#shards.get(to) ?? []];
    left.splice(left.indexOf(shard), 1);
    own.splice(own.findLastIndex((one) => one < shard) + 1, 0, shard);
    this.#shards.set(to, own);
    this.#leads[from] = this.countLeaders(from) - Number(isLeader);
    this.#leads[to] = this.countLeaders(to) + Number(isLeader);
    return true;
  }
}
