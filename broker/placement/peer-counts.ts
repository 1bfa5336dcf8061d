/**
 * Counts the shards that each pair of brokers shares. Brokers that share a shard are Raft peers. A broker with few peers
 * sends fewer heartbeats and larger batches.
 */
import type { ReplicaId } from '../../core/ids.ts';
import type { Placement } from './replica-placement.ts';
import { getPairIndex, PAIRS_MAX } from './topology.ts';

export class PeerCounts {
  readonly #shared = new Uint16Array(PAIRS_MAX);

  /** Ignores the first shard, which starts on every broker. */
  constructor(placement: readonly Placement[]) {
    for (const place of placement.slice(1))
      for (const a of place)
        for (const b of place) this.#shared[getPairIndex(a, b)] = this.#get(a, b) + 1;
  }

  /** Returns how many pairs of peers the cluster gains if `to` replaces `from`. The result can be negative. */
  countAdded(place: Placement, from: ReplicaId | undefined, to: ReplicaId): number {
    let added = 0;
    for (const node of place) {
      if (node === from) continue;
      if (this.#get(node, to) === 0) added++;
      if (from !== undefined && this.#get(node, from) === 1) added--;
    }
    return added;
  }

  #get(a: ReplicaId, b: ReplicaId): number {
    return this.#shared[getPairIndex(a, b)] ?? 0;
  }
}
