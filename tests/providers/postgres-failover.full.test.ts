// @covers platform/database
/** Tests a PARLEY_POSTGRES_URL with several hosts against a real primary and its streaming standby. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { checkDatabase } from '../../platform/database/database-check.ts';
import { Database } from '../../platform/database/database.ts';
import { migrate } from '../../platform/database/migrate.ts';
import { PASSWORD, PostgresUnderTest } from '../log-engines/postgres-under-test.ts';

const MIGRATIONS = [{ number: 1, name: 'notes', sql: 'create table notes (note text)' }];
const INSERT = {
  name: 'insert',
  text: 'insert into notes values ($1) returning inet_server_port()',
};
const SELECT = { name: 'select', text: 'select note from notes order by note', isRead: true };
const NO_PRIMARY = { message: /no host .* is a reachable primary/, retryAfterMs: 1_000 };

function formatUrl(servers: readonly PostgresUnderTest[], password = PASSWORD): string {
  const hosts = servers.map(({ port }) => `127.0.0.1:${port}`).join();
  return `postgresql://parley:${encodeURIComponent(password)}@${hosts}/postgres?sslmode=disable&target_session_attrs=read-write`;
}

async function runDoctorCheck(servers: readonly PostgresUnderTest[]): Promise<string> {
  return (await checkDatabase({ url: formatUrl(servers) }))?.cause ?? 'ok';
}

/** Returns the port of the server that stored the note. */
async function write(database: Database, note: string): Promise<unknown> {
  return (await database.query(INSERT, [note]))[0]?.['inet_server_port'];
}

async function changeSetting(
  server: PostgresUnderTest,
  name: string,
  value: string,
): Promise<void> {
  await server.query(`alter system set ${name} = '${value}'`);
  await server.query('select pg_reload_conf()');
  await waitFor(async () => (await server.query(`show ${name}`))[0]?.[name] === value);
}

describe('an accounts database with several hosts', () => {
  const databases: Database[] = [];
  let first: PostgresUnderTest;
  let second: PostgresUnderTest;

  function open(url: string): Database {
    // The deadline is longer than the test, so only the failover can end a statement on the frozen server.
    const database = new Database({ target: { url }, poolMax: 2, queryDeadlineMs: 600_000 });
    databases.push(database);
    return database;
  }

  before(async () => {
    [first, second] = await PostgresUnderTest.createPair();
  });
  after(async () => {
    await Promise.all([first.kill(), second.kill()]);
    await Promise.all(databases.map((database) => database.stop()));
    await Promise.all([first.remove(), second.remove()]);
  });

  it('follows the primary when it becomes read-only, freezes or dies', async () => {
    const database = open(formatUrl([second, first]));
    assert.deepEqual(await migrate(database, MIGRATIONS), [1]);
    assert.equal(await write(database, 'a'), first.port);
    assert.equal(await runDoctorCheck([second, first]), 'ok');
    assert.equal(await runDoctorCheck([first, first]), 'ok');
    await assert.rejects(
      write(open(formatUrl([second, first], 'wrong')), 'lost'),
      /password authentication failed/,
    );

    // A rejected write also ends the other connections to the read-only server.
    const sleep = { name: 'sleep', text: 'select pg_sleep(600)' };
    const sleeping = assert.rejects(database.query(sleep, []), /connection was lost/);
    await database.query(SELECT, []);
    await changeSetting(first, 'default_transaction_read_only', 'on');
    await assert.rejects(write(database, 'lost'), /read-only/);
    await sleeping;
    await assert.rejects(database.query(SELECT, []), NO_PRIMARY);
    assert.match(await runDoctorCheck([first, second]), /no host is a usable primary/);
    await changeSetting(first, 'default_transaction_read_only', 'off');
    assert.equal(await write(database, 'b'), first.port);

    // The former primary still accepts writes after the promotion, until it freezes.
    const idle = open(formatUrl([first, second]));
    await idle.query(SELECT, []);
    await second.promote();
    await changeSetting(second, 'synchronous_standby_names', '');
    assert.match(await runDoctorCheck([first, second]), /more than one server accepts writes/);
    // Open both connections now, so that no connection timeout reveals the frozen server.
    await database.session(() => database.query(SELECT, []));
    let reading: Promise<unknown> | undefined;
    const holdingLock = database.session(async (session) => {
      await session.run('begin; select pg_advisory_xact_lock(1)');
      first.freeze();
      reading = database.query(SELECT, []);
      await session.run('commit');
    });
    await assert.rejects(holdingLock, { reason: 'BACKEND_UNAVAILABLE' });
    assert.deepEqual(await reading, [{ note: 'a' }, { note: 'b' }]);
    assert.equal(await write(database, 'c'), second.port);
    assert.equal(await write(open(formatUrl([first, second])), 'd'), second.port);

    await first.kill();
    assert.match(
      await runDoctorCheck([first, second]),
      new RegExp(`:${first.port}: the connection was refused.*primary 127.0.0.1:${second.port}`),
    );
    assert.equal(await write(idle, 'e'), second.port);
    await second.kill();
    await assert.rejects(database.query(SELECT, []), NO_PRIMARY);
  });
});
