// @covers broker/placement
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { directConversationRaw, type ReplicaId } from '../../core/ids.ts';
import { RECORD } from '../../core/wire/record.ts';
import { testId } from '../conversation/test-kit.ts';
import { placeShards, findSurvivors } from '../placement/replica-placement.ts';
import { scanEntries } from './peers/shard-content.ts';
import { ALL_ROWS, ANA, buildMessage } from './testing/test-commands.ts';
import { TestCluster } from './testing/test-cluster.ts';
import type { TestNode } from './testing/test-node.ts';

const LIMITS = { shards: 8 } as const;
/** Ana sends messages to each of these users. */
const PEERS = Array.from({ length: 16 }, (_, i) => testId(100 + i));
const SETTLED_MS = 120_000;
const EPOCH = 1_800_000_000;
const PASSING: ReadonlySet<string> = new Set([
  'SHARD_UNAVAILABLE',
  'NOT_LEADER',
  'COMMIT_UNKNOWN',
  'DRAINING',
]);

/** Sends one message to every conversation and checks that it gets this sequence number. */
async function sendToAll(cluster: TestCluster, number: number): Promise<void> {
  for (const peer of PEERS) assert.equal(await sendMessage(cluster, peer, number), number);
}

/** Retries during leader changes, like a gateway would. */
async function sendMessage(
  cluster: TestCluster,
  peer: Uint8Array,
  number: number,
): Promise<number> {
  const to = directConversationRaw(ANA, peer);
  for (;;) {
    await cluster.until(() => cluster.getLeaders().every((leader) => leader !== undefined));
    const gateway = cluster.getLeader(to).connectGateway();
    const request = gateway.command(buildMessage(number, { to, peer }));
    await cluster.until(() => gateway.findResponse(request) !== undefined || gateway.isClosed);
    const answer = gateway.findResponse(request);
    if (answer?.kind === RECORD.commit) return gateway.expectCommit(request).sequence;
    if (answer !== undefined) assert.ok(PASSING.has(gateway.expectRejection(request).reason));
  }
}

/** Checks that every user can read all messages and that Ana's list is complete. */
async function assertAllRead(cluster: TestCluster, messages: number): Promise<void> {
  for (const peer of PEERS) {
    const conversation = directConversationRaw(ANA, peer);
    const node = cluster.getLeader(conversation);
    const rows = await cluster.settle(node.store.reads.readRows(conversation, ALL_ROWS));
    assert.equal(rows.length, messages);
  }
  const { reads } = cluster.getLeader(ANA).store;
  await cluster.settle(reads.waitForDelivery(ANA));
  const directory = await cluster.settle(reads.loadDirectory(ANA));
  assert.equal((directory?.open().length ?? 0) / 16, PEERS.length);
}

interface StoredShard {
  readonly isAbsent: boolean;
  readonly entries: number;
}

/** Returns what is stored on a node's disk for each shard. */
async function readStoredShards(node: TestNode): Promise<readonly StoredShard[]> {
  const { store } = node;
  const { state } = store.options.storage;
  const count = async (shard: number): Promise<number> => {
    let entries = 0;
    for await (const some of scanEntries(state, { shard, ...LIMITS })) entries += some.length;
    return entries;
  };
  const { shards } = store.report();
  return node.until(
    Promise.all(
      shards.map(async ({ shard, isAbsent }) => ({ isAbsent, entries: await count(shard) })),
    ),
  );
}

function areAbsentShardsEmpty(stored: readonly StoredShard[]): boolean {
  const absent = stored.filter(({ isAbsent }) => isAbsent);
  return absent.length > 0 && stored.every(({ isAbsent, entries }) => isAbsent === (entries === 0));
}

/** Returns true if every shard's replicas are on the expected nodes, and only those nodes hold its data. */
function isPlaced(cluster: TestCluster, count: number): boolean {
  const nodes = Array.from({ length: count }, (_, i) => (i + 1) as ReplicaId);
  const leaders = cluster.getLeaders();
  return placeShards({ ...LIMITS, replicas: 3, nodes }).every((place, shard) => {
    const wanted = String(place.toSorted((a, b) => a - b));
    const leading = leaders[shard];
    if (leading === undefined) return false;
    // Until the last change is committed, the followers may still need the votes of the previous voters.
    const configuration = cluster.node(leading).store.units[shard]?.log.appliedConfiguration;
    const holding = nodes.filter((node) => {
      const { shards, lacking } = cluster.node(node).store.report();
      return lacking === 0 && shards[shard]?.isAbsent === false;
    });
    return (
      String(configuration?.voters) === wanted &&
      configuration?.outgoing.length === 0 &&
      String(holding) === wanted
    );
  });
}

/** Restarts the replica with a node list of the given length. */
async function restart(cluster: TestCluster, replica: number, replicas: number): Promise<void> {
  await setNodeList(cluster, replica, replicas);
  await cluster.revive(replica);
}

async function setNodeList(cluster: TestCluster, replica: number, replicas: number): Promise<void> {
  const { options } = cluster.node(replica);
  assert.ok(options.cluster !== undefined);
  options.cluster.replicas = replicas;
  await cluster.node(replica).restartStore();
}

/** Creates a cluster that has grown from three nodes to four, except that the third node still has the old list. */
async function createStaleListCluster(): Promise<TestCluster> {
  const cluster = new TestCluster(4, { limits: LIMITS });
  cluster.away.add(4);
  for (const replica of [1, 2, 3]) await setNodeList(cluster, replica, 3);
  await Promise.all([1, 2, 3].map((replica) => cluster.revive(replica)));
  await sendToAll(cluster, 1);
  for (const replica of [4, 1, 2]) {
    await setNodeList(cluster, replica, 4);
    if (replica === 4) cluster.node(replica).wipe();
    await cluster.revive(replica);
    await cluster.advance(30_000);
  }
  return cluster;
}

/** Counts the shards led by these stores that include the fourth node as a member. */
function countShardsWithFourth(cluster: TestCluster, ...leaders: readonly number[]): number {
  return leaders
    .flatMap((replica) => cluster.node(replica).store.units)
    .filter(({ shard, log }) => shard.isLeading && log.hasMember(4 as ReplicaId)).length;
}

describe('five stores', () => {
  // These tests simulate minutes of virtual time, which takes seconds to run.

  it('hold three replicas of each shard and tolerate the loss of any one store', async () => {
    const cluster = await TestCluster.create(5, { limits: LIMITS });
    await sendToAll(cluster, 1);
    assert.ok(isPlaced(cluster, 5));
    let number = 1;
    for (const killed of [1, 3, 5]) {
      cluster.kill(killed);
      await sendToAll(cluster, ++number);
      await cluster.revive(killed);
      await cluster.advance(1000);
    }
    await assertAllRead(cluster, number);
    assert.ok(isPlaced(cluster, 5));
    assert.ok(cluster.nodes.every(({ fatal }) => fatal === undefined));
  });

  it('grow from three one at a time, each new store taking over its share while users send messages', async () => {
    const cluster = new TestCluster(5, { limits: LIMITS });
    cluster.away.add(4).add(5);
    for (const replica of [1, 2, 3]) await setNodeList(cluster, replica, 3);
    await Promise.all([1, 2, 3].map((replica) => cluster.revive(replica)));
    await sendToAll(cluster, 1);

    let number = 1;
    for (const count of [4, 5]) {
      for (let replica = 1; replica < count; replica++) {
        await setNodeList(cluster, replica, count);
        await cluster.revive(replica);
        await cluster.advance(1000);
      }
      await setNodeList(cluster, count, count);
      cluster.node(count).wipe();
      await cluster.revive(count);
      await sendToAll(cluster, ++number);
      await cluster.until(() => isPlaced(cluster, count), SETTLED_MS);
      await sendToAll(cluster, ++number);
    }
    await assertAllRead(cluster, number);
    for (const replica of [1, 2, 3]) {
      assert.ok(areAbsentShardsEmpty(await readStoredShards(cluster.node(replica))));
      cluster.kill(replica);
      await cluster.revive(replica);
      await cluster.advance(1000);
    }
    await cluster.until(() => isPlaced(cluster, 5));
    await assertAllRead(cluster, number);
  });

  it('do not change membership until every store has the new list', async () => {
    const cluster = await createStaleListCluster();
    for (const replica of [1, 2, 3])
      assert.ok(
        cluster.node(replica).store.units.every(({ log }) => !log.hasMember(4 as ReplicaId)),
      );
    await restart(cluster, 3, 4);
    await cluster.until(() => isPlaced(cluster, 4), SETTLED_MS);
    await sendToAll(cluster, 2);
  });

  it('wait five minutes for a store that went down with the old list', async () => {
    const cluster = await createStaleListCluster();
    cluster.kill(3);
    await cluster.advance(290_000);
    assert.equal(countShardsWithFourth(cluster, 1, 2), 0);
    await cluster.until(() => countShardsWithFourth(cluster, 1, 2) > 0, SETTLED_MS);
    await sendToAll(cluster, 2);
  });

  it('remove a voter that is unlisted and unresponsive, even while the lists still differ', async () => {
    const cluster = await TestCluster.create(4, { limits: LIMITS });
    await sendToAll(cluster, 1);
    await restart(cluster, 1, 3);
    await cluster.advance(30_000);
    assert.ok(countShardsWithFourth(cluster, 1) > 0, 'while it answers it stays');
    cluster.kill(4);
    await cluster.until(() => countShardsWithFourth(cluster, 1) === 0, SETTLED_MS);
    assert.ok(cluster.getLeaders().includes(1));
    await sendToAll(cluster, 2);
  });

  it('recover from losing two stores, with each of the other three contributing some shards', async () => {
    const cluster = await TestCluster.create(5, { limits: LIMITS });
    await sendToAll(cluster, 1);
    await cluster.advance(3000);
    for (let replica = 1; replica <= 5; replica++) cluster.kill(replica);
    const nodes = [1, 2, 3, 4, 5] as ReplicaId[];
    const left = nodes.slice(0, 3);
    const places = placeShards({ ...LIMITS, replicas: 3, nodes });
    const beginners = findSurvivors(places, left).filter((node) => node !== undefined);
    assert.equal(beginners.length, LIMITS.shards);
    const [first] = left as [ReplicaId];
    await assert.rejects(cluster.node(first).beginEpoch(EPOCH, true), /does not hold shards? /);
    for (const replica of left) {
      const node = cluster.node(replica);
      await node.beginEpoch(EPOCH, true, beginners);
      assert.ok(node.options.cluster !== undefined);
      node.options.cluster.replicas = 3;
      node.crash();
    }
    await Promise.all(left.map((replica) => cluster.revive(replica)));
    await sendToAll(cluster, 2);
    await cluster.until(() => isPlaced(cluster, 3), SETTLED_MS);
    cluster.kill(first);
    await sendToAll(cluster, 3);
    await assertAllRead(cluster, 3);
  });
});
