// @gate
// @group broker
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { RECORD } from '../../core/wire/record.ts';
import { testId, buildSendCommand } from '../conversation/test-kit.ts';
import { getDirectLeader, sendMessages } from './testing/cluster-messages.ts';
import { ALL_ROWS, ANA, BO, DIRECT, buildMessage, setBlock } from './testing/test-commands.ts';
import { TestCluster } from './testing/test-cluster.ts';

const LIMITS = { shards: 4 } as const;

function getChecksums(cluster: TestCluster): unknown[] {
  return cluster.nodes.map(({ store }) =>
    store.units.map(({ machine, shard }) => [shard.applied, machine.effectsChecksum]),
  );
}

/** Creates three stores, one of which missed more messages than the log retains in memory and on disk. */
async function createLaggingCluster(): Promise<{ cluster: TestCluster; late: number }> {
  const cluster = await TestCluster.create(3, { limits: LIMITS, walBytesMax: 0 });
  await sendMessages(cluster, 1, 5);
  const late = [1, 2, 3].find((replica) => replica !== getDirectLeader(cluster)) ?? 0;
  cluster.kill(late);
  await sendMessages(cluster, 6, 120, { text: 'x'.repeat(60_000) });
  await cluster.advance(3000);
  await cluster.revive(late);
  return { cluster, late };
}

async function makeLeader(cluster: TestCluster, late: number): Promise<void> {
  await cluster.advance(500);
  // Kill the other stores in turn until the lagging store becomes leader.
  for (let turn = 0; turn < 20 && getDirectLeader(cluster) !== late; turn++) {
    const leader = getDirectLeader(cluster);
    cluster.kill(leader);
    await cluster.until(() => cluster.getLeaders().every((one) => one !== undefined));
    await cluster.revive(leader);
    await cluster.advance(500);
  }
  assert.equal(getDirectLeader(cluster), late);
}

async function assertCanLead(cluster: TestCluster, late: number): Promise<void> {
  await sendMessages(cluster, 126, 5);
  await makeLeader(cluster, late);
  const node = cluster.node(late);
  const rows = await node.until(node.store.reads.readRows(DIRECT, ALL_ROWS));
  assert.equal(rows.length, 130);
  await sendMessages(cluster, 131, 5);
}

describe('three stores', () => {
  it('replicate messages and reach the same state', async () => {
    const cluster = await TestCluster.create(3, { limits: LIMITS });
    await sendMessages(cluster, 1, 20);
    await cluster.advance(200);
    const [one, two, three] = getChecksums(cluster);
    assert.deepEqual(two, one);
    assert.deepEqual(three, one);
  });

  it('recover from losing the leader within a second, without data loss', async () => {
    const cluster = await TestCluster.create(3, { limits: LIMITS });
    await sendMessages(cluster, 1, 10);
    const killed = getDirectLeader(cluster);
    cluster.kill(killed);
    const tookMs = await cluster.until(() =>
      cluster.getLeaders().every((leader) => leader !== undefined),
    );
    assert.ok(tookMs < 1000, `${tookMs} ms`);
    await sendMessages(cluster, 11, 10);

    await cluster.revive(killed);
    await cluster.advance(500);
    const { store } = cluster.node(getDirectLeader(cluster));
    const rows = await cluster
      .node(getDirectLeader(cluster))
      .until(store.reads.readRows(DIRECT, ALL_ROWS));
    assert.equal(rows.length, 20);
    const applied = cluster.nodes.map((node) => node.store.units.map(({ shard }) => shard.applied));
    assert.deepEqual(applied[1], applied[0]);
    assert.deepEqual(applied[2], applied[0]);
  });

  it('enforce a block from its position in the log onward, regardless of the leader', async () => {
    const cluster = await TestCluster.create(3, { limits: LIMITS });
    await sendMessages(cluster, 1, 3);
    const block = async (blocked: boolean): Promise<void> => {
      const gateway = cluster.node(getDirectLeader(cluster)).connectGateway();
      const request = gateway.command(setBlock(blocked));
      await cluster.until(() => gateway.findResponse(request) !== undefined);
      gateway.expectCommit(request);
    };
    await block(true);
    for (const _ of cluster.nodes) {
      const leader = getDirectLeader(cluster);
      const gateway = cluster.node(leader).connectGateway();
      const request = gateway.command(buildMessage(4));
      await cluster.until(() => gateway.findResponse(request) !== undefined);
      assert.equal(gateway.expectRejection(request).reason, 'BLOCKED');
      cluster.kill(leader);
      await cluster.until(() => cluster.getLeaders().every((one) => one !== undefined));
      await cluster.revive(leader);
      await cluster.advance(500);
    }
    await block(false);
    await sendMessages(cluster, 4, 2);
  });

  it('send a snapshot to a store that is behind the retained log, which can then lead', async () => {
    const { cluster, late } = await createLaggingCluster();
    await cluster.until(() => cluster.transfers === 1, 60_000);
    await assertCanLead(cluster, late);
  });

  it('let a store that lost its disks rejoin under its name and lead', async () => {
    const cluster = await TestCluster.create(3, { limits: LIMITS });
    await sendMessages(cluster, 1, 125);
    const late = [1, 2, 3].find((replica) => replica !== getDirectLeader(cluster)) ?? 0;
    cluster.kill(late);
    cluster.node(late).wipe();
    await cluster.revive(late);
    await cluster.until(() => cluster.transfers === LIMITS.shards, 60_000);
    await assertCanLead(cluster, late);
  });

  it('a new leader that received a snapshot recognizes 600 retried sends without an outbox', async () => {
    const cluster = await TestCluster.create(3, { limits: LIMITS, walBytesMax: 0 });
    const publishAll = async (): Promise<{ sequence: number; replayed: boolean }[]> => {
      const gateway = cluster.node(getDirectLeader(cluster)).connectGateway();
      const send = { to: DIRECT, from: ANA, peer: BO, text: 'x'.repeat(12_000) };
      const requests = Array.from({ length: 600 }, (_, i) =>
        gateway.command(buildSendCommand({ ...send, clientMessageId: testId(i + 1, 9) })),
      );
      await cluster.until(() => gateway.findResponse(requests.at(-1) ?? 0) !== undefined);
      return requests
        .map((request) => gateway.expectCommit(request))
        .map(({ sequence, replayed }) => ({ sequence, replayed }));
    };
    const late = [1, 2, 3].find((replica) => replica !== getDirectLeader(cluster)) ?? 0;
    cluster.kill(late);
    const first = await publishAll();
    await cluster.advance(3000);
    await cluster.revive(late);
    await cluster.until(() => cluster.transfers === 1, 60_000);
    await makeLeader(cluster, late);
    assert.deepEqual(
      await publishAll(),
      first.map(({ sequence }) => ({ sequence, replayed: true })),
    );
  });

  it('grow from one store and then tolerate the loss of any store', async () => {
    const cluster = new TestCluster(3, { limits: LIMITS });
    for (const replica of [2, 3]) cluster.away.add(replica);
    const alone = cluster.node(1);
    assert.ok(alone.options.cluster !== undefined);
    alone.options.cluster.replicas = 1;
    await alone.restartStore();
    await alone.until(alone.store.start());
    await sendMessages(cluster, 1, 20);

    alone.options.cluster.replicas = 3;
    await cluster.restartStore(1);
    for (const replica of [2, 3]) {
      cluster.node(replica).wipe();
      await cluster.revive(replica);
    }
    const voters = (): boolean =>
      cluster.nodes.every(({ store }) =>
        store.units.every(({ log }) => log.status.configuration.voters.length === 3),
      );
    await cluster.until(voters, 60_000);
    await sendMessages(cluster, 21, 5);
    cluster.kill(1);
    await cluster.until(() => cluster.getLeaders().every((leader) => leader !== undefined));
    await sendMessages(cluster, 26, 5);
  });

  it('hand over the shards of a stopping store first, so that no client waits for an election', async () => {
    const cluster = await TestCluster.create(3, { limits: LIMITS });
    await sendMessages(cluster, 1, 5);
    const leader = getDirectLeader(cluster);
    const stopping = cluster.node(leader).store.stop();
    const shard = cluster.node(1).store.map.getShard(DIRECT);
    const tookMs = await cluster.until(
      () => ![leader, undefined].includes(cluster.getLeaders()[shard]),
    );
    assert.ok(tookMs <= 100, `${tookMs} ms`);
    await sendMessages(cluster, 6, 5);
    await cluster.until(() =>
      cluster.node(leader).store.units.every(({ shard }) => !shard.isLeading),
    );
    await cluster.node(leader).until(stopping);
  });

  it('rebalance leaders a few seconds after a store returns', async () => {
    const cluster = await TestCluster.create(3, { limits: LIMITS });
    cluster.kill(2);
    await cluster.until(() => cluster.getLeaders().every((leader) => leader !== undefined));
    await cluster.revive(2);
    await cluster.advance(20_000);
    assert.deepEqual(cluster.getLeaders(), [1, 2, 3, 1]);
  });

  it('request the snapshot again when a store exits during the transfer', async () => {
    const { cluster, late } = await createLaggingCluster();
    for (const steps of [0, 1, 3]) {
      const { store } = cluster.node(late);
      await cluster.until(() => store.peerCounts.receivedBytes > 0, 60_000);
      assert.ok(!store.units.some(({ shard }) => shard.hasFailed));
      await cluster.advance(steps * 5);
      cluster.kill(late);
      await cluster.revive(late);
    }
    await cluster.until(() => cluster.transfers === 1, 60_000);
    await assertCanLead(cluster, late);
  });

  it('serve neither commands nor reads on a follower', async () => {
    const cluster = await TestCluster.create(3, { limits: LIMITS });
    const leader = getDirectLeader(cluster);
    const follower = cluster.node(leader === 1 ? 2 : 1);
    const gateway = follower.connectGateway();
    const request = gateway.command(buildMessage(1));
    await cluster.until(() => gateway.findResponse(request) !== undefined);
    assert.equal(gateway.expectRejection(request).reason, 'NOT_LEADER');
    assert.deepEqual(gateway.getRecords(RECORD.commit), []);
    await assert.rejects(follower.until(follower.store.reads.loadConversation(DIRECT)), {
      reason: 'NOT_LEADER',
    });
  });
});
