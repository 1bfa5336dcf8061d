// @requires git-history
// @no-rerun
/** Upgrades and rolls back a single node under load, as docs/operate/upgrades.md describes. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { FEATURE_LEVEL_MAX } from '../../broker/conversation/features.ts';
import { unpack } from '../compat/unpack.ts';
import { BackupKit } from '../system/backup-kit.ts';
import { beginLoad, seeded, type Load } from '../system/nemesis-run.ts';
import { ServerUnderTest } from '../system/server-under-test.ts';
import {
  EVERY_MS,
  HOLD,
  featureLevel,
  goesOn,
  judge,
  refuses,
  settings,
  startAs,
  waitForNewestLevel,
  world,
} from './upgrade-kit.ts';
import { RELEASE, THIS_VERSION, releasedVersion } from './versions.ts';

const FIRST_FORMAT = fileURLToPath(new URL('../compat/d9f5a09/stopped.tar.br', import.meta.url));
/** Without a new feature level, there is no upgrade to put on hold, and the released version can always read the data. */
const HAS_NEW_LEVEL = FEATURE_LEVEL_MAX > RELEASE.featureLevel;

describe('an upgrade of one node', () => {
  let server: ServerUnderTest;
  let running: Load | undefined;
  beforeEach(() => {
    server = new ServerUnderTest({ env: settings() });
    running = undefined;
  });
  afterEach(async () => {
    await running?.stop();
    await server.remove();
  });

  it(`from ${RELEASE.commit} rolls back without loss while held, and from a backup once finished`, async () => {
    const released = await releasedVersion();
    await startAs(server, released);
    const load = await beginLoad({ server, random: seeded(21), everyMs: EVERY_MS });
    running = load;
    await goesOn(load);
    assert.equal(await server.stop(), 0);

    await startAs(server, THIS_VERSION, HOLD);
    await goesOn(load);
    await world('fill', server.url, server.root);
    assert.equal(await featureLevel(server.url), RELEASE.featureLevel);
    assert.equal(server.log.includes('the upgrade is on hold'), HAS_NEW_LEVEL, server.log);
    const backups = new BackupKit(server);
    await backups.make();
    // A faulty new version may crash, so the released version must be able to replay the new version's write-ahead log.
    await server.killAll();

    await startAs(server, released, HOLD);
    await goesOn(load);
    await world('check', server.url, server.root);
    assert.equal(await server.stop(), 0);

    await startAs(server, THIS_VERSION);
    await waitForNewestLevel(server.url);
    assert.equal(await server.stop(), 0);
    if (HAS_NEW_LEVEL) await refuses(server, released, /written by a newer version/);

    // Putting the upgrade on hold again does not undo it once it has finished.
    await startAs(server, THIS_VERSION, HOLD);
    await goesOn(load);
    await waitForNewestLevel(server.url);
    await judge(load);
    assert.equal(await server.stop(), 0);

    rmSync(server.dataDir, { recursive: true });
    const restored = await backups.run(['restore', backups.place]);
    assert.equal(restored.code, 0, restored.said);
    await startAs(server, released);
    await world('check', server.url, server.root);
  });

  it('from d9f5a09 cannot be held, and the attempt leaves the store unchanged', async () => {
    await unpack(FIRST_FORMAT, server.root);
    await refuses(server, THIS_VERSION, /cannot be held.*copy the data directory/, HOLD);
  });
});
