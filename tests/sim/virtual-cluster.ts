/**
 * The nodes in a simulation run and the network between them. Tracks which nodes can reach each other, which store
 * leads each shard, and whether all replicas have the same data. A single node is treated as a one-node cluster.
 */
import { placeShards } from '../../broker/placement/replica-placement.ts';
import type { StoreReads } from '../../broker/runtime/contract.ts';
import type { Store } from '../../broker/runtime/store.ts';
import { LocalStoreReads } from '../../broker/runtime/store-reads.ts';
import { TRANSIENT_REASONS, ParleyError } from '../../core/errors.ts';
import type { ReplicaId } from '../../core/ids.ts';
import type { Link } from '../../core/link.ts';
import { createCounters, type Counters } from './counters.ts';
import { VirtualLink } from './virtual-link.ts';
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
/** TCP repeats an unanswered SYN after this long. The second repetition comes too late for the keepalive. */
const SYN_RETRY_MS = 1000;
/** The TCP and TLS handshakes take two round trips. */
const HANDSHAKE_TRIPS = 4;

export class VirtualCluster implements NodeNetwork {
  /** All machines. */
  readonly nodes: readonly VirtualNode[];
  /** The desired set of replicas, according to the operator's latest configuration. */
  wanted: readonly ReplicaId[];
  /** The shard numbers. */
  readonly shards: readonly number[];
  /** The records and dials on all Links. */
  readonly counters: Counters = createCounters();
  readonly #options: VirtualNodeOptions;
  readonly #here: Scope;
  #ways: NodeLink[] = [];
  /** Node pairs for which traffic from the first node to the second is blocked. */
  readonly #closed = new Map<string, number>();

  /** `spares` is the number of machines that may be added as nodes later. */
  constructor(options: VirtualNodeOptions, here: Scope, spares = 0) {
    this.#options = options;
    this.#here = here;
    this.shards = Array.from({ length: options.settings.limits.shards }, (_, shard) => shard);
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

  /** True if every shard has a leader and its voters are the nodes that it is placed on. */
  get isSettled(): boolean {
    const placements = placeShards({ ...this.#options.settings.limits, nodes: this.wanted });
    return placements.every((placement, shard) => {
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
    const getTerm = ({ store }: VirtualNode): number => store?.units[shard]?.log.status.term ?? 0;
    const leaders = this.nodes.filter(({ store }) => store?.units[shard]?.shard.isServing === true);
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

  // ---- network

  connectPeer(from: VirtualNode, to: ReplicaId): Link {
    const node = this.nodes[to - 1];
    if (node === undefined) throw new ParleyError('SHARD_UNAVAILABLE', 'there is no such replica');
    return this.connect(from.scope, from, node, 'peer');
  }

  /**
   * Dials the store on the same or another node. Like the real dial, this always returns a Link. The Link closes after
   * a round trip if no store is running, or after the keepalive time if the machine does not respond.
   */
  connect(
    scope: Scope,
    from: VirtualNode,
    to: VirtualNode,
    as: 'gateway' | 'peer' = 'gateway',
  ): VirtualLink {
    const { counters } = this;
    const { settings } = this.#options;
    const latencyMs = this.#getLatencyMs(from, to);
    const link = new VirtualLink(scope, {
      random: to.forkLinkRandom(scope),
      windowBytes: settings.linkWindowBytes,
      latencyMs,
      delayMaxMs: settings.linkDelayMaxMs,
      isRemote: as === 'peer',
      onRecord: as === 'peer' ? () => counters.peerRecords++ : () => counters.gatewayRecords++,
    });
    counters.dials++;
    const fail = (): void => {
      if (link.isOver) return;
      counters.failedDials++;
      link.close(new ParleyError('SHARD_UNAVAILABLE', 'the link to another node was lost'));
    };
    if (from === to) {
      if (!to.accept(link, as)) fail();
      return link;
    }
    this.#ways = this.#ways.filter((way) => !way.link.isOver);
    this.#ways.push({ from, to, link });
    const timeout = scope.after(KEEPALIVE_MS, fail);
    /** Returns false if the machine does not respond. */
    const attempt = (): boolean => {
      if (to.isSilent || this.isBlocked(from, to)) return false;
      timeout.cancel();
      if (!link.isOver && !to.accept(link, as)) fail();
      return true;
    };
    scope.after(latencyMs * (to.isAlive ? HANDSHAKE_TRIPS : 2), () => {
      if (!attempt()) scope.after(SYN_RETRY_MS, attempt);
    });
    return link;
  }

  #getLatencyMs(from: VirtualNode, to: VirtualNode): number {
    if (from === to) return 0;
    const { random, settings } = this.#options;
    const pair = String([from.replica, to.replica].sort(ascending));
    return settings.latencyMaxMs * (0.25 + 0.75 * random.fork(`latency ${pair}`).unit());
  }

  /** True if traffic between the nodes is blocked in either direction. */
  isBlocked(a: VirtualNode, b: VirtualNode): boolean {
    return this.#isClosed(a, b) || this.#isClosed(b, a);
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

function ascending(a: number, b: number): number {
  return a - b;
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
    waits: { wait: () => Promise.resolve(), waitForAvailable: () => Promise.resolve([]) },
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
