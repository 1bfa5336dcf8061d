// @gate
// @group broker
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ReplicaId } from '../../core/ids.ts';
import { TestCluster } from './testing/test-cluster.ts';

const LIMITS = { shards: 4 } as const;
/** Longer than it takes for leader balancing to move a shard back. */
const SETTLED_MS = 30_000;

const countLedShards = (cluster: TestCluster, replica: number): number =>
  cluster.getLeaders().filter((leader) => leader === replica).length;

async function transferLeadership(cluster: TestCluster, shard: number, to: number): Promise<void> {
  const leader = cluster.getLeaders()[shard] ?? 0;
  // Replica IDs are the same as node numbers.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  const moved = cluster.node(leader).store.transferShard(shard, to as ReplicaId);
  let isOver = false;
  moved.then(
    () => (isOver = true),
    () => (isOver = true),
  );
  await cluster.until(() => isOver);
  await moved;
}

describe('operator-controlled leadership', () => {
  it('gives a drained store no shards to lead until it is no longer drained', async () => {
    const cluster = await TestCluster.create(3, { limits: LIMITS });
    await cluster.advance(SETTLED_MS);
    assert.ok(countLedShards(cluster, 1) > 0);
    cluster.node(1).store.drain(true);
    await cluster.until(() => countLedShards(cluster, 1) === 0, 1000);
    for (let passed = 0; passed < SETTLED_MS; passed += 500) {
      await cluster.advance(500);
      assert.equal(countLedShards(cluster, 1), 0);
    }
    cluster.node(1).store.drain(false);
    await cluster.until(() => countLedShards(cluster, 1) > 0, SETTLED_MS);
  });

  it('lets a drained store lead when no other store can', async () => {
    const cluster = await TestCluster.create(3, { limits: LIMITS });
    cluster.node(1).store.drain(true);
    cluster.node(2).store.drain(true);
    await cluster.until(() => countLedShards(cluster, 3) === LIMITS.shards);
    cluster.kill(3);
    await cluster.until(
      () => countLedShards(cluster, 1) + countLedShards(cluster, 2) === LIMITS.shards,
    );
  });

  it('keeps a shard on the store that it was handed to', async () => {
    const cluster = await TestCluster.create(3, { limits: LIMITS });
    await cluster.advance(SETTLED_MS);
    const to = ((cluster.getLeaders()[0] ?? 0) % 3) + 1;
    await transferLeadership(cluster, 0, to);
    await cluster.advance(SETTLED_MS);
    assert.equal(cluster.getLeaders()[0], to);
  });

  it('does not hand a shard to a drained or unavailable store', async () => {
    const cluster = await TestCluster.create(3, { limits: LIMITS });
    const [leader = 0] = cluster.getLeaders();
    const [drained = 0, offline = 0] = [1, 2, 3].filter((replica) => replica !== leader);
    cluster.node(drained).store.drain(true);
    await cluster.advance(100);
    await assert.rejects(
      transferLeadership(cluster, 0, drained),
      /is drained, unavailable or far behind/,
    );
    cluster.kill(offline);
    await cluster.advance(2000);
    await assert.rejects(
      transferLeadership(cluster, 0, offline),
      /is drained, unavailable or far behind/,
    );
  });

  it('reports how far a leader’s followers lag', async () => {
    const cluster = await TestCluster.create(3, { limits: LIMITS });
    await cluster.advance(1000);
    const [leader = 0] = cluster.getLeaders();
    const offline = (leader % 3) + 1;
    const { store } = cluster.node(leader);
    const behind = (): readonly number[] =>
      store.report().shards[0]?.followers.map((one) => one.behind) ?? [];
    assert.deepEqual(behind(), [0, 0]);
    cluster.kill(offline);
    await cluster.until(() => cluster.getLeaders().every((one) => one !== undefined));
    // Each new leader first appends an entry of its own.
    const other = [1, 2, 3].find((one) => one !== leader && one !== offline) ?? 0;
    await transferLeadership(cluster, 0, other);
    await cluster.advance(500);
    const followers = cluster.node(other).store.report().shards[0]?.followers ?? [];
    const late = followers.find(({ replica }) => replica === offline);
    assert.ok((late?.behind ?? 0) > 0 && late?.isHealthy === false, JSON.stringify(followers));
  });
});
