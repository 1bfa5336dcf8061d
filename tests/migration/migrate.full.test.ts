// @requires minio
// @no-rerun
// @covers services/recovery/migration services/recovery/inventory cli/migrate-
/** Moves one installation from its embedded stores to external ones, and then on to others. The tests run in order. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { mock } from 'node:test';
import { fileURLToPath } from 'node:url';
import { after, before, describe, it } from 'mocha';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { withDatabase } from '../../services/recovery/ownership/database-guard.ts';
import { loadConfig } from '../../platform/config/config.ts';
import { readSettingsFile } from '../../platform/config/settings-file.ts';
import { Handover } from '../../services/recovery/migration/handover.ts';
import {
  migrateNode,
  type MigrationOptions,
  type MigrationReport,
} from '../../services/recovery/migration/migrate-node.ts';
import { withConfiguredDatabase } from '../../services/recovery/migration/stopped-node.ts';
import { readDatabaseOwner } from '../../services/recovery/inventory/ownership.ts';
import { findUndeclaredState } from '../../services/recovery/inventory/testing/undeclared-state.ts';
import { toStorageKey } from '../../services/media/file-names.ts';
import {
  ChatPair,
  FREQUENT_SNAPSHOTS,
  isTrimmed,
  loseDisk,
} from '../log-engines/snapshot-fixture.ts';
import { buildUrl, PostgresUnderTest } from '../log-engines/postgres-under-test.ts';
import { S3UnderTest } from '../s3/s3-under-test.ts';
import { waitForExit } from '../harness/cli.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';
import { assertStartFails } from '../system/process/lifecycle-checks.ts';
import { MediaClient } from '../harness/users/media-client.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { countTables, ExternalPostgres, query } from './external-postgres.ts';

const PARLEY = fileURLToPath(new URL('../../tools/parley.ts', import.meta.url));
const PLAIN = { mimeType: 'application/octet-stream' };
const WAIT = { timeoutMs: 60_000 };

function migrate(
  server: ServerUnderTest,
  options: Partial<MigrationOptions>,
  env = {},
): Promise<MigrationReport> {
  const { config, origins } = loadConfig({
    flags: [],
    env: { ...server.settings, ...env },
    workingDir: server.root,
    readText: () => '',
    readSettingsFile,
  });
  return migrateNode(config, origins, { startStage: () => () => undefined, ...options });
}

function getPartPath(directory: string, mediaId: string): string {
  const key = toStorageKey(mediaId);
  return join(directory, key.slice(-2), `${key}.1`);
}

describe('parley migrate', () => {
  const server = new ServerUnderTest({
    env: {
      PARLEY_SHARDS: '2',
      PARLEY_PROJECTIONS: 'on',
      PARLEY_RATE_LIMITS: 'off',
      PARLEY_WEBHOOK_PRIVATE: 'on',
    },
  });
  const second = new ServerUnderTest({ program: [PARLEY] });
  const cli = new BackupRunner(server);
  const postgres = new ExternalPostgres();
  const bucket = new S3UnderTest();
  const [local, toMediaDir] = [join(server.dataDir, 'media'), join(server.root, 'share')];
  const files = new Map<string, Buffer>();
  let ana: MediaClient;
  let [toPostgres, deleted, damaged, unfinished, address] = ['', '', '', '', ''];

  async function upload(size: number): Promise<string> {
    const bytes = randomBytes(size);
    const mediaId = await ana.upload(bytes, PLAIN);
    files.set(mediaId, bytes);
    return mediaId;
  }

  async function assertFiles(user: MediaClient): Promise<void> {
    for (const [mediaId, bytes] of files) {
      const { url } = await user.requestOk(`GET /v1/media/${mediaId}`);
      assert.ok(bytes.equals(await user.download(url)), mediaId);
    }
  }

  async function run(args: readonly string[], env = {}): Promise<string> {
    const { code, out, output } = await cli.run(args, env);
    assert.equal(code, 0, output);
    return out;
  }

  before(async () => {
    writeFileSync(`${server.dataDir}.env`, '# Ours\nPARLEY_SIGNUP=open');
    [toPostgres] = await Promise.all([postgres.create('first'), server.start(), bucket.start()]);
    address = `127.0.0.1:${await findFreePort()}`;
    ana = await MediaClient.signUp(server, 'ana');
    await run(['webhook', 'add', `${server.url}/hook`, '--topic', 'media-events']);
    [deleted, damaged] = [await upload(1000), await upload(1000)];
    await ana.send(`direct:${ana.userId}`, await upload(9_000_000));
    unfinished = (await ana.create(Buffer.from('later'), PLAIN)).mediaId;
  });
  after(async () => {
    await Promise.all([server.remove(), second.remove()]);
    await Promise.all([postgres.remove(), bucket.remove()]);
  });

  it('names the cause of each mistake', async () => {
    await assert.rejects(migrate(server, { toPostgres }), /in use by process/);
    await server.stop();
    symlinkSync(local, join(server.root, 'alias'));
    for (const [options, cause] of [
      [{}, /name a destination/],
      [{ toPostgres: '' }, /a destination is empty/],
      [{ toPostgres: 'mysql://db' }, /--to-postgres: must be a postgresql/],
      [
        { toPostgres: toPostgres.replace('/first', '/absent') },
        /destination database.*does not exist/,
      ],
      [{ toPostgres, address }, /need a shared file store/],
      [{ toMediaDir, address }, /set --to-postgres/],
      [{ toPostgres, toMediaDir, address: '127.0.0.1' }, /host and port/],
      [{ toMediaDir: local }, /inside the data directory/],
      [{ toMediaDir: join(server.root, 'alias') }, /under another name/],
      [{ toMediaDir: join(toMediaDir, 'deep') }, /mount or create it/],
      [{ toMediaS3: `${bucket.url}-absent` }, /store http:\/\/127.*NoSuchBucket/],
    ] as const)
      await assert.rejects(migrate(server, options), cause);
  });

  it('writes nothing in a dry run, and reports missing files and overriding settings', async () => {
    const options = { toPostgres, toMediaDir, address, dryRun: true };
    const part = getPartPath(local, damaged);
    renameSync(part, `${part}.aside`);
    await assert.rejects(migrate(server, options), new RegExp(`1 of 3 .*${damaged}`));
    const report = await migrate(
      server,
      { ...options, allowMissingFiles: true },
      { PARLEY_MEDIA_DIR: local },
    );
    renameSync(`${part}.aside`, part);
    assert.deepEqual(
      [report.database?.users, report.files?.files, report.files?.missingIds],
      [1, 2, [damaged]],
    );
    assert.match(report.warnings.join(), /PARLEY_MEDIA_DIR is set in the environment/);
    assert.deepEqual([await countTables(toPostgres), existsSync(toMediaDir)], [0, false]);
  });

  it('warns that the export of a waiting import does not move', async () => {
    const { config } = loadConfig({
      flags: [],
      env: server.settings,
      workingDir: server.root,
      readText: () => '',
    });
    const run = (statement: string): Promise<unknown> =>
      withConfiguredDatabase(config, (database) =>
        database.shortSession((session) => session.run(statement)),
      );
    await run(`insert into import_jobs (job_id, state, details, upload_id, size_bytes, expires_at)
      values ('', 'ready', '', '', 1, 'infinity')`);
    const { warnings } = await migrate(server, { toMediaDir, dryRun: true });
    await run('delete from import_jobs');
    assert.match(warnings.join(), /import is waiting, and its uploaded export does not move/);
  });

  it('resumes after a kill, with the changes that the server made in between', async () => {
    const args = ['migrate', '--to-media-dir', toMediaDir, '--json'];
    const env = { PARLEY_MIGRATE_TO_POSTGRES: toPostgres };
    // The first run creates the tables, so that a lock can hold the second run in the middle of its copy.
    await assert.rejects(
      migrate(server, {
        toPostgres,
        toMediaDir,
        startStage: (label) =>
          label === 'tables verified' ? assert.fail('interrupted') : () => undefined,
      }),
      /interrupted/,
    );
    await query(toPostgres, 'truncate users cascade');
    await withDatabase({ url: toPostgres }, (database) =>
      database.session(async (session) => {
        await session.run('begin; lock parley_webhooks.webhooks');
        const child = cli.start(args, env);
        const exited = waitForExit(child);
        await waitFor(
          async () =>
            (await query(toPostgres, 'select from pg_locks where not granted')).length > 0,
          'the copy to reach the locked table',
          WAIT,
        );
        child.kill('SIGKILL');
        await exited;
      }),
    );
    await assertStartFails(server, [/incomplete copy.*parley migrate/], {
      PARLEY_POSTGRES_URL: toPostgres,
    });

    await server.start();
    await MediaClient.signUp(server, 'bob');
    await ana.requestOk(`DELETE /v1/media/${deleted}`);
    files.delete(deleted);
    await upload(2000);
    await server.stop();
    const part = getPartPath(toMediaDir, damaged);
    writeFileSync(part, readFileSync(part).fill(0, 100, 200));
    assert.ok(existsSync(getPartPath(toMediaDir, deleted)));

    const report = JSON.parse(await run(args, env)) as MigrationReport;
    assert.deepEqual([report.database?.users, report.files?.files], [2, 3]);
    assert.ok(!existsSync(getPartPath(toMediaDir, deleted)));
    assert.ok(existsSync(getPartPath(local, damaged)));
    assert.match(readFileSync(report.settingsFile, 'utf8'), /^# Ours\nPARLEY_SIGNUP=open\nPARLEY_/);
    await server.start();
    await assertFiles(ana);
    assert.match(await run(['webhook', 'list']), /\/hook/);
    await server.stop();
  });

  it('has nothing to do when repeated, and leaves old stores that a server refuses', async () => {
    const report = await migrate(server, { toPostgres, toMediaDir });
    assert.deepEqual([report.database, report.files], [undefined, undefined]);
    await assertStartFails(server, [/embedded database is out of date/], {
      PARLEY_POSTGRES_URL: '',
    });
    await assertStartFails(server, [/media is out of date/], { PARLEY_MEDIA_DIR: '' });
    for (const name of ['postgres', 'media'])
      rmSync(join(server.dataDir, name), { recursive: true });
  });

  it('moves between external stores, and never leaves both databases usable when the switch is interrupted', async () => {
    const from = toPostgres;
    toPostgres = await postgres.create('second');
    const options = { toPostgres, toMediaS3: bucket.url, address };
    await query(from, "select setval('parley_events.recorded_number_seq', 5000)");
    for (const step of ['begin', 'commit', 'activate'] as const)
      for (const lastCall of [0, 1]) {
        const original = Handover.prototype[step];
        const stub = mock.method(Handover.prototype, step);
        stub.mock.mockImplementationOnce(async function (this: Handover) {
          await original.call(this);
          assert.fail('interrupted');
        }, lastCall);
        await assert
          .rejects(migrate(server, options), /interrupted/)
          .finally(() => stub.mock.restore());
        const owners = await Promise.all(
          [from, toPostgres].map((url) => withDatabase({ url }, readDatabaseOwner)),
        );
        assert.ok(
          owners.filter((owner) => owner && !owner.state).length <= 1,
          `${step} ${lastCall}`,
        );
      }
    await migrate(server, options);
    assert.deepEqual(
      await query(toPostgres, 'select last_value from parley_events.recorded_number_seq'),
      [{ last_value: '5000' }],
    );
    await server.start();
    await assertFiles(ana);
  });

  it('lets an unfinished upload continue in the new store', async () => {
    const bytes = Buffer.from('later');
    const { parts, partBytes } = await ana.openUpload(unfinished, bytes);
    for (const part of parts) assert.equal(await ana.putPart(part, bytes, partBytes), 200);
    await ana.requestOk(`POST /v1/media/${unfinished}:complete`, {});
    files.set(unfinished, bytes);
  });

  it('prepares a first node, whose stores a joining node inherits and cannot replace', async () => {
    const printed = await run(['node', 'add', `127.0.0.1:${await findFreePort()}`]);
    second.command = [...second.command, ...printed.trim().split(' ').slice(1)];
    const empty = await postgres.create('empty');
    await assert.rejects(
      second.start({ PARLEY_POSTGRES_URL: empty }),
      /does not contain this installation's accounts/,
    );
    assert.equal(await countTables(empty), 0);
    await second.start();
    await assertFiles(ana.withServer(second));
    await server.stop();
    await assert.rejects(migrate(server, { toPostgres: empty }), /node 2 is running/);
  });

  it('leaves only declared state, and the check finds anything else', async () => {
    await query(toPostgres, 'create table parley_push.extra ()');
    for (const folder of [second.dataDir, toMediaDir]) writeFileSync(join(folder, 'extra'), '');
    const state = {
      dataDirs: [server.dataDir, second.dataDir],
      mediaDir: toMediaDir,
      bucketKeys: await bucket.listKeys(),
    };
    assert.deepEqual(
      await withDatabase({ url: toPostgres }, (database) =>
        findUndeclaredState({ database, ...state }),
      ),
      ['table parley_push.extra', 'data directory entry extra', 'file store object extra'],
    );
  });
});

describe('parley migrate with a log engine', () => {
  let postgres: PostgresUnderTest;
  let server: ServerUnderTest;
  after(async () => {
    await server.remove();
    await postgres.remove();
  });

  it('moves the snapshots, from which the node recovers after losing its disk', async () => {
    postgres = await PostgresUnderTest.createPrimary();
    const url = buildUrl([postgres]);
    server = new ServerUnderTest({
      env: {
        ...FREQUENT_SNAPSHOTS,
        PARLEY_LOG_URL: url,
        PARLEY_POSTGRES_URL: url.replace(/&schema=.*/, ''),
      },
    });
    await server.start();
    const chat = await ChatPair.create(server);
    await chat.sendUntil(() => isTrimmed(postgres, 'parley_log'));
    await server.stop();
    await migrate(server, { toMediaDir: join(server.root, 'share') });
    await loseDisk(server);
    await server.start();
    await chat.assertContinues();
  });
});
