// @covers server/accounts services/recovery/ownership services/recovery/migration services/recovery/inventory
/** Tests the stores that name the right installation but lack its data. Each test gets a copy of one stopped server. */
import assert from 'node:assert/strict';
import { cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, beforeEach, describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { withDatabase } from '../../services/recovery/ownership/database-guard.ts';
import { StoreGuard } from '../../services/recovery/ownership/store-guard.ts';
import { findUncopiedDatabase } from '../../services/upgrades/database-probes.ts';
import { loadConfig, type LoadedConfig } from '../../platform/config/config.ts';
import { adoptStore } from '../../services/recovery/migration/adopt-store.ts';
import {
  migrateNode,
  type MigrationReport,
} from '../../services/recovery/migration/migrate-node.ts';
import {
  withConfiguredDatabase,
  withStoppedNode,
} from '../../services/recovery/migration/stopped-node.ts';
import { claimFileStore } from '../../services/recovery/ownership/file-store-guard.ts';
import { openFileStore } from '../../services/recovery/ownership/open-file-store.ts';
import { writeDatabaseOwner } from '../../services/recovery/inventory/ownership.ts';
import { toStorageKey } from '../../services/media/file-names.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';
import { MediaClient, sha256 } from '../harness/users/media-client.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { ExternalPostgres, query } from './external-postgres.ts';
import { readUsedStores } from '../../services/recovery/ownership/used-stores.ts';

const PLAIN = { mimeType: 'application/octet-stream' };
const NO_ACCOUNTS = /does not contain this installation's accounts/;

describe('stale stores', () => {
  const server = new ServerUnderTest({ env: { PARLEY_SHARDS: '2' } });
  const cli = new BackupRunner(server);
  const postgres = new ExternalPostgres();
  const [saved, local] = [join(server.root, 'saved'), join(server.dataDir, 'media')];
  let [url, key, databases] = ['', '', 0];

  function load(env = {}): LoadedConfig {
    const sources = { flags: [], workingDir: server.root, readText: () => '' };
    return loadConfig({
      ...sources,
      env: { ...server.settings, ...env },
      readSettingsFile: () => ({}),
    });
  }

  function migrate(env: object = { PARLEY_POSTGRES_URL: url }): Promise<MigrationReport> {
    const { config, origins } = load(env);
    return migrateNode(config, origins, {
      allowMissingFiles: true,
      startStage: () => () => undefined,
    });
  }

  function checkAtStartup(): Promise<void> {
    return withStoppedNode(load({ PARLEY_POSTGRES_URL: url }).config, async (node) => {
      const guard = new StoreGuard({
        ...node,
        log: NOOP_LOGGER,
        listNodes: async () => ({ nodes: [] }),
        isServing: () => false,
        onFatal: () => undefined,
      });
      await guard.start();
      await guard.checkStores({ url });
    });
  }

  function claimAsNewNode(): Promise<void> {
    return withStoppedNode(load().config, ({ clusterId }) =>
      withDatabase({ url }, (database) => writeDatabaseOwner(database, { clusterId })),
    );
  }

  before(async () => {
    await server.start();
    const ana = await MediaClient.signUp(server, 'ana');
    const bytes = Buffer.alloc(1000);
    key = toStorageKey(await ana.upload(bytes, PLAIN));
    const hold = await cli.run(['hold', 'add', 'ana', '--reason', 'case']);
    assert.equal(hold.code, 0, hold.output);
    const declared = { ...PLAIN, sha256: sha256(sha256(bytes)).toString('base64') };
    await ana.requestOk(`DELETE /v1/media/${(await ana.create(bytes, declared)).mediaId}`);
    await server.stop();
    cpSync(server.dataDir, saved, { recursive: true, filter: () => true });
  });
  beforeEach(async () => {
    rmSync(server.dataDir, { recursive: true });
    // With a filter, the copy keeps the directory modes, which PostgreSQL checks.
    cpSync(saved, server.dataDir, { recursive: true, filter: () => true });
    url = await postgres.create(`stale${++databases}`);
  });
  after(() => Promise.all([server.remove(), postgres.remove()]));

  it('a database that a new node claimed is refused until it is a copy', async () => {
    await claimAsNewNode();
    await assert.rejects(checkAtStartup(), NO_ACCOUNTS);
    assert.equal((await migrate()).database?.users, 1);
    // A copy by pg_dump has no migration ID, so only its signing keys identify it.
    await claimAsNewNode();
    rmSync(join(server.dataDir, 'stores.json'));
    await checkAtStartup();
    rmSync(join(server.dataDir, 'stores.json'));
    await query(url, 'update identity_keys set public_key = reverse(public_key)');
    await assert.rejects(checkAtStartup(), NO_ACCOUNTS);
  });

  it('the copy is refused after a rollback, until it is adopted', async () => {
    await migrate();
    await adoptStore(load().config, 'database');
    await assert.rejects(checkAtStartup(), /outdated copy/);
    await assert.rejects(migrate(), /outdated copy/);
    await adoptStore(load({ PARLEY_POSTGRES_URL: url }).config, 'database');
    await checkAtStartup();
  });

  it('a share with a valid marker is refused without the local files', async () => {
    const share = join(server.root, 'partial');
    cpSync(join(local, 'parley-owner.json'), join(share, 'parley-owner.json'));
    const { config } = load({ PARLEY_MEDIA_DIR: share });
    const claim = withStoppedNode(config, (node) =>
      withConfiguredDatabase(config, async (database) =>
        claimFileStore(
          { ...node, log: NOOP_LOGGER },
          await openFileStore(config, node.secret),
          database,
        ),
      ),
    );
    await assert.rejects(claim, /does not contain this installation's files/);
  });

  it('a backup refuses the moved database, and accepts the new one', async () => {
    await migrate();
    const args = ['backup', 'to', join(server.root, 'backups')];
    assert.match((await cli.run(args)).output, /embedded database is out of date/);
    const { code, output } = await cli.run(args, { PARLEY_POSTGRES_URL: url });
    assert.equal(code, 0, output);
  });

  it('a migration refuses the embedded database that a released conversion kept', async () => {
    rmSync(join(server.dataDir, 'stores.json'));
    writeFileSync(join(server.dataDir, 'known-keys.json'), '{}');
    await assert.rejects(migrate(), /may be out of date/);
  });

  it('doctor accepts a switch from an embedded database without accounts', async () => {
    const { config } = load();
    await withConfiguredDatabase(config, (database) =>
      database.shortSession((session) => session.run('delete from users')),
    );
    await checkAtStartup();
    await query(url, "create table identity_keys as select now() + '1 hour' as created_at");
    assert.deepEqual(
      await withDatabase({ url }, (database) =>
        findUncopiedDatabase(database, config, readUsedStores(config.dataDir)),
      ),
      [],
    );
  });

  it('an upload that was canceled under a legal hold is not a missing file', async () => {
    const { files } = await migrate({ PARLEY_MEDIA_DIR: join(server.root, 'share') });
    assert.deepEqual([files?.files, files?.missing], [1, 0]);
  });

  it('a merge keeps a damaged file', async () => {
    const part = join(local, key.slice(-2), `${key}.1`);
    writeFileSync(part, readFileSync(part).fill(0, 100, 200));
    await migrate({ PARLEY_MEDIA_DIR: local });
    assert.ok(existsSync(part));
  });

  it('the destination variables are not unknown settings', () => {
    assert.deepEqual(load({ PARLEY_MIGRATE_TO_POSTGRES: url }).warnings, []);
  });
});
