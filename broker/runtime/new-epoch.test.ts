import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { FEATURE_LEVEL_MAX } from '../conversation/features.ts';
import { getDirectLeader, sendMessages } from './testing/cluster-messages.ts';
import { TestCluster } from './testing/test-cluster.ts';
import { TestNode } from './testing/test-node.ts';

const EPOCH = 1_800_000_000;

describe('a new epoch', () => {
  it('lets the last of three nodes lead alone, and others join it with empty disks', async () => {
    const cluster = await TestCluster.create(3);
    await sendMessages(cluster, 1, 5);
    await cluster.advance(100);
    for (const replica of [2, 3, 1]) cluster.kill(replica);
    const survivor = cluster.node(1);
    await assert.rejects(survivor.beginEpoch(EPOCH, false), /node 2 and node 3 may hold messages/);
    assert.deepEqual((await survivor.beginEpoch(EPOCH, true)).left, [2, 3]);
    await cluster.revive(1);
    await cluster.until(() => cluster.getLeaders().every((leader) => leader === 1));
    assert.ok(survivor.store.units.every(({ machine }) => machine.settings.epoch === EPOCH));
    await sendMessages(cluster, 6, 3);

    for (const replica of [2, 3]) {
      cluster.node(replica).wipe();
      await cluster.revive(replica);
    }
    const isWhole = (replica: number): boolean =>
      cluster.node(replica).store.units.every(({ log }) => {
        const { voters, outgoing } = log.status.configuration;
        return voters.length === 3 && outgoing.length === 0;
      });
    await cluster.until(() => [1, 2, 3].every(isWhole), 60_000);
    cluster.kill(getDirectLeader(cluster));
    await cluster.until(() => cluster.getLeaders().every((leader) => leader !== undefined));
    await sendMessages(cluster, 9, 1);
  });

  it('starts at the level that every shard had reached, even if this replica lagged behind it', async () => {
    const node = await TestNode.create();
    await node.stop();
    // The node does not advertise this level, so only the epoch's own entries can set it.
    const level = FEATURE_LEVEL_MAX + 1;
    await node.beginEpoch(EPOCH, false, undefined, level);
    await node.restart();
    assert.ok(node.store.units.every(({ machine }) => machine.settings.featureLevel === level));
  });

  it('starts on a standalone node, even if an earlier attempt was interrupted', async () => {
    const node = await TestNode.create();
    await node.stop();
    await node.beginEpoch(EPOCH, false);
    await node.beginEpoch(EPOCH + 1, false);
    await node.restart();
    assert.ok(node.store.units.every(({ machine }) => machine.settings.epoch === EPOCH + 1));
  });
});
