// @requires git-history
// @no-rerun
/** Upgrades and rolls back a single node under load, following the procedure in docs/operate/upgrades.md. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { FEATURE_LEVEL_MAX } from '../../broker/conversation/features.ts';
import { unpack } from '../compat/unpack.ts';
import { BackupRunner } from '../system/backup-runner.ts';
import { startLoad, createRandom, type Load } from '../system/nemesis-run.ts';
import { ServerUnderTest } from '../system/server-under-test.ts';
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
import { RELEASE, CURRENT_VERSION, extractRelease } from './versions.ts';

const FIRST_FORMAT = fileURLToPath(new URL('../compat/d9f5a09/stopped.tar.br', import.meta.url));
/**
 * If this version does not add a feature level, there is no upgrade to put on hold, and the released version can always
 * read the data.
 */
const HAS_NEW_LEVEL = FEATURE_LEVEL_MAX > RELEASE.featureLevel;

describe('an upgrade of one node', () => {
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

  it(`from ${RELEASE.commit} rolls back without loss while held, and from a backup once finished`, async () => {
    const released = await extractRelease();
    await startVersion(server, released);
    const load = await startLoad({ server, random: createRandom(21), everyMs: SEND_INTERVAL_MS });
    running = load;
    await waitForProgress(load);
    assert.equal(await server.stop(), 0);

    await startVersion(server, CURRENT_VERSION, HOLD);
    await waitForProgress(load);
    await runDataset('fill', server.url, server.root);
    assert.equal(await fetchFeatureLevel(server.url), RELEASE.featureLevel);
    assert.equal(server.log.includes('the upgrade is on hold'), HAS_NEW_LEVEL, server.log);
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
    if (HAS_NEW_LEVEL) await assertStartFails(server, released, /written by a newer version/);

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

  it('from d9f5a09 cannot be held, and the attempt leaves the store unchanged', async () => {
    await unpack(FIRST_FORMAT, server.root);
    await assertStartFails(
      server,
      CURRENT_VERSION,
      /cannot be held.*copy the data directory/,
      HOLD,
    );
  });
});
