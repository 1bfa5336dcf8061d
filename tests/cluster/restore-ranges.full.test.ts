// @covers services/recovery/backup/create/log- services/recovery/backup/restore/log- services/recovery/backup/restore/reachable services/recovery/backup/restore/dry-run cli/restore-ranges
// @no-rerun
/** Checks the ranges in `parley backup list` with dry runs beside a cluster that gained a node. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { BackedUpCluster, WAIT } from './backed-up-cluster.ts';

describe('dry runs beside a cluster that has rebalanced', function () {
  this.timeout(3 * WAIT.timeoutMs);
  const cluster = new BackedUpCluster();
  const { place } = cluster;
  const dryRun = ['restore', place, '--dry-run', '--json'];
  const times: Date[] = [];

  async function backUp(node: number): Promise<void> {
    await cluster.send(1, 'text');
    times.push(new Date());
    await cluster.run(node, ['backup', 'to', place]);
  }

  before(async () => {
    await cluster.prepare();
    cluster.create(1, { ...cluster.storage, PARLEY_CLUSTER_NODES: cluster.list(1) });
    cluster.create(2, { ...cluster.storage, PARLEY_CLUSTER_NODES: cluster.list(1, 2) });
    await cluster.start([1]);
    await cluster.signUp(1);
    await backUp(1);
    await backUp(1);
    await cluster.send(1, 'copied');
    await cluster.run(1, ['node', 'add', cluster.list(2).slice(2)]);
    await cluster.start([2]);
    await cluster.waitForReplicas([1, 2]);
    // A node backs up its own replicas, and this node received them without their logs.
    await backUp(2);
    await backUp(2);
  });
  after(() => cluster.remove());

  it('reach exactly the listed times, and name the cause and the ends of a gap', async () => {
    const listed = JSON.parse(await cluster.run(1, ['backup', 'list', place, '--json'])) as {
      timeMs: number;
      reachTimeMs: number;
    }[];
    const isListed = (at: Date): boolean =>
      listed.some(
        ({ reachTimeMs, timeMs }) => reachTimeMs <= at.getTime() && at.getTime() <= timeMs,
      );
    assert.deepEqual(times.map(isListed), [false, true, false, true]);
    assert.match(
      await cluster.run(1, ['backup', 'list', place]),
      /Z to \S+Z, after a gap: .*rebalance\n +\S+Z to \S+Z\n/,
    );
    const [, end, start] = listed.map(({ timeMs }) => new Date(timeMs).toISOString());
    for (const at of times) {
      const { code, output } = await cluster.attempt(1, [...dryRun, '--at', at.toISOString()]);
      assert.equal(code, isListed(at) ? 0 : 1, output);
      if (at === times[2]) assert.match(output, new RegExp(`rebalance.*${start} and ${end}`));
    }
  });

  it('report other members and lost settings, and leave the cluster running', async () => {
    assert.match(
      await cluster.run(1, [...dryRun, '--nodes', cluster.list(1)]),
      /from nodes 1, 2 to nodes 1\./,
    );
    const lost = { PARLEY_CLUSTER_NODES: '', PARLEY_POSTGRES_URL: '', PARLEY_MEDIA_DIR: '' };
    assert.match(
      await cluster.run(1, dryRun, lost),
      new RegExp(`NODES=${cluster.list(1, 2)}.*PARLEY_POSTGRES_URL.*PARLEY_MEDIA_DIR`),
    );
    await cluster.send(2, 'last');
    await cluster.assertTexts(1, [...times.map(() => 'text'), 'copied', 'last']);
  });
});
