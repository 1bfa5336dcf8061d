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
  for (let count = replicas + 1; count <= sorted.length; count++) {
    const others = sorted.slice(0, count - 1);
    const newest = sorted[count - 1] as ReplicaId;
    const held = new NodeLoads(places, others, newest);
    while (held.countLeaders(newest) < Math.floor(shards / count)) if (!held.moveReplica(0)) break;
    const replicasEach = Math.floor(((shards - 1) * replicas) / count);
    while (held.countReplicas(newest) < replicasEach) if (!held.moveReplica(1)) break;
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

/** Tracks how many shards each node hosts and leads while replicas are being moved to a new node. The first shard is never moved. */
class NodeLoads {
  readonly #placements: ReplicaId[][];
  readonly #others: readonly ReplicaId[];
  readonly #newest: ReplicaId;

  constructor(places: ReplicaId[][], others: readonly ReplicaId[], newest: ReplicaId) {
    this.#placements = places;
    this.#others = others;
    this.#newest = newest;
  }

  countLeaders(node: ReplicaId): number {
    return this.#placements.filter(([leader]) => leader === node).length;
  }

  countReplicas(node: ReplicaId): number {
    return this.#placements.filter((one, shard) => shard > 0 && one.includes(node)).length;
  }

  /**
   * Moves one replica from the most loaded node to the newest node. `from` selects a leader replica (0) or a non-leader
   * replica (1).
   */
  moveReplica(from: 0 | 1): boolean {
    // Compute the weights in a single pass. Recomputing them for each comparison would take seconds with hundreds of
    // nodes.
    const weights = new Map<ReplicaId, number>();
    for (const [shard, one] of this.#placements.entries())
      for (const [at, node] of one.entries()) {
        const forLeading = from === 0 && at === 0 ? this.#placements.length : 0;
        weights.set(node, (weights.get(node) ?? 0) + forLeading + (shard > 0 ? 1 : 0));
      }
    const weight = (node: ReplicaId): number => weights.get(node) ?? 0;
    for (const node of this.#others.toSorted((a, b) => weight(b) - weight(a) || a - b)) {
      const found = this.#placements.find((one, shard) => {
        const at = one.indexOf(node);
        return shard > 0 && !one.includes(this.#newest) && (from === 0 ? at === 0 : at > 0);
      });
      if (found === undefined) continue;
      found[found.indexOf(node)] = this.#newest;
      return true;
    }
    return false;
  }
}
