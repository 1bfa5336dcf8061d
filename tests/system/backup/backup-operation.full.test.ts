// @covers services/recovery/backup cli/backup server/workers/backup
/** Tests restores that must be rejected, and scheduled backups. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { BackupRunner } from './backup-runner.ts';
import { MediaClient, createRandomBytes } from '../../harness/users/media-client.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

describe('operating backups', () => {
  const server = new ServerUnderTest();
  const kit = new BackupRunner(server);

  before(async () => {
    await server.start();
    const ana = await MediaClient.signUp(server, 'ana');
    const bob = await MediaClient.signUp(server, 'bob');
    await ana.send(`direct:${bob.userId}`, await ana.upload(createRandomBytes(300_000)));
    await kit.create();
  });
  after(() => server.remove());

  it('nothing is restored over existing data or with a different key', async () => {
    assert.match((await kit.run(['restore', kit.place])).output, /in use by process/);
    const other = join(server.root, 'other');
    const to = { PARLEY_DATA_DIR: join(other, 'data') };
    mkdirSync(other);
    const rejection = async (more = {}): Promise<string> =>
      (await kit.run(['restore', kit.place], { ...to, ...more })).output;
    assert.match(await rejection(), /other\/data\.key is missing: restore your saved copy/);
    writeFileSync(join(other, 'data.key'), readFileSync(`${server.dataDir}.key`));
    const stranger = new ServerUnderTest();
    await stranger.start();
    await stranger.stop();
    const theirs = { PARLEY_KEY_FILE: `${stranger.dataDir}.key` };
    assert.match(await rejection(theirs), /does not match the backup from/);
    const theirBackup = new BackupRunner(stranger).run(['backup', 'to', kit.place]);
    assert.match((await theirBackup).output, /holds the backups of another server/);
    await stranger.remove();
    assert.ok(!existsSync(to.PARLEY_DATA_DIR) || readdirSync(to.PARLEY_DATA_DIR).length === 0);
    assert.match(
      (await kit.run(['restore', kit.place, '--at', '2001-01-01'], to)).output,
      /the oldest/,
    );
    assert.match(
      (await kit.run(['restore', kit.place, '--at', 'noon'], to)).output,
      /Expected a time/,
    );
  });

  it('a server creates and tests backups automatically', async function () {
    this.timeout(400_000);
    await server.stop();
    const settings = { PARLEY_BACKUP_TO: join(server.root, 'own'), PARLEY_BACKUP_MS: '1000' };
    await server.start(settings);
    const metric = async (name: string): Promise<number> => {
      const page = await (await fetch(`${server.url}/metrics`)).text();
      return Number(new RegExp(`^${name} (.*)$`, 'm').exec(page)?.[1] ?? Number.NaN);
    };
    await waitFor(async () => (await metric('parley_backup_age_seconds')) < 60, 'one', {
      timeoutMs: 100_000,
    });
    assert.equal(await metric('parley_backup_failed'), 0);
    const list = async (): Promise<string> => (await kit.run(['backup', 'list'], settings)).out;
    await waitFor(async () => /passed on/.test(await list()), 'a test', { timeoutMs: 150_000 });
    writeFileSync(join(server.root, 'own', 'backups.json'), '{"format":1,"owner":"aa 1"}');
    await waitFor(async () => (await metric('parley_backup_failed')) === 1, 'a failure', {
      timeoutMs: 100_000,
    });
    const { code, out } = await kit.run(['doctor'], settings);
    assert.equal(code, 1);
    assert.match(out, /the last backup, on .*, failed: .* holds the backups of another server/);
  });
});
