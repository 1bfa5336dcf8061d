// @gate
/** Tests a real primary whose commits wait for a synchronous standby that does not exist. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'mocha';
import type pg from 'pg';
import { waitFor, waitForSuccess } from '../../core/testing/wait-for.ts';
import { Database } from '../../platform/database/database.ts';
import { migrate, runShortTransaction } from '../../platform/database/migrate.ts';
import { OutageMonitor } from '../../platform/database/outage-monitor.ts';
import { buildUrl, PostgresUnderTest } from '../log-engines/postgres-under-test.ts';

const INSERT = { name: 'insert', text: 'insert into notes default values' };
const SELECT = { name: 'select', text: 'select from notes', isRead: true };
const UNAVAILABLE = { reason: 'BACKEND_UNAVAILABLE' };
const WAITING = "from pg_stat_activity where wait_event = 'SyncRep'";

describe('a database that cannot commit', () => {
  const opened: { stop(): unknown }[] = [];
  let postgres: PostgresUnderTest;
  let admin: pg.Client;

  /** The default deadline is longer than the test. */
  function open(queryDeadlineMs = 600_000): Database {
    const target = { url: buildUrl([postgres]) };
    const database = new Database({ target, poolMax: 2, queryDeadlineMs });
    opened.push(database);
    return database;
  }

  const count = async (text: string): Promise<number> => (await admin.query(text)).rows.length;

  before(async () => {
    postgres = await PostgresUnderTest.createPrimary();
    admin = await postgres.connect();
    await admin.query("alter role parley set client_min_messages = 'error'");
    await migrate(open(), [{ number: 1, name: 'notes', sql: 'create table notes ()' }]);
  });
  afterEach(async () => {
    await postgres.setStandbyNames('');
    await Promise.all(opened.splice(0).map(async (one) => one.stop()));
    await waitFor(async () => (await count(`select ${WAITING}`)) === 0);
  });
  after(() => postgres.remove());

  it('does not report a canceled wait for the standby as a commit', async () => {
    await postgres.setStandbyNames('missing');
    const database = open();
    const writes = Promise.allSettled([
      database.query(INSERT, []),
      runShortTransaction(database, (session) => session.run(INSERT)),
    ]);
    await waitFor(async () => (await count(`select ${WAITING}`)) === 2);
    await admin.query(`select pg_cancel_backend(pid) ${WAITING}`);
    for (const write of await writes)
      assert.match(write.status === 'rejected' ? String(write.reason) : 'committed', /no standby/);
  });

  it('holds no more connections than its pool allows, and recovers', async () => {
    await postgres.setStandbyNames('missing');
    const database = open(100);
    for (let i = 0; i < 5; i++) {
      await assert.rejects(database.query(INSERT, []), UNAVAILABLE);
      await database.pool.checkServer();
    }
    await waitFor(async () => (await count(`select ${WAITING}`)) >= 2);
    assert.equal(await count(`select ${WAITING}`), 2);
    await postgres.setStandbyNames('');
    await waitForSuccess(() => database.query(INSERT, []));
  });

  it('frees the connections of statements that gave up on a lock', async () => {
    const database = open(100);
    await admin.query('begin; lock table notes');
    await Promise.all([1, 2].map(() => assert.rejects(database.query(SELECT, []), UNAVAILABLE)));
    await waitForSuccess(async () => {
      await database.pool.checkServer();
      await database.query({ name: 'one', text: 'select 1' }, []);
      assert.equal(await count('select from pg_locks where not granted'), 0);
    });
    await admin.query('rollback');
  });

  it('is in an outage, which fails writes without sending them and allows reads', async () => {
    const database = open();
    const target = { url: buildUrl([postgres]) };
    const monitor = new OutageMonitor({ target, deadlineMs: 200, onChange: () => undefined });
    opened.push(monitor);
    await waitFor(() => monitor.canCommit());
    await postgres.setStandbyNames('missing');
    await assert.rejects(database.query(INSERT, []), UNAVAILABLE);
    assert.equal(monitor.isOutage, true);
    const writing = `select ${WAITING} and query like 'insert%'`;
    const sent = await count(writing);
    await assert.rejects(database.query(INSERT, []), UNAVAILABLE);
    assert.equal(await count(writing), sent);
    await waitForSuccess(() => database.query(SELECT, []));
    await postgres.setStandbyNames('');
    await waitForSuccess(() => database.query(INSERT, []));
  });
});
