// @requires git-history
// @covers server/accounts platform/data-directory services/recovery/migration services/recovery/inventory services/recovery/ownership
/** Starts a released installation on the wrong stores. The tests run in order. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';
import { assertStartFails } from '../system/process/lifecycle-checks.ts';
import { MediaClient } from '../harness/users/media-client.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { CURRENT_VERSION, extractRelease } from '../upgrade/versions.ts';
import { countTables, ExternalPostgres } from './external-postgres.ts';

const PLAIN = { mimeType: 'application/octet-stream' };
const NO_ACCOUNTS = /does not contain this installation's accounts.*parley migrate/;
const NO_FILES = /does not contain this installation's files.*parley migrate/;
const WAIT = { timeoutMs: 60_000 };

describe('the owner of a database and a file store', () => {
  const server = new ServerUnderTest({ env: { PARLEY_SHARDS: '2' } });
  const other = new ServerUnderTest({ env: { PARLEY_SHARDS: '2' } });
  const cli = new BackupRunner(server);
  const postgres = new ExternalPostgres();
  const share = join(server.root, 'share');
  const env = { PARLEY_POSTGRES_URL: '', PARLEY_MEDIA_DIR: share };
  let release: readonly string[];
  let ana: MediaClient;
  let mediaId = '';

  async function assertServes(settings: Record<string, string>): Promise<void> {
    await server.start(settings);
    const { url } = await ana.requestOk(`GET /v1/media/${mediaId}`);
    assert.equal(String(await ana.download(url)), 'contents');
    await server.stop();
  }

  async function run(...args: string[]): Promise<void> {
    const { code, output } = await cli.run(args, env);
    assert.equal(code, 0, output);
  }

  before(async () => {
    mkdirSync(share);
    [env.PARLEY_POSTGRES_URL, release] = await Promise.all([
      postgres.create('ours'),
      extractRelease('e89b1c86'),
    ]);
    server.command = release;
    await server.start();
    ana = await MediaClient.signUp(server, 'ana');
    mediaId = await ana.upload(Buffer.from('contents'), PLAIN);
    await server.stop();
    server.command = CURRENT_VERSION;
  });
  after(async () => {
    await Promise.all([server.remove(), other.remove()]);
    await postgres.remove();
  });

  it('a released directory refuses empty stores, and writes nothing to them', async () => {
    await assert.rejects(server.start(env), NO_ACCOUNTS);
    await assert.rejects(server.start({ PARLEY_MEDIA_DIR: share }), NO_FILES);
    assert.match((await cli.run(['user', 'list'], env)).output, NO_ACCOUNTS);
    assert.deepEqual([await countTables(env.PARLEY_POSTGRES_URL), readdirSync(share)], [0, []]);
  });

  it('a released directory adopts its own stores', async () => {
    await assertServes({});
  });

  it('a conversion with "user copy" cannot leave the files behind', async () => {
    await run('user', 'copy');
    const cluster = {
      PARLEY_MEDIA_DIR: '',
      PARLEY_CLUSTER_NODES: `1=127.0.0.1:${await findFreePort()}`,
    };
    await assert.rejects(server.start({ ...env, ...cluster }), /has no file store.*parley migrate/);
    await run('migrate');
    await assertServes(env);
  });

  it('stores that were copied with other tools are accepted', async () => {
    cpSync(share, `${share}-copy`, { recursive: true });
    await assertServes({
      PARLEY_POSTGRES_URL: await postgres.create('copied', 'ours'),
      PARLEY_MEDIA_DIR: `${share}-copy`,
    });
  });

  it('another installation is refused, but may leave an unused embedded database', async () => {
    await assertStartFails(other, [/share belongs to another installation/], {
      PARLEY_MEDIA_DIR: share,
    });
    await assertStartFails(other, [/POSTGRES_URL belongs to another installation/], env);
    await other.start({ PARLEY_POSTGRES_URL: await postgres.create('theirs') });
    await other.stop();
  });

  it('a lost embedded database can be replaced by an empty one', async () => {
    rmSync(join(other.dataDir, 'postgres'), { recursive: true });
    await assertStartFails(other, [/parley adopt database/]);
    const { code, output } = await new BackupRunner(other).run(['adopt', 'database', '--yes']);
    assert.equal(code, 0, output);
    await other.start();
    await other.stop();
  });

  it('a bucket that is down at startup is checked before the first upload', async () => {
    let status = 503;
    const methods = new Set<string | undefined>();
    const bucket = createServer(({ method }, response) => {
      methods.add(method);
      response.writeHead(status).end();
    });
    await once(bucket.listen(0, '127.0.0.1'), 'listening');
    try {
      const { port } = bucket.address() as AddressInfo;
      await server.start({
        ...env,
        PARLEY_MEDIA_S3_URL: `http://key:secret@127.0.0.1:${port}/files`,
      });
      await waitFor(
        () => server.log.includes('the file store is unavailable'),
        'the warning',
        WAIT,
      );
      status = 404;
      await waitFor(
        async () => {
          // The server exits once the check has failed.
          await assert.rejects(ana.create(Buffer.from('more'), PLAIN), /UNAVAILABLE|hang up|ECONN/);
          return NO_FILES.test(server.log);
        },
        () => server.log,
      );
      assert.deepEqual([...methods], ['GET', 'HEAD']);
    } finally {
      await server.kill();
      bucket.close();
    }
  });

  it('an unmounted share is refused until it is adopted', async () => {
    renameSync(share, `${share}-lost`);
    mkdirSync(share);
    await assert.rejects(server.start(env), /mount it.*parley adopt files/);
    assert.equal(await server.stop(), 75, 'systemd retries until the share is mounted');
    assert.match((await cli.run(['adopt', 'files'], env)).output, /add --yes/);
    assert.deepEqual(readdirSync(share), []);
    await run('adopt', 'files', '--yes');
    await server.start(env);
    await server.stop();
  });

  it('a database that is down at startup and returns empty stops the server until it is adopted', async () => {
    await postgres.run('drop database ours');
    await server.start(env);
    await postgres.create('ours');
    await waitFor(
      () => NO_ACCOUNTS.test(server.log),
      () => server.log,
      WAIT,
    );
    await server.kill();
    assert.equal(await countTables(env.PARLEY_POSTGRES_URL), 0);
    await run('adopt', 'database', '--yes');
    await server.start(env);
    await (await MediaClient.signUp(server, 'ana')).upload(Buffer.from('new'), PLAIN);
  });
});
