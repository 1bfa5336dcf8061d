/**
 * Which nodes hold each shard. Every node computes the same out of the list of nodes, so nobody has to tell it. All
 * nodes hold about as many replicas, and lead about as many shards. A node whose number is higher than the others'
 * takes replicas over from them and moves no other.
 *
 * The first shard is on every node: its settings are those that all shards follow (configured-settings.ts).
 */
import type { ReplicaId } from '../../core/ids.ts';
import { invariant } from '../../core/invariant.ts';

/** The nodes that hold a shard. It is best led by the first. */
export type Places = readonly ReplicaId[];

interface PlacesWanted {
  readonly shards: number;
  readonly nodes: readonly ReplicaId[];
  /** Of each shard, where there are as many nodes. */
  readonly replicas: number;
}

/** The places of each shard, by its number. */
export function placeShards({ shards, nodes, replicas }: PlacesWanted): readonly Places[] {
  const sorted = nodes.toSorted((a, b) => a - b);
  const first = sorted.slice(0, replicas);
  invariant(first.length > 0, 'placement.has-nodes', { replicas });
  const places = Array.from({ length: shards }, (_, shard) =>
    first.map((_node, i) => first[(shard + i) % first.length] as ReplicaId),
  );
  for (let count = replicas + 1; count <= sorted.length; count++) {
    const others = sorted.slice(0, count - 1);
    const newest = sorted[count - 1] as ReplicaId;
    const held = new Holdings(places, others, newest);
    while (held.leads(newest) < Math.floor(shards / count)) if (!held.takeOver(0)) break;
    const replicasEach = Math.floor(((shards - 1) * replicas) / count);
    while (held.holds(newest) < replicasEach) if (!held.takeOver(1)) break;
  }
  const [everywhere] = places;
  for (const node of sorted) if (everywhere?.includes(node) === false) everywhere.push(node);
  return places;
}

/** Which of these nodes goes on with each shard when the others are lost. Undefined = none of them holds it. */
export function survivorsOf(
  places: readonly Places[],
  survivors: readonly ReplicaId[],
): readonly (ReplicaId | undefined)[] {
  return places.map((place) => place.find((node) => survivors.includes(node)));
}

/** Who holds and leads how much, while one more node gets its part. The first shard moves no more. */
class Holdings {
  readonly #places: ReplicaId[][];
  readonly #others: readonly ReplicaId[];
  readonly #newest: ReplicaId;

  constructor(places: ReplicaId[][], others: readonly ReplicaId[], newest: ReplicaId) {
    this.#places = places;
    this.#others = others;
    this.#newest = newest;
  }

  leads(node: ReplicaId): number {
    return this.#places.filter(([leader]) => leader === node).length;
  }

  holds(node: ReplicaId): number {
    return this.#places.filter((one, shard) => shard > 0 && one.includes(node)).length;
  }

  /** The newest node gets a replica of the one that has most: the leading one (0), or another (1). */
  takeOver(from: 0 | 1): boolean {
    // Weights are counted in one walk: a walk for each comparison takes seconds with hundreds of nodes.
    const weights = new Map<ReplicaId, number>();
    for (const [shard, one] of this.#places.entries())
      for (const [at, node] of one.entries()) {
        const forLeading = from === 0 && at === 0 ? this.#places.length : 0;
        weights.set(node, (weights.get(node) ?? 0) + forLeading + (shard > 0 ? 1 : 0));
      }
    const weight = (node: ReplicaId): number => weights.get(node) ?? 0;
    for (const node of this.#others.toSorted((a, b) => weight(b) - weight(a) || a - b)) {
      const found = this.#places.find((one, shard) => {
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
