// @covers services/recovery/backup/restore cluster/membership/assembled
// @no-rerun
/** Restores a one-node cluster that began on version 0.2.0. An old copy of its data directory acts as a stopped node. */
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { extractRelease } from '../upgrade/versions.ts';
import { BackedUpCluster, WAIT } from './backed-up-cluster.ts';

describe('restores among backups of single nodes', function () {
  this.timeout(2 * WAIT.timeoutMs);
  const cluster = new BackedUpCluster();
  const { place, root } = cluster;
  const getSettings = (): Record<string, string> => ({
    ...cluster.storage,
    PARLEY_CLUSTER_NODES: cluster.list(1),
    PARLEY_FEATURES_OFF: 'search,push',
  });

  async function restore(...flags: string[]): Promise<void> {
    await cluster.loseEverything();
    cluster.create(1, getSettings());
    await cluster.run(1, ['restore', place, ...flags]);
    await cluster.start([1]);
  }

  before(() => cluster.prepare());
  after(() => cluster.remove());

  it('accept a backup of version 0.2.0', async () => {
    cluster.create(1, cluster.storage, await extractRelease('aff3c3ec'));
    await cluster.start([1]);
    await cluster.signUp(1);
    await cluster.send(1, 'early');
    await cluster.run(1, ['backup', 'to', place]);
    await restore();
    await cluster.assertTexts(1, ['early']);
  });

  it('continue past the end of the log of a stopped node', async () => {
    const PARLEY_DATA_DIR = join(root, 'stopped');
    await cluster.run(1, ['backup', 'to', place]);
    await cluster.node(1).stop();
    cpSync(cluster.node(1).dataDir, PARLEY_DATA_DIR, { recursive: true });
    await cluster.start([1]);
    await cluster.send(1, 'late');
    const at = new Date().toISOString();
    await cluster.run(1, ['backup', 'to', place], { PARLEY_DATA_DIR });
    await cluster.send(1, 'discarded');
    await cluster.run(1, ['backup', 'to', place]);
    await restore('--at', at);
    await cluster.assertTexts(1, ['early', 'late']);
  });

  it('are refused while a server without consumers uses the database', async () => {
    const { output } = await cluster.attempt(1, ['restore', place], {
      PARLEY_DATA_DIR: join(root, 'drill'),
    });
    assert.match(output, /a running server is using the database/);
  });
});
