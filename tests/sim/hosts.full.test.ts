// @covers broker/placement
/** Runs several simulated nodes on each host. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { TEST_SEED } from '../../core/testing/test-seed.ts';
import { CaseWorld } from './case-world.ts';

describe('nine nodes on three hosts', () => {
  it('survive the loss of any host', async () => {
    const world = new CaseWorld({ seed: TEST_SEED, nodes: 9, shards: 8, trace: undefined });
    const { time, cluster, faults } = world.simulation;
    const waitUntil = async (isDone: () => boolean): Promise<void> => {
      for (let step = 0; step < 1_200 && !isDone(); step++) await time.runUntil(time.nowMs + 250);
      assert.ok(isDone());
    };
    await world.start();
    // The first host holds a whole shard, so the initial placement would not survive its loss.
    const nodes = [...new Set([...cluster.getVoters(1), ...cluster.nodes])];
    const hosts = [0, 3, 6].map((first) => nodes.slice(first, first + 3));
    assert.ok(hosts.some((host) => world.findShardsWithoutMajority(host).length > 0));
    for (const [i, host] of hosts.entries())
      for (const { store, replica: id } of host) {
        void store?.changeClusterMap({ kind: 'update', id, host: `host-${i}` });
        await waitUntil(() => cluster.map?.members[id - 1]?.host !== undefined);
      }
    for (const host of hosts) {
      await waitUntil(() => cluster.isUp && cluster.isSettled);
      assert.deepEqual(world.findShardsWithoutMajority(host), []);
      for (const node of host) world.stopNode(node, 'kill', 3_600_000);
      const sends = world.sendAll();
      await waitUntil(() => sends.every(({ durationMs }) => durationMs < Infinity));
      assert.ok(host.every(({ store }) => store === undefined));
      faults.heal();
    }
    assert.deepEqual(await world.finish(), []);
  });
});
