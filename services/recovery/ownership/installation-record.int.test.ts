import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { REAL_RANDOM } from '../../../platform/system/real-time.ts';
import { Secret } from '../../../platform/system/secret.ts';
import { openKeyFile } from '../../../storage-engine/key-file.ts';
import { OWNER_FILE } from '../backup/contract.ts';
import { assertNoVanishedData, recordInstallation } from './installation-record.ts';

describe('a start without data', () => {
  let [root, dataDir, keyFile] = ['', '', ''];
  const createKey = () => openKeyFile(keyFile, { isDataDirectoryNew: true, random: REAL_RANDOM });
  const record = () => recordInstallation({ dataDir, keyFile }, NOOP_LOGGER);
  const check = (backupTo = '') =>
    assertNoVanishedData({ dataDir, keyFile, backupTo: new Secret(backupTo) }, {});

  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'parley-installation-'));
    [dataDir, keyFile] = [join(root, 'data'), join(root, 'data.key')];
  });
  afterEach(() => rmSync(root, { recursive: true }));

  it('is allowed without a key file, and with one that has never served', async () => {
    await check();
    createKey();
    await check('off');
  });

  it('is refused once the key file has served, until its record is deleted', async () => {
    createKey();
    record();
    const message = /data is missing or empty.*mount.*restore.*delete \S+data.key.installation$/;
    await assert.rejects(check(), { message, retryAfterMs: 5000 });
    assert.deepEqual(readdirSync(root).toSorted(), ['data.key', 'data.key.installation']);
    mkdirSync(join(dataDir, 'lost+found'), { recursive: true });
    await assert.rejects(check(), message);
    writeFileSync(`${keyFile}.installation`, '');
    await assert.rejects(check(), message);
    rmSync(`${keyFile}.installation`);
    await check();
  });

  it('is allowed with a new key file, which then replaces the record', async () => {
    createKey();
    record();
    rmSync(keyFile);
    await check();
    createKey();
    await check();
    record();
    await assert.rejects(check(), /belongs to an existing installation/);
  });

  it('is refused if the record could not be stored next to the key file', async () => {
    // Root can write to a read-only folder, but no name can be this long.
    keyFile = join(root, 'k'.repeat(230));
    createKey();
    record();
    await assert.rejects(check(), /delete \S+\/data.installation$/);
  });

  it('is refused while the destination cannot be read, because it may hold backups', async () => {
    const backups = join(root, 'backups');
    writeFileSync(backups, 'not a folder');
    const message = /cannot be read \(ENOTDIR.*may hold.*PARLEY_BACKUP_TO/;
    await assert.rejects(check(backups), { message, retryAfterMs: 5000 });
    await assert.rejects(check('s3://bucket'), /credentials are missing/);
    createKey();
    record();
    await assert.rejects(check(backups), /belongs to an existing installation/);
    mkdirSync(dataDir);
    writeFileSync(join(dataDir, 'cluster.json'), '{}');
    await check(backups);
  });

  it('is refused if the destination holds backups, even without a key file', async () => {
    const backups = join(root, 'backups');
    await check(backups);
    mkdirSync(backups);
    writeFileSync(join(backups, OWNER_FILE), '{"format":1,"owner":"aa 1"}');
    await assert.rejects(check(backups), /holds the backups.*PARLEY_BACKUP_TO to another folder$/);
    mkdirSync(dataDir);
    writeFileSync(join(dataDir, 'cluster.json'), '{}');
    await check(backups);
  });
});
