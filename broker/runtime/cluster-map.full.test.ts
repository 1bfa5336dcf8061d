// @gate
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { directConversationRaw, type ReplicaId } from '../../core/ids.ts';
import { RECORD } from '../../core/wire/record.ts';
import { testId } from '../conversation/test-kit.ts';
import { placeShards } from '../placement/replica-placement.ts';
import { TestCluster } from './testing/test-cluster.ts';
import { ALL_ROWS, ANA, buildMessage } from './testing/test-commands.ts';
import type { TestGateway } from './testing/test-gateway.ts';
import type { TestNode } from './testing/test-node.ts';

const LIMITS = { shards: 4 } as const;
const PEERS = Array.from({ length: 8 }, (_, i) => testId(100 + i));
const SETTLED_MS = 120_000;
const SEND_EVERY_MS = 25;
/** A gateway retries these rejections during a leadership transfer. */
const RETRIED = /^(NOT_LEADER|SHARD_UNAVAILABLE|COMMIT_UNKNOWN)$/;

/** Sends one message after another to the conversations in turn, over one Link per store. */
class Traffic {
  readonly #cluster: TestCluster;
  readonly #gateways = new Map<TestNode['store'], TestGateway>();
  /** The number of acknowledged messages in each conversation. */
  readonly counts = PEERS.map(() => 0);
  #next = 0;
  /** The longest virtual time between sending a message and its acknowledgement. */
  longestMs = 0;

  constructor(cluster: TestCluster) {
    this.#cluster = cluster;
  }

  async send(): Promise<void> {
    const cluster = this.#cluster;
    const turn = this.#next++ % PEERS.length;
    const peer = PEERS[turn] ?? ANA;
    const to = directConversationRaw(ANA, peer);
    const number = (this.counts[turn] ?? 0) + 1;
    const clock = cluster.node(1).time;
    const startedMs = clock.monotonicMs();
    for (;;) {
      const node = await findLeader(cluster, to);
      const gateway = this.#gateways.get(node.store) ?? node.connectGateway();
      this.#gateways.set(node.store, gateway);
      const request = gateway.command(buildMessage(number, { to, peer }));
      await cluster.until(() => gateway.findResponse(request) !== undefined);
      if (gateway.findResponse(request)?.kind === RECORD.commit) {
        assert.equal(gateway.expectCommit(request).sequence, number);
        break;
      }
      assert.match(gateway.expectRejection(request).reason, RETRIED);
    }
    this.counts[turn] = number;
    this.longestMs = Math.max(this.longestMs, clock.monotonicMs() - startedMs);
  }

  /** A store that restarts closes its Links. */
  assertUninterrupted(): void {
    for (const gateway of this.#gateways.values()) assert.equal(gateway.isClosed, false);
    assert.ok(this.longestMs < 1000, `a send took ${this.longestMs} virtual ms`);
  }
}

async function findLeader(cluster: TestCluster, key: Uint8Array): Promise<TestNode> {
  const shard = cluster.node(1).store.map.getShard(key);
  await cluster.until(() => cluster.getLeaders()[shard] !== undefined);
  return cluster.node(cluster.getLeaders()[shard] ?? 0);
}

/** Starts three of the nodes, waits for the first map and sends one message to each conversation. */
async function createCluster(nodes: number): Promise<{ cluster: TestCluster; traffic: Traffic }> {
  const cluster = new TestCluster(nodes, { limits: LIMITS, usesMap: true });
  for (let replica = 1; replica <= nodes; replica++) cluster.away.add(replica);
  for (const replica of [1, 2, 3]) await cluster.restartWithList(replica, 3);
  await cluster.until(() => [1, 2, 3].every((one) => cluster.node(one).store.clusterMap));
  const traffic = new Traffic(cluster);
  for (const _ of PEERS) await traffic.send();
  traffic.longestMs = 0;
  return { cluster, traffic };
}

/** Sends messages until exactly these nodes are members, then checks that each stores its shards and that no message is lost. */
async function assertSettles(
  cluster: TestCluster,
  traffic: Traffic,
  nodes: readonly number[],
): Promise<void> {
  const getMap = (one: number): typeof map => cluster.node(one).store.clusterMap;
  const isSettled = (one: number): boolean =>
    getMap(one)?.isRebalancing === false &&
    String(getMap(one)?.members.map(({ id }) => id)) === String(nodes);
  for (let passedMs = 0; !nodes.every(isSettled); passedMs += SEND_EVERY_MS) {
    assert.ok(passedMs < SETTLED_MS, 'the replicas are still moving');
    await traffic.send();
    await cluster.advance(SEND_EVERY_MS);
  }
  const map: TestNode['store']['clusterMap'] = cluster.node(nodes[0] ?? 0).store.clusterMap;
  for (const node of nodes) {
    const held = cluster.node(node).store.report().shards;
    assert.deepEqual(
      held.map(({ isAbsent }) => !isAbsent),
      map?.placement.map((place) => place.includes(node as ReplicaId)),
    );
    assert.equal(cluster.node(node).store.peerCounts.lacking, 0);
    assert.equal(cluster.node(node).fatal, undefined);
  }
  for (const [i, peer] of PEERS.entries()) {
    const conversation = directConversationRaw(ANA, peer);
    const { reads } = (await findLeader(cluster, conversation)).store;
    const rows = await cluster.settle(reads.readRows(conversation, ALL_ROWS));
    assert.equal(rows.length, traffic.counts[i]);
  }
}

describe('a cluster with a cluster map', () => {
  it('starts from the placement of its list, grows to six and removes a live and a dead node', async () => {
    const { cluster, traffic } = await createCluster(6);
    const listed = placeShards({ ...LIMITS, replicas: 3, nodes: [1, 2, 3] as ReplicaId[] });
    assert.deepEqual(cluster.node(1).store.clusterMap?.placement, listed);
    for (const id of [4, 5, 6]) {
      const change = { kind: 'add', id, address: `node-${id}:1`, role: 'broker' } as const;
      await cluster.settle(cluster.node(2).store.changeClusterMap(change));
      cluster.node(id).wipe();
      await cluster.restartWithList(id, id);
    }
    await assertSettles(cluster, traffic, [1, 2, 3, 4, 5, 6]);
    const sizes = cluster.node(6).store.clusterMap?.placement.map(({ length }) => length);
    assert.deepEqual(sizes, [5, 3, 3, 3]);
    assert.ok(cluster.transfers >= 3);
    traffic.assertUninterrupted();

    cluster.kill(2);
    for (const id of [2, 3])
      await cluster.settle(cluster.node(6).store.changeClusterMap({ kind: 'remove', id }));
    await assertSettles(cluster, traffic, [1, 4, 5, 6]);
    traffic.assertUninterrupted();
    await cluster.restartWithList(1, 3);
    await cluster.advance(6000);
    await assertSettles(cluster, traffic, [1, 4, 5, 6]);
  });

  it('applies an edited list after the last restart', async () => {
    const { cluster, traffic } = await createCluster(4);
    cluster.node(4).wipe();
    for (const replica of [4, 1, 2]) {
      await cluster.restartWithList(replica, 4);
      await cluster.advance(3000);
    }
    await cluster.advance(3000);
    assert.equal(cluster.node(1).store.clusterMap?.members.length, 3);
    await cluster.restartWithList(3, 4);
    await assertSettles(cluster, traffic, [1, 2, 3, 4]);
  });
});
