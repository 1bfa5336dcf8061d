// @covers services/recovery/backup cli/backup cluster/membership/recover cluster/membership/assembled
// @no-rerun
/** Restores the per-node backups that four nodes of version 0.3.0 made at different times. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, afterEach, before, describe, it } from 'mocha';
import { extractRelease, type Version } from '../upgrade/versions.ts';
import { BackedUpCluster, WAIT } from './backed-up-cluster.ts';

const NODES = [1, 2, 3, 4];

describe('per-node backups of version 0.3.0', function () {
  this.timeout(4 * WAIT.timeoutMs);
  const cluster = new BackedUpCluster();
  const { place } = cluster;

  function createNodes(version?: Version): void {
    const PARLEY_CLUSTER_NODES = cluster.list(...NODES);
    for (const id of NODES) {
      const role = id === 1 ? cluster.storage : { PARLEY_ROLES: 'broker' };
      cluster.create(id, { PARLEY_CLUSTER_NODES, ...role }, version);
    }
  }

  before(async () => {
    await cluster.prepare();
    createNodes(await extractRelease('e89b1c86'));
    await cluster.start(NODES);
    await cluster.signUp(1);
    await cluster.send(1, 'early');
    await cluster.node(4).stop();
    await cluster.send(1, 'late');
    // The newest backup, from the stopped node, has the oldest data.
    for (const id of NODES) await cluster.run(id, ['backup', 'to', place]);
  });
  afterEach(function () {
    if (this.currentTest?.isFailed() === true) process.stderr.write(cluster.formatLogs());
  });
  after(() => cluster.remove());

  it("are restored with one command from each shard's newest copy", async () => {
    await cluster.loseEverything();
    cluster.create(1, {});
    const { output } = await cluster.attempt(1, ['restore', join(place, 'node-4')]);
    assert.match(output, /lack shards? \d/);
    await cluster.run(1, ['restore', place]);
    await cluster.start([1]);
    await cluster.assertTexts(1, ['early', 'late']);
  });
});
