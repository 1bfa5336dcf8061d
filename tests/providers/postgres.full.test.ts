// @requires pgbouncer
// @covers platform/database
/** Tests common PostgreSQL setup mistakes against a real server and a real PgBouncer. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { findFreePort } from '../../core/testing/free-port.ts';
import { checkDatabase } from '../../platform/database/database-check.ts';
import { Database } from '../../platform/database/database.ts';
import { migrate } from '../../platform/database/migrate.ts';
import { PostgresUnderTest } from '../log-engines/postgres-under-test.ts';
import { startPgBouncer, type PgBouncer } from './pgbouncer.ts';

const MIGRATIONS = [{ number: 1, name: 'one', sql: 'create table one ()' }];
const SELECT = { name: 'select', text: 'select 1' };

describe('the accounts database behind common setups', () => {
  const databases: Database[] = [];
  let postgres: PostgresUnderTest;
  let pooler: PgBouncer | undefined;

  const direct = (name: string, login = 'app:secret'): string =>
    `postgres://${login}@127.0.0.1:${postgres.port}/${name}?sslmode=disable`;
  const pooled = (name: string, login = 'app:secret'): string =>
    `postgres://${login}@127.0.0.1:${pooler?.port}/${name}?sslmode=disable`;
  const check = async (url: string): Promise<string> =>
    Object.values((await checkDatabase({ url })) ?? ['ok']).join('; ');
  function open(url: string): Database {
    const database = new Database({ target: { url }, poolMax: 1 });
    databases.push(database);
    return database;
  }

  before(async () => {
    postgres = await PostgresUnderTest.createPrimary();
    await postgres.query("create role app login password 'secret'");
    await postgres.query('create database owned owner app');
    await postgres.query('grant all on database postgres to app');
    const server = `host=127.0.0.1 port=${postgres.port} dbname=owned`;
    pooler = await startPgBouncer([
      `by_session = ${server} pool_mode=session`,
      `by_transaction = ${server} pool_mode=transaction`,
    ]);
  });
  after(async () => {
    await Promise.all(databases.map((database) => database.stop()));
    await pooler?.stop();
    await postgres.remove();
  });

  it('GRANT ALL ON DATABASE without schema privileges reports the missing grant', async () => {
    const expected = /permission denied \(42501\).*GRANT CREATE ON SCHEMA public/;
    await assert.rejects(migrate(open(direct('postgres')), MIGRATIONS), expected);
    assert.match(await check(direct('postgres')), expected);
  });

  it('a wrong login, database or port is reported', async () => {
    const readOnly = `${direct('owned')}&options=-cdefault_transaction_read_only%3Don`;
    const cases: [string, RegExp][] = [
      [direct('owned'), /^ok$/],
      [direct('owned', 'app:wrong'), /password authentication failed/],
      [direct('missing'), /database does not exist/],
      [direct('owned').replace('disable', 'require'), /does not support TLS/],
      [readOnly, /read-only/],
      [`postgres://app@127.0.0.1:${await findFreePort()}/owned`, /connection was refused/],
      [pooled('missing'), /no such database/],
      [pooled('by_session', 'app:wrong'), /authentication failed/],
    ];
    for (const [url, expected] of cases) assert.match(await check(url), expected);
  });

  it('PgBouncer works in session mode', async () => {
    assert.equal(await check(pooled('by_session')), 'ok');
    assert.deepEqual(await migrate(open(pooled('by_session')), MIGRATIONS), [1]);
  });

  it('PgBouncer in transaction mode without prepared statements is reported as the cause', async () => {
    const url = pooled('by_transaction');
    assert.match(await check(url), /pooler does not support prepared statements/);
    const [first, second] = [open(url), open(url)];
    await first.query(SELECT, []);
    await assert.rejects(second.query(SELECT, []), /pooler.*\(42P05\).*max_prepared_statements/);
    await second.session(async (session) => {
      // The transaction holds the server connection on which the statement was prepared.
      await session.run('begin');
      await assert.rejects(first.query(SELECT, []), /pooler.*\(26000\).*max_prepared_statements/);
      await session.run('rollback');
    });
  });
});
