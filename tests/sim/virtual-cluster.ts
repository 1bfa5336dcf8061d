/**
 * The nodes in a simulation run and the network between them. Tracks which nodes can reach each other, which store
 * leads each shard, and whether all replicas have the same data. A single node is treated as a one-node cluster.
 */
import type { StoreReads } from '../../broker/runtime/contract.ts';
import type { Store } from '../../broker/runtime/store.ts';
import { LocalStoreReads } from '../../broker/runtime/store-reads.ts';
import { TRANSIENT_REASONS, ParleyError } from '../../core/errors.ts';
import type { ReplicaId } from '../../core/ids.ts';
import type { Link } from '../../core/link.ts';
import type { VirtualLink } from './virtual-link.ts';
import { VirtualNode, type NodeNetwork, type VirtualNodeOptions } from './virtual-node.ts';
import type { Scope } from './virtual-time.ts';

/** A connection between two nodes, in the direction in which the Link was opened. */
interface NodeLink {
  readonly from: VirtualNode;
  readonly to: VirtualNode;
  readonly link: VirtualLink;
}

/** A peer that is unreachable for this long is considered dead. */
export const KEEPALIVE_MS = 3000;

export class VirtualCluster implements NodeNetwork {
  /** All machines. */
  readonly nodes: readonly VirtualNode[];
  /** The desired set of replicas, according to the operator's latest configuration. */
  wanted: readonly ReplicaId[];
  readonly #here: Scope;
  #ways: NodeLink[] = [];
  /** Node pairs for which traffic from the first node to the second is blocked. */
  readonly #closed = new Map<string, number>();

  /** `spares` is the number of machines that may be added as nodes later. */
  constructor(options: VirtualNodeOptions, here: Scope, spares = 0) {
    this.#here = here;
    const { replicas } = options;
    this.wanted = replicas;
    const machines = Array.from({ length: replicas.length + spares }, (_, i) => i + 1);
    this.nodes = machines.map((replica) => new VirtualNode(options, replica as ReplicaId, this));
  }

  get first(): VirtualNode {
    return this.nodes[0] as VirtualNode;
  }

  get members(): readonly VirtualNode[] {
    return this.nodes.filter((node) => this.isMember(node));
  }

  isMember({ replica }: VirtualNode): boolean {
    return this.wanted.includes(replica);
  }

  /** True if every store is running and every shard has a leader. */
  get isUp(): boolean {
    const stores = this.members.map(({ store }) => store);
    return (
      stores.every((store) => store !== undefined) &&
      stores[0]?.units.every((_, shard) =>
        stores.some((store) => store?.units[shard]?.shard.isServing === true),
      ) === true
    );
  }

  /** True if every shard has a leader and its voters match the cluster's members. */
  get isSettled(): boolean {
    const wanted = String(this.wanted.toSorted((a, b) => a - b));
    const shards = this.members[0]?.store?.units ?? [];
    return shards.every((_, shard) =>
      this.members.some(({ store }) => {
        const unit = store?.units[shard];
        if (unit?.shard.isServing !== true) return false;
        const { voters, outgoing, learners } = unit.log.status.configuration;
        const isStable = outgoing.length === 0 && learners.length === 0;
        return isStable && String(voters.toSorted((a, b) => a - b)) === wanted;
      }),
    );
  }

  /** Returns the store that currently serves this conversation or user. */
  findLeader(key: Uint8Array): Store | undefined {
    for (const { store } of this.nodes)
      if (store?.units[store.map.getShard(key)]?.shard.isServing === true) return store;
    return undefined;
  }

  /** Reads from the key's leader. With several nodes, the leader may change during the read, in which case the read is retried. */
  async read<T>(key: Uint8Array, work: (reads: StoreReads) => Promise<T>): Promise<T> {
    for (;;) {
      const store =
        this.findLeader(key) ?? (this.nodes.length === 1 ? this.first.store : undefined);
      try {
        if (store !== undefined) return await work(store.reads);
      } catch (error) {
        const isPassing = error instanceof ParleyError && TRANSIENT_REASONS.has(error.reason);
        if (!isPassing || this.nodes.length === 1) throw error;
      }
      await new Promise<void>((done) => this.#here.after(50, done));
    }
  }

  /** The applied index of each shard on each replica. */
  get applied(): readonly (readonly number[])[] {
    return this.members.map(({ store }) => store?.units.map(({ shard }) => shard.applied) ?? []);
  }

  /** True if all replicas have applied the same entries and there are no pending state transfers. */
  get isLevel(): boolean {
    if (
      this.members.some(({ store }) => store?.units.some(({ shard }) => shard.isStopped) !== false)
    )
      return false;
    const [first, ...others] = this.applied.map(String);
    return others.every((one) => one === first);
  }

  // ---- network

  connectPeer(from: VirtualNode, to: ReplicaId): Link {
    const node = this.nodes[to - 1];
    if (node === undefined) throw new ParleyError('SHARD_UNAVAILABLE', 'there is no such replica');
    return this.connect(from.scope, from, node, 'peer');
  }

  /** Connects a process running on one node to the store on the same or another node. */
  connect(
    scope: Scope,
    from: VirtualNode,
    to: VirtualNode,
    as: 'gateway' | 'peer' = 'gateway',
  ): VirtualLink {
    if (this.#isClosed(from, to) || this.#isClosed(to, from))
      throw new ParleyError('SHARD_UNAVAILABLE', 'no answer');
    const link = to.connect(scope, as);
    if (from !== to) {
      this.#ways = this.#ways.filter((way) => !way.link.isOver);
      this.#ways.push({ from, to, link });
    }
    return link;
  }

  /** Temporarily blocks traffic from one node to the other. The reverse direction stays open. */
  block(from: VirtualNode, to: VirtualNode, ms: number): void {
    if (from === to) return;
    const untilMs = this.#here.globalMs + ms;
    this.#closed.set(`${from.replica} ${to.replica}`, untilMs);
    for (const way of this.#ways) {
      if (way.from === from && way.to === to) way.link.stall(ms);
      else if (way.from === to && way.to === from) way.link.stallInbound(ms);
      else continue;
      if (ms > KEEPALIVE_MS) this.#here.after(KEEPALIVE_MS, () => way.link.cut());
    }
  }

  /** Breaks all of a node's inbound and outbound Links. */
  cutLinks(node: VirtualNode): void {
    for (const link of this.getLinks(node)) link.cut();
  }

  getLinks(node: VirtualNode): readonly VirtualLink[] {
    return this.#ways.flatMap(({ from, to, link }) => (from === node || to === node ? [link] : []));
  }

  /** Reconnects stalled Links, because the data already queued on them would otherwise still arrive late. */
  heal(): void {
    for (const [pair, untilMs] of this.#closed) {
      if (untilMs <= this.#here.globalMs) continue;
      for (const { from, to, link } of this.#ways)
        if (pair === `${from.replica} ${to.replica}` || pair === `${to.replica} ${from.replica}`)
          link.cut();
    }
    this.#closed.clear();
  }

  #isClosed(from: VirtualNode, to: VirtualNode): boolean {
    return (this.#closed.get(`${from.replica} ${to.replica}`) ?? 0) > this.#here.globalMs;
  }
}

/** Reads from a specific replica, whether or not it is the leader, and returns what it would serve if it were. */
export function createReplicaReads(store: Store): StoreReads {
  const { map, residency, blockReads, budget, units } = store;
  if (residency === undefined || blockReads === undefined)
    throw new TypeError('it has not started');
  return new LocalStoreReads({
    state: store.options.storage.state,
    map,
    residency,
    reads: blockReads,
    budget,
    // Everything has been delivered by now, and these queries do not need the planner.
    waits: { wait: () => Promise.resolve() },
    planner: undefined as never,
    shards: units.map((unit) => ({
      shard: { isLeading: true, isStopped: unit.shard.isStopped } as typeof unit.shard,
      machine: unit.machine,
      accounts: unit.accounts,
      heads: unit.heads,
      overlays: unit.overlays,
      erasures: unit.erasures,
      held: unit.held,
      courier: unit.courier,
      get unflushedLog() {
        return unit.unflushedLog;
      },
      getUnflushedChanges: (after) => unit.getUnflushedChanges(after),
    })),
  });
}
