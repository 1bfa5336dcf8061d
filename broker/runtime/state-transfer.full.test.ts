// @gate
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { directConversationRaw, type ReplicaId } from '../../core/ids.ts';
import { journalRange, shardKey, stagedRange } from '../../storage-engine/keys.ts';
import { testId } from '../conversation/test-kit.ts';
import { SHARD_PART, encodeReplaced } from './flush/shard-meta.ts';
import type { ShardUnit } from './shard/shard-unit.ts';
import { getDirectLeader, sendMessages } from './testing/cluster-messages.ts';
import { TestCluster } from './testing/test-cluster.ts';
import { ALL_ROWS, ANA, DIRECT, buildMessage } from './testing/test-commands.ts';

const LONG = { text: 'x'.repeat(60_000) };
/** This many long messages fill more than one log segment, and more than one part of a transfer. */
const MANY = 30;
const EARLY = 5;
const SENT = EARLY + MANY;

interface LaggingCluster {
  readonly cluster: TestCluster;
  readonly leader: number;
  /** This store is down, and has missed more messages than the log retains. */
  readonly late: number;
  readonly third: number;
}

async function createLaggingCluster(shards = 1, missed = MANY): Promise<LaggingCluster> {
  const limits = { shards, keptLogBytes: 100_000, flushIntervalMs: 200 };
  const cluster = await TestCluster.create(3, { limits, walBytesMax: 0 });
  await sendMessages(cluster, 1, EARLY);
  await cluster.advance(400);
  const leader = getDirectLeader(cluster);
  const [late = 0, third = 0] = [1, 2, 3].filter((one) => one !== leader);
  cluster.kill(late);
  await sendMessages(cluster, EARLY + 1, missed, LONG);
  await cluster.advance(600);
  return { cluster, leader, late, third };
}

function getUnit(cluster: TestCluster, replica: number): ShardUnit {
  const { store } = cluster.node(replica);
  const unit = store.units[store.map.getShard(DIRECT)];
  assert.ok(unit !== undefined);
  return unit;
}

/** Starts the lagging store and waits until it has received the first part. */
async function beginTransfer({ cluster, late }: LaggingCluster): Promise<void> {
  await cluster.revive(late);
  await cluster.until(() => cluster.node(late).store.peerCounts.receivedBytes > 0);
}

/** Leaves a stopped store without usable state for the first shard, as a crash of version 0.2.0 during a transfer did. */
async function invalidateState(cluster: TestCluster, replica: number): Promise<void> {
  const { store } = cluster.node(replica);
  await cluster.settle(store.open());
  const { state } = store.options.storage;
  const batch = state.newBatch();
  const members = [1, 2, 3] as ReplicaId[];
  batch.put(shardKey(0, SHARD_PART.replaced), encodeReplaced({ index: 0, members }));
  batch.del(shardKey(0, SHARD_PART.applied));
  await cluster.settle(batch.write({ sync: true }));
  await cluster.settle(state.clearRange(journalRange(0).gte, journalRange(0).lt));
}

async function countStagedParts(cluster: TestCluster, replica: number): Promise<number> {
  const { state } = cluster.node(replica).store.options.storage;
  return (await cluster.settle(state.range(stagedRange(0)))).length;
}

/** Makes the replica the leader, and checks that it serves every message and accepts the next one. */
async function assertServes(cluster: TestCluster, replica: number, count: number): Promise<void> {
  const { shard } = getUnit(cluster, replica).shard;
  await cluster.until(() => {
    const leader = cluster.getLeaders()[shard];
    if (leader === undefined || leader === replica) return leader === replica;
    const { log } = getUnit(cluster, leader);
    if (getUnit(cluster, replica).shard.applied === log.committed)
      log.transferLeader(replica as ReplicaId);
    return false;
  }, 20_000);
  const { store, fatal } = cluster.node(replica);
  assert.equal((await cluster.settle(store.reads.readRows(DIRECT, ALL_ROWS))).length, count);
  await sendMessages(cluster, count + 1, 1);
  assert.equal(fatal, undefined);
}

describe('the receiver of a state transfer', () => {
  it('keeps leading its other shards, on the same Link and in the same term', async () => {
    const { cluster, leader, late } = await createLaggingCluster(2);
    const deliver = cluster.delayMessages(leader, late, 'state');
    await cluster.revive(late);
    const node = cluster.node(late);
    const { map } = node.store;
    const other = 1 - map.getShard(DIRECT);
    const peer = Array.from({ length: 16 }, (_, i) => testId(100 + i)).find(
      (one) => map.getShard(directConversationRaw(ANA, one)) === other,
    );
    assert.ok(peer !== undefined);
    await cluster.advance(1500);
    const from = cluster.getLeaders()[other] ?? 0;
    if (from !== late)
      await cluster.settle(cluster.node(from).store.transferShard(other, late as ReplicaId));
    await cluster.until(() => cluster.getLeaders()[other] === late);
    const term = node.store.units[other]?.log.leaderTerm;
    const gateway = node.connectGateway();
    assert.equal(cluster.transfers, 0);

    deliver();
    for (let number = 1, after = 0; after < 5; number++) {
      assert.ok(number < 1000);
      const to = directConversationRaw(ANA, peer);
      const request = gateway.command(buildMessage(number, { to, peer }));
      await cluster.until(() => gateway.findResponse(request) !== undefined);
      assert.equal(gateway.expectCommit(request).sequence, number);
      after += cluster.transfers;
    }
    assert.equal(node.store.units[other]?.log.leaderTerm, term);
    await assertServes(cluster, late, SENT);
  });

  it('keeps its old state and its vote if the sender dies', async () => {
    const lagging = await createLaggingCluster();
    const { cluster, leader, late, third } = lagging;
    await beginTransfer(lagging);
    cluster.dropMessages(third, late, 'state');
    cluster.kill(leader);
    await cluster.until(() => getUnit(cluster, third).log.leaderTerm !== 0);
    assert.equal(getUnit(cluster, late).shard.isStopped, false);
    assert.equal(await countStagedParts(cluster, late), 1);
    assert.equal(cluster.transfers, 0);
  });

  it('starts with the old or the new state after a power failure at any write', async () => {
    const outcomes: string[] = [];
    for (let write = 1, isDone = false; !isDone; write++) {
      const { cluster, leader, late } = await createLaggingCluster();
      const node = cluster.node(late);
      await cluster.revive(late);
      await cluster.until(() => node.store.peerCounts.underWay > 0);
      const old = getUnit(cluster, late).flushedIndex;
      let writes = 0;
      // The log is reset after the last write of the switch. That reset is lost in all runs but the last.
      const syncs = node.holdSyncs();
      node.medium.faults.beforeWrite = () => {
        if (++writes === write) node.holdState();
      };
      await cluster.until(() => {
        isDone = writes < write && cluster.transfers === 1;
        return writes >= write || isDone;
      });
      if (isDone) syncs.release();
      await cluster.advance(20);
      node.medium.faults = {};
      cluster.kill(late);

      await node.until(node.store.recover());
      const { flushedIndex, shard } = getUnit(cluster, late);
      assert.equal(node.store.peerCounts.lacking, 0, `write ${write}`);
      assert.equal(await countStagedParts(cluster, late), 0);
      if (flushedIndex !== old) assert.equal(shard.applied, getUnit(cluster, leader).flushedIndex);
      outcomes.push(flushedIndex === old ? 'old' : 'new');
      cluster.away.delete(late);
      await assertServes(cluster, late, SENT);
      const { applied } = shard;
      cluster.kill(late);
      await node.until(node.store.recover());
      assert.ok(getUnit(cluster, late).log.status.last >= applied, 'the new log is durable');
    }
    assert.match(outcomes.join(' '), /^(old )+(new ){4,}new$/);
  });

  it('discards the parts when its disk is nearly full, and takes the state once there is space', async () => {
    const lagging = await createLaggingCluster(1, 2 * MANY);
    const { cluster, leader, late } = lagging;
    await beginTransfer(lagging);
    const { loop } = cluster.node(late).store;
    loop.onSpaceChanged(true);
    await cluster.advance(500);
    const { sentBytes } = cluster.node(leader).store.peerCounts;
    await cluster.advance(1000);
    assert.equal(cluster.node(leader).store.peerCounts.sentBytes, sentBytes);
    assert.equal(await countStagedParts(cluster, late), 0);
    assert.equal(cluster.transfers, 0);
    loop.onSpaceChanged(false);
    await assertServes(cluster, late, EARLY + 2 * MANY);
  });

  it('fetches a shard that version 0.2.0 had partly deleted when it crashed', async () => {
    const { cluster, late } = await createLaggingCluster();
    await invalidateState(cluster, late);
    await cluster.revive(late);
    assert.equal(cluster.node(late).store.peerCounts.lacking, 1);
    await assertServes(cluster, late, SENT);
  });
});

describe('the sender of a state transfer', () => {
  it('starts over within seconds if the record that begins the transfer is lost', async () => {
    const { cluster, leader, late } = await createLaggingCluster();
    await invalidateState(cluster, late);
    const restore = cluster.dropMessages(leader, late, 'state');
    await cluster.revive(late);
    await cluster.until(() => cluster.node(leader).store.peerCounts.isSending);
    await cluster.advance(1000);
    restore();
    await cluster.advance(7000);
    assert.equal(cluster.transfers, 1);
    await assertServes(cluster, late, SENT);
  });

  it('keeps committing and flushing, and keeps the log that the receiver needs next', async () => {
    const lagging = await createLaggingCluster();
    const { cluster, leader, late } = lagging;
    await beginTransfer(lagging);
    const deliver = cluster.delayMessages(leader, late, 'state');
    await sendMessages(cluster, SENT + 1, 2 * MANY, LONG);
    const { store } = cluster.node(leader);
    await cluster.until(() => store.hotTail.unflushedBytes === 0);
    await cluster.advance(1000);
    assert.equal(store.peerCounts.isSending, true);
    deliver();
    await assertServes(cluster, late, SENT + 2 * MANY);
    assert.equal(cluster.transfers, 1);
  });

  it('resumes after a long disconnect without repeating the parts that arrived', async () => {
    const lagging = await createLaggingCluster(1, 2 * MANY);
    const { cluster, leader, late } = lagging;
    await beginTransfer(lagging);
    const restores = [
      cluster.dropMessages(leader, late, 'state'),
      cluster.dropMessages(late, leader, 'state'),
    ];
    // Version 0.2.0 gave up after 30 seconds.
    await cluster.advance(35_000);
    cluster.breakLinks(leader, late);
    cluster.breakLinks(late, leader);
    for (const restore of restores) restore();
    assert.equal(cluster.transfers, 0);
    await assertServes(cluster, late, EARLY + 2 * MANY);
    const { receivedBytes } = cluster.node(late).store.peerCounts;
    const stateBytes = 2 * MANY * LONG.text.length;
    assert.ok(receivedBytes > stateBytes && receivedBytes < 1.1 * stateBytes, `${receivedBytes}`);
  });
});
