/**
 * Indexes a placement by broker while it changes. Brokers that share a shard are Raft peers. A broker with few peers sends
 * fewer heartbeats and larger batches. The first shard is ignored, because it has its own replica count.
 */
import type { ReplicaId } from '../../core/ids.ts';
import { listShardsByNode, type Placement } from './replica-placement.ts';

export class ReplicaIndex {
  readonly placement: Placement[];
  readonly #shards: Map<number, number[]>;
  /** For the brokers that were looked up, the number of shards that they share with each peer. */
  readonly #peers = new Map<ReplicaId, Map<ReplicaId, number>>();

  constructor(placement: readonly Placement[]) {
    this.placement = [...placement];
    this.#shards = listShardsByNode(placement);
  }

  /** Returns the broker's shards in ascending order. */
  listShards(node: ReplicaId): readonly number[] {
    return this.#shards.get(node) ?? [];
  }

  listPeers(node: ReplicaId): Iterable<ReplicaId> {
    return this.#getPeers(node).keys();
  }

  /** Returns how many pairs of peers the cluster gains if `to` replaces `from`. The result can be negative. */
  countAddedPeers(place: Placement, from: ReplicaId | undefined, to: ReplicaId): number {
    let added = 0;
    for (const node of place) {
      if (node === from) continue;
      const peers = this.#getPeers(node);
      if (!peers.has(to)) added++;
      if (from !== undefined && peers.get(from) === 1) added--;
    }
    return added;
  }

  /** Removes the replica on `from` and appends one on `to`. */
  move(shard: number, from: ReplicaId | undefined, to: ReplicaId | undefined): void {
    const all = [...(this.placement[shard] ?? []), ...(to === undefined ? [] : [to])];
    this.placement[shard] = all.filter((node) => node !== from);
    if (shard === 0) return;
    for (const node of all) this.#peers.delete(node);
    if (from !== undefined)
      this.#shards.set(
        from,
        this.listShards(from).filter((other) => other !== shard),
      );
    if (to !== undefined)
      this.#shards.set(
        to,
        [...this.listShards(to), shard].sort((a, b) => a - b),
      );
  }

  #getPeers(node: ReplicaId): ReadonlyMap<ReplicaId, number> {
    const known = this.#peers.get(node);
    if (known !== undefined) return known;
    const peers = new Map<ReplicaId, number>();
    for (const shard of this.listShards(node))
      for (const peer of this.placement[shard] ?? [])
        if (peer !== node) peers.set(peer, (peers.get(peer) ?? 0) + 1);
    this.#peers.set(node, peers);
    return peers;
  }
}
