// @gate
// @requires git-history
// @no-rerun
/** Upgrades and rolls back a single node under load, following the procedure in docs/operate/upgrades.md. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { FEATURE_LEVEL_MAX } from '../../broker/conversation/features.ts';
import { deriveSeed } from '../../core/testing/test-seed.ts';
import { LATEST_RELEASE as release } from '../../tools/releases.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';
import { startLoad, createRandom, type Load } from '../system/crashes/nemesis-run.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import {
  SEND_INTERVAL_MS,
  HOLD,
  fetchFeatureLevel,
  waitForProgress,
  verifyLoad,
  assertStartFails,
  buildSettings,
  startVersion,
  waitForNewestLevel,
  runDataset,
} from './upgrade-steps.ts';
import { CURRENT_VERSION, extractRelease } from './versions.ts';

describe(`an upgrade of one node from ${release.name}`, () => {
  // Without a new feature level, there is no upgrade to put on hold, and the release can always read the data.
  const hasNewLevel = FEATURE_LEVEL_MAX > release.featureLevel;
  let server: ServerUnderTest;
  let running: Load | undefined;
  beforeEach(() => {
    server = new ServerUnderTest({ env: buildSettings() });
    running = undefined;
  });
  afterEach(async () => {
    await running?.stop();
    await server.remove();
  });

  it('rolls back without loss while held, and from a backup once finished', async () => {
    const released = await extractRelease(release.commit);
    await startVersion(server, released);
    const load = await startLoad({
      server,
      random: createRandom(deriveSeed(21)),
      everyMs: SEND_INTERVAL_MS,
    });
    running = load;
    await waitForProgress(load);
    assert.equal(await server.stop(), 0);

    await startVersion(server, CURRENT_VERSION, HOLD);
    await waitForProgress(load);
    await runDataset('fill', server.url, server.root);
    assert.equal(await fetchFeatureLevel(server.url), release.featureLevel);
    assert.equal(server.log.includes('the upgrade is on hold'), hasNewLevel, server.log);
    const backups = new BackupRunner(server);
    await backups.create();
    // A faulty new version may crash, so the released version must be able to replay the new version's write-ahead log.
    await server.killAll();

    await startVersion(server, released, HOLD);
    await waitForProgress(load);
    await runDataset('check', server.url, server.root);
    assert.equal(await server.stop(), 0);

    await startVersion(server, CURRENT_VERSION);
    await waitForNewestLevel(server.url);
    assert.equal(await server.stop(), 0);
    if (hasNewLevel) await assertStartFails(server, released, /written by a newer version/);

    // Once the upgrade has been finalized, putting it on hold again does not undo it.
    await startVersion(server, CURRENT_VERSION, HOLD);
    await waitForProgress(load);
    await waitForNewestLevel(server.url);
    await verifyLoad(load);
    assert.equal(await server.stop(), 0);

    rmSync(server.dataDir, { recursive: true });
    const restored = await backups.run(['restore', backups.place]);
    assert.equal(restored.code, 0, restored.output);
    await startVersion(server, released);
    await runDataset('check', server.url, server.root);
  });
});
