import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { TestCluster } from './testing/test-cluster.ts';
import { TestNode } from './testing/test-node.ts';

const LIMITS = { shards: 4 } as const;

/** Returns the distinct group size limits across all shards on all stores. */
function getGroupLimits(nodes: readonly TestNode[]): number[] {
  const all = nodes.flatMap(({ store }) =>
    store.units.map(({ machine }) => machine.settings.membersMax),
  );
  return [...new Set(all)];
}

/** Restarts each node in turn with this configuration. */
async function restartAll(cluster: TestCluster, membersMax: readonly number[]): Promise<void> {
  for (const [i, max] of membersMax.entries()) await restart(cluster, i + 1, max);
}

async function restart(cluster: TestCluster, replica: number, membersMax: number): Promise<void> {
  cluster.node(replica).membersMax = membersMax;
  cluster.kill(replica);
  await cluster.until(() => cluster.getLeaders().every((leader) => leader !== undefined));
  await cluster.revive(replica);
  await cluster.advance(3000);
}

describe('settings from the configuration', () => {
  it('use one node’s value for all shards when nodes differ, regardless of the leader', async () => {
    const cluster = new TestCluster(3, { limits: LIMITS });
    for (const [i, node] of cluster.nodes.entries()) {
      node.membersMax = 300 + i;
      node.crash();
    }
    await Promise.all(cluster.nodes.map((node) => node.until(node.store.recover())));
    await cluster.advance(3000);
    const [first, ...others] = getGroupLimits(cluster.nodes);
    assert.deepEqual(others, []);
    await restartAll(cluster, [300, 301, 302]);
    assert.deepEqual(getGroupLimits(cluster.nodes), [first]);
  });

  it('are adopted by all shards when one node’s configuration changes', async () => {
    const cluster = await TestCluster.create(3, { limits: LIMITS });
    await cluster.advance(3000);
    await restart(cluster, 2, 700);
    assert.deepEqual(getGroupLimits(cluster.nodes), [700]);
    // The other nodes' config files still say 500, which does not count as a change.
    await restartAll(cluster, [500, 700, 500]);
    assert.deepEqual(getGroupLimits(cluster.nodes), [700]);
    await restart(cluster, 3, 200);
    assert.deepEqual(getGroupLimits(cluster.nodes), [200]);
  });

  it('follow an operator’s changes at runtime, regardless of which node leads the first shard', async () => {
    const cluster = await TestCluster.create(3, { limits: LIMITS });
    await cluster.advance(3000);
    for (const [i, { store }] of cluster.nodes.entries()) {
      Object.assign(store.options.settings, { membersMax: 900 + i });
      await cluster.advance(3000);
      assert.deepEqual(getGroupLimits(cluster.nodes), [900 + i]);
    }
  });

  it('take effect on a single node at its next start', async () => {
    const node = await TestNode.create({ limits: LIMITS });
    for (const membersMax of [600, 500]) {
      node.membersMax = membersMax;
      await node.restart();
      await node.time.advance(20);
      assert.deepEqual(getGroupLimits([node]), [membersMax]);
      await node.time.advance(3000);
    }
  });
});
