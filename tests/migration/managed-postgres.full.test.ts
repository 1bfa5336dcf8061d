// @covers platform/database/migrate services/accounts/identity/users/accounts-dump services/recovery/backup/restore/restore-database-checks services/recovery/migration/database-move
/** Tests backups, restores and migrations under the restrictions of a database that someone else administers. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { after, before, describe, it } from 'mocha';
import { deliberatePause } from '../../core/testing/deliberate-pause.ts';
import { withDatabase } from '../../services/recovery/ownership/database-guard.ts';
import { formatPostgresUrl } from '../../platform/postgres/embedded-postgres.ts';
import { inTransaction, NO_TIMEOUT } from '../../platform/database/migrate.ts';
import { dumpAccounts } from '../../services/accounts/identity/users/accounts-dump.ts';
import { Secret } from '../../platform/system/secret.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { ExternalPostgres, query } from './external-postgres.ts';

const LIMIT_MS = 1000;

describe('a managed PostgreSQL server', () => {
  const postgres = new ExternalPostgres();
  const server = new ServerUnderTest({ env: { PARLEY_SHARDS: '2' } });
  const cli = new BackupRunner(server);
  const limited = { url: '' };

  before(async () => {
    limited.url = await postgres.create('limited');
    await query(limited.url, 'create table parley_migrations as select 1 as number');
    for (const name of ['statement', 'transaction', 'idle_in_transaction_session'])
      await postgres.run(`alter database limited set ${name}_timeout = ${LIMIT_MS}`);
    await server.start();
    await cli.create();
    await server.stop();
  });
  after(() => Promise.all([server.remove(), postgres.remove()]));

  it('lets a dump wait for a slow destination', async () => {
    await assert.doesNotReject(
      withDatabase(limited, (database) =>
        dumpAccounts(database, [{ schema: '', migrations: [] }], () =>
          deliberatePause(LIMIT_MS * 1.5, 'a slow destination'),
        ),
      ),
    );
  });

  it('lifts its time limits for a bulk transaction only', async () => {
    const rows = await withDatabase(limited, (database) =>
      database.session(async (session) => {
        await inTransaction(session, () => session.run('select pg_sleep(1.5)'), NO_TIMEOUT);
        return session.run('show transaction_timeout');
      }),
    );
    assert.deepEqual(rows, [{ transaction_timeout: '1s' }]);
  });

  it('fails a dry run unless the database uses UTF8', async () => {
    const url = await postgres.create(
      'latin',
      "template0 encoding 'LATIN1' locale_provider libc locale 'C'",
    );
    const { output } = await cli.run(['migrate', '--to-postgres', url, '--dry-run']);
    assert.match(output, /uses the encoding LATIN1/);
  });

  it('names a missing privilege, and then restores without a superuser', async () => {
    const admin = await postgres.create('locked');
    const connection = await postgres.run("create role app login password 'app-secret'");
    await query(
      admin,
      `revoke all on database locked from public; grant connect, create on database locked to app;
       grant create on schema public to app`,
    );
    const url = formatPostgresUrl({
      ...connection,
      database: 'locked',
      user: 'app',
      password: new Secret('app-secret'),
    });
    const restore = (): ReturnType<BackupRunner['run']> =>
      cli.run(['restore', cli.place], { PARLEY_POSTGRES_URL: url });
    rmSync(server.dataDir, { recursive: true });
    assert.match((await restore()).output, /GRANT TEMPORARY/);
    await postgres.run('grant temporary on database locked to app');
    const { code, output } = await restore();
    assert.equal(code, 0, output);
  });
});
