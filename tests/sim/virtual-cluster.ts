/**
 * The nodes in a simulation run. Tracks where each shard belongs, which store leads it, and whether all replicas have
 * the same data. A single node is treated as a one-node cluster.
 */
import { isNewerMap, type ClusterMap } from '../../broker/placement/cluster-map.ts';
import { placeShards, type Placement } from '../../broker/placement/replica-placement.ts';
import { inherit } from '../../broker/placement/shard-map.ts';
import { isSplitPending } from '../../broker/runtime/split/split-progress.ts';
import type { Store } from '../../broker/runtime/store.ts';
import { StoreReads } from '../../broker/runtime/store-reads.ts';
import { TRANSIENT_REASONS, ParleyError } from '../../core/errors.ts';
import type { ReplicaId } from '../../core/ids.ts';
import { listNodeIds } from '../../core/testing/wide-node-ids.ts';
import { createCounters, type Counters } from './counters.ts';
import { VirtualNetwork } from './virtual-network.ts';
import { VirtualNode, type VirtualNodeOptions } from './virtual-node.ts';
import type { Scope } from './virtual-time.ts';

export class VirtualCluster {
  /** All machines. */
  readonly nodes: readonly VirtualNode[];
  /** The desired set of replicas, according to the operator's latest configuration. */
  wanted: readonly ReplicaId[];
  #shards: readonly number[];
  /** The records and dials on all Links. */
  readonly counters: Counters = createCounters();
  readonly network: VirtualNetwork;
  readonly #options: VirtualNodeOptions;
  readonly #here: Scope;

  /** `spares` is the number of machines that may be added as nodes later. */
  constructor(options: VirtualNodeOptions, here: Scope, spares = 0) {
    this.#options = options;
    this.#here = here;
    this.#shards = Array.from({ length: options.settings.limits.shards }, (_, shard) => shard);
    const { replicas } = options;
    this.wanted = replicas;
    const machines = listNodeIds(replicas.length + spares, options.settings.hasWideIds);
    this.nodes = machines.map((replica) => new VirtualNode(options, replica as ReplicaId, this));
    this.network = new VirtualNetwork(options, here, this.nodes, this.counters);
  }

  /** The shard numbers. */
  get shards(): readonly number[] {
    return this.#shards;
  }

  /** Called when a store learns of a split. */
  onShardCount(length: number): void {
    if (length > this.#shards.length) this.#shards = Array.from({ length }, (_, shard) => shard);
  }

  /** True until every member has finished its part of the latest split. */
  get isSplitting(): boolean {
    return this.members.some(({ newestStore }) => {
      const units = newestStore?.units ?? [];
      return (
        units.length < this.#shards.length || units.some((unit) => isSplitPending(unit, units))
      );
    });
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
      this.#shards.every((shard) =>
        stores.some((store) => store?.units[shard]?.shard.isServing === true),
      )
    );
  }

  /** The newest cluster map on any member. */
  get map(): ClusterMap | undefined {
    let newest: ClusterMap | undefined;
    for (const { map } of this.members) if (map && isNewerMap(map, newest)) newest = map;
    return newest;
  }

  get placement(): readonly Placement[] {
    const { limits } = this.#options.settings;
    return inherit(
      this.map?.placement ?? placeShards({ ...limits, nodes: this.wanted }),
      this.#shards.length,
    );
  }

  /** True if every member has a map that lists exactly the wanted nodes and has no moves left. */
  get #isMapSettled(): boolean {
    const { map } = this;
    return (
      map?.isRebalancing === false &&
      String(map.members.map(({ id }) => id)) === String(this.wanted) &&
      this.members.every((node) => node.map?.version === map.version)
    );
  }

  /** True if every shard has a leader and its voters are the nodes that it is placed on. */
  get isSettled(): boolean {
    if (this.#options.settings.usesMap && !this.#isMapSettled) return false;
    if (this.#shards.length > this.#options.settings.limits.shards && this.isSplitting)
      return false;
    return this.placement.every((placement, shard) => {
      const leader = this.getLeader(shard);
      const unit = leader?.store?.units[shard];
      if (leader === undefined || unit === undefined || !this.isMember(leader)) return false;
      const { voters, outgoing, learners } = unit.log.status.configuration;
      const isStable = outgoing.length === 0 && learners.length === 0;
      return (
        isStable && String(voters.toSorted(ascending)) === String(placement.toSorted(ascending))
      );
    });
  }

  /** If a deposed leader has not noticed yet, returns its successor. */
  getLeader(shard: number): VirtualNode | undefined {
    const getTerm = (node: VirtualNode): number =>
      node.newestStore?.units[shard]?.log.status.term ?? 0;
    const leaders = this.nodes.filter(
      (node) => node.isAlive && node.newestStore?.units[shard]?.shard.isServing === true,
    );
    return leaders.sort((a, b) => getTerm(b) - getTerm(a))[0];
  }

  /** Returns the shard's voters according to its leader, or an empty list if it has no leader. */
  getVoters(shard: number): readonly VirtualNode[] {
    const voters = this.getLeader(shard)?.store?.units[shard]?.log.status.configuration.voters;
    return this.nodes.filter(({ replica }) => voters?.includes(replica) === true);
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

  /** For each shard, the applied index of each voter. */
  get applied(): readonly (readonly number[])[] {
    return this.shards.map((shard) =>
      this.getVoters(shard).map(({ store }) => store?.units[shard]?.shard.applied ?? -1),
    );
  }

  /** True if the voters of each shard have applied the same entries and none of them is waiting for a state transfer. */
  get isLevel(): boolean {
    return this.shards.every((shard) => {
      const replicas = this.getVoters(shard).map(({ store }) => store?.units[shard]?.shard);
      const applied = replicas[0]?.applied;
      return (
        applied !== undefined &&
        replicas.every((replica) => replica?.isStopped === false && replica.applied === applied)
      );
    });
  }
}

function ascending(a: number, b: number): number {
  return a - b;
}

/** Reads from a specific replica, whether or not it is the leader, and returns what it would serve if it were. */
export function createReplicaReads(store: Store): StoreReads {
  const { map, residency, blockReads, budget, units } = store;
  if (residency === undefined || blockReads === undefined)
    throw new TypeError('it has not started');
  return new StoreReads({
    state: store.options.storage.state,
    map,
    residency,
    reads: blockReads,
    budget,
    // Everything has been delivered by now, and these queries do not need the planner.
    waits: { wait: () => Promise.resolve(), waitForAvailable: () => Promise.resolve([]) },
    planner: undefined as never,
    shards: units.map((unit) => ({
      shard: { isLeading: true, isStopped: unit.shard.isStopped } as typeof unit.shard,
      machine: unit.machine,
      accounts: unit.accounts,
      heads: unit.heads,
      overlays: unit.overlays,
      evictedThreads: unit.evictedThreads,
      erasures: unit.erasures,
      held: unit.held,
      access: unit.access,
      courier: unit.courier,
      channels: unit.channels,
      groups: unit.groups,
      quarantine: unit.quarantine,
      get isTrimmed() {
        return unit.isTrimmed;
      },
      get unflushedLog() {
        return unit.unflushedLog;
      },
      getUnflushedChanges: (after) => unit.getUnflushedChanges(after),
    })),
  });
}
