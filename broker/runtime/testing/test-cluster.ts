/**
 * A cluster of stores that replicate each other's shards. Each store is a TestNode with its own clock, and all clocks
 * advance together. The Links between them deliver messages in order and can be disconnected.
 */
import assert from 'node:assert/strict';
import { ParleyError } from '../../../core/errors.ts';
import type { ReplicaId } from '../../../core/ids.ts';
import type { Link, LinkEvents } from '../../../core/wire/link.ts';
import type { Slab } from '../../../core/wire/record.ts';
import { MemoryLink } from '../../../core/testing/memory-link.ts';
import type { VirtualTime } from '../../../core/testing/virtual-time.ts';
import type { PeerLane } from '../peers/peer-links.ts';
import { TestNode, type TestNodeOptions } from './test-node.ts';

const STEP_MS = 5;

export class TestCluster {
  readonly nodes: readonly TestNode[];
  /** Replicas that are partitioned from all others in both directions. */
  readonly away: Set<number> = new Set();
  /** The clocks of other machines, which advance together with the nodes' clocks. */
  readonly times: VirtualTime[] = [];
  readonly #inFlight: (() => void)[] = [];
  /** Network paths on which all traffic is dropped or delayed. A path is one direction of one lane. */
  readonly #lost = new Set<string>();
  readonly #held = new Map<string, (() => void)[]>();
  #links: { readonly from: number; readonly to: number; readonly link: BreakableLink }[] = [];

  constructor(replicas: number, options: Omit<TestNodeOptions, 'cluster'> = {}) {
    this.nodes = Array.from(
      { length: replicas },
      (_, i) =>
        new TestNode({
          ...options,
          seed: (options.seed ?? 1) * 100 + i,
          cluster: {
            replica: i + 1,
            replicas,
            connect: (to, lane) => this.#connect(i + 1, to, lane),
          },
        }),
    );
  }

  /** Starts a cluster and waits until every shard has a leader. */
  static async create(replicas: number, options?: TestNodeOptions): Promise<TestCluster> {
    const cluster = new TestCluster(replicas, options);
    await Promise.all(cluster.nodes.map((node) => node.until(node.store.recover())));
    await cluster.until(() => cluster.getLeaders().every((leader) => leader !== undefined));
    return cluster;
  }

  /** Returns the replica that serves each shard. A partitioned replica may still believe that it is the leader. */
  getLeaders(): (number | undefined)[] {
    const [{ store }] = this.nodes as readonly [TestNode];
    return Array.from({ length: store.map.shards }, (_, shard) => {
      const getTerm = (replica: number): number => {
        const unit = this.node(replica).store.units[shard];
        return unit?.shard.isServing === true ? unit.log.leaderTerm : 0;
      };
      const [newest] = this.nodes
        .map((_node, i) => i + 1)
        .filter((replica) => !this.away.has(replica) && getTerm(replica) > 0)
        .sort((a, b) => getTerm(b) - getTerm(a));
      return newest;
    });
  }

  /** Returns the node that serves the shard of a conversation or an account. */
  getLeader(key: Uint8Array): TestNode {
    const leader = this.getLeaders()[this.node(1).store.map.getShard(key)];
    assert.ok(leader !== undefined);
    return this.node(leader);
  }

  /** The number of shards that the running stores have replaced with state from a peer or a snapshot. */
  get transfers(): number {
    return this.nodes.reduce((sum, { store }) => sum + store.peerCounts.replaced, 0);
  }

  node(replica: number): TestNode {
    const node = this.nodes[replica - 1];
    if (node === undefined) throw new RangeError(`replica ${replica}`);
    return node;
  }

  /** Simulates a SIGKILL combined with a power failure. Unsynced data may be lost. */
  kill(replica: number): void {
    this.away.add(replica);
    this.node(replica).crash();
    this.#cut(replica);
  }

  #cut(replica: number): void {
    const broken = this.#links.filter(({ to }) => to === replica);
    this.#links = this.#links.filter(({ from, to }) => to !== replica && from !== replica);
    for (const { from, link } of broken) if (!this.away.has(from)) link.break();
  }

  /** Closes the Links that `from` has opened to `to`, as a network error does. */
  breakLinks(from: number, to: number): void {
    const broken = this.#links.filter((one) => one.from === from && one.to === to);
    this.#links = this.#links.filter((one) => !broken.includes(one));
    for (const { link } of broken) link.break();
  }

  /** Drops messages from `from` to `to` until the returned function is called. */
  dropMessages(from: number, to: number, lane: PeerLane = 'raft'): () => void {
    const way = getLinkKey(from, to, lane);
    this.#lost.add(way);
    return () => void this.#lost.delete(way);
  }

  /** Holds messages from `from` to `to` and delivers them in order when the returned function is called. */
  delayMessages(from: number, to: number, lane: PeerLane = 'raft'): () => void {
    const way = getLinkKey(from, to, lane);
    const held: (() => void)[] = [];
    this.#held.set(way, held);
    return () => {
      this.#held.delete(way);
      this.#inFlight.unshift(...held);
    };
  }

  /** Partitions the replica from the others in both directions. */
  isolate(replica: number): () => void {
    const others = this.nodes.map((_, i) => i + 1).filter((other) => other !== replica);
    const ends = others.flatMap((other) => [
      this.dropMessages(replica, other),
      this.dropMessages(other, replica),
    ]);
    return () => {
      for (const end of ends) end();
    };
  }

  async revive(replica: number): Promise<void> {
    this.away.delete(replica);
    const node = this.node(replica);
    await node.until(node.store.recover());
  }

  /** Advances time equally on all nodes. */
  async advance(ms: number): Promise<void> {
    for (let passed = 0; passed < ms; passed += STEP_MS) {
      for (const node of this.nodes) await node.time.advance(STEP_MS);
      for (const time of this.times) await time.advance(STEP_MS);
      this.#deliver();
    }
  }

  /** Advances time until the condition holds. Returns the elapsed time. */
  async until(isSo: () => boolean, msMax = 10_000): Promise<number> {
    for (let passed = 0; passed <= msMax; passed += STEP_MS) {
      if (isSo()) return passed;
      await this.advance(STEP_MS);
    }
    throw new Error(`not so after ${msMax} ms`);
  }

  /** Advances time until the promise settles. */
  async settle<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const settled = (): void => {
      isSettled = true;
    };
    promise.then(settled, settled);
    await this.until(() => isSettled);
    return promise;
  }

  /** Stops the store and all of its Links, then starts a new store in the same process. */
  async restartStore(replica: number): Promise<void> {
    await this.node(replica).restartStore();
    await this.revive(replica);
  }

  /** Restarts the store with a node list that has the nodes from 1 to `listed`. */
  async restartWithList(replica: number, listed: number): Promise<void> {
    const { cluster } = this.node(replica).options;
    assert.ok(cluster !== undefined);
    cluster.replicas = listed;
    await this.restartStore(replica);
  }

  #connect(from: number, to: ReplicaId, lane: PeerLane): Link {
    if (this.away.has(to)) throw new ParleyError('SHARD_UNAVAILABLE', 'not there');
    const [ours, theirs] = MemoryLink.createPair({
      soon: (deliver) =>
        this.#inFlight.push(() =>
          this.#carry(getLinkKey(from, to, lane), () => {
            if (!this.away.has(from) && !this.away.has(to)) deliver();
          }),
        ),
    });
    this.node(to).store.acceptPeer(theirs);
    const link = new BreakableLink(ours);
    this.#links.push({ from, to, link });
    return link;
  }

  #carry(way: string, deliver: () => void): void {
    const held = this.#held.get(way);
    if (held !== undefined) held.push(deliver);
    else if (!this.#lost.has(way)) deliver();
  }

  #deliver(): void {
    for (const deliver of this.#inFlight.splice(0)) deliver();
  }
}

function getLinkKey(from: number, to: number, lane: PeerLane): string {
  return `${from} ${to} ${lane}`;
}

/** A Link whose peer can disappear without notice. */
class BreakableLink implements Link {
  readonly #link: MemoryLink;
  #closed: LinkEvents['closed'] | undefined;

  constructor(link: MemoryLink) {
    this.#link = link;
  }

  get isWritable(): boolean {
    return this.#link.isWritable;
  }
  get bytesUnderWay(): number {
    return this.#link.bytesUnderWay;
  }
  listen(events: LinkEvents): void {
    this.#closed = events.closed;
    this.#link.listen(events);
  }
  send(slab: Slab): void {
    this.#link.send(slab);
  }
  recycle(slab: Slab): void {
    this.#link.recycle(slab);
  }
  close(): void {
    this.#link.close();
  }
  break(): void {
    this.#closed?.(new ParleyError('SHARD_UNAVAILABLE', 'the other side ended'));
  }
}
