// @requires pgbouncer
// @covers platform/database
// @no-rerun
/** Tests standby reads against a real primary and its streaming standbys. The tests run in order. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor, waitForSuccess } from '../../core/testing/wait-for.ts';
import { buildHorizonFilter, readChangeHorizon } from '../../platform/database/change-horizon.ts';
import { Database, type Row } from '../../platform/database/database.ts';
import { checkStandbys, StandbyReads } from '../../platform/database/standby-reads.ts';
import { PostgresUnderTest } from '../log-engines/postgres-under-test.ts';
import { forwardSocket, startPgBouncer } from './pgbouncer.ts';

type Host = { readonly port: number };

const READ = {
  name: 'read',
  text: 'select value, xmin, inet_server_port() as port from counter',
  isRead: true,
  allowsStandby: true,
};
/** The statement's start time identifies the statement that served a call. */
const COUNT_DOWN = {
  name: 'count_down',
  text: `select n, value, inet_server_port() as port, statement_timestamp()::text as statement
    from counter, generate_series(1, $1) as n order by 100 / $2, n desc`,
  isRead: true,
  allowsStandby: true,
  mergeTypes: ['int', 'int'],
};
const WRITE = { name: 'write', text: 'update counter set value = value + 1 returning value' };

function formatUrl(hosts: readonly Host[]): string {
  return `postgres://app:secret@${hosts.map(({ port }) => `127.0.0.1:${port}`).join()}/postgres?sslmode=disable`;
}

/** Checks that a read sees the preceding write, and returns the port of the server that ran the read. */
async function writeAndRead(database: Database): Promise<unknown> {
  const [written] = await database.query(WRITE, []);
  const [read] = await database.query(READ, []);
  assert.equal(read?.['value'], written?.['value']);
  return read?.['port'];
}

/** Checks that concurrent calls get their own rows in order, and returns all rows. */
async function countDown(database: Database, calls: number): Promise<readonly Row[]> {
  const starts = Array.from({ length: calls }, (_, i) => i % 4);
  const results = await Promise.all(starts.map((start) => database.query(COUNT_DOWN, [start, 1])));
  assert.deepEqual(
    results.map((rows) => rows.map((row) => row['n'])),
    starts.map((start) => [3, 2, 1].slice(3 - start)),
  );
  return results.flat();
}

function listDistinct(rows: readonly Row[], column: string): unknown[] {
  return [...new Set(rows.map((row) => row[column]))];
}

async function waitForUse(database: Database, { port }: Host): Promise<void> {
  await waitFor(async () => (await writeAndRead(database)) === port, `a read on ${port}`);
}

async function configure(server: PostgresUnderTest, name: string, value: string): Promise<void> {
  await server.query(`alter system set ${name} = '${value}'`);
  await server.query('select pg_reload_conf()');
  await waitFor(async () => (await server.query(`show ${name}`))[0]?.[name] === value);
}

describe('reads on PostgreSQL standbys', () => {
  const servers: PostgresUnderTest[] = [];
  const opened: { stop(): Promise<void> }[] = [];
  let primary: PostgresUnderTest;
  let one: PostgresUnderTest;
  let two: PostgresUnderTest;

  const toUrls = (hosts: readonly Host[]) => ({
    primaryUrl: formatUrl([primary]),
    standbyUrl: formatUrl(hosts),
  });

  function track(server: PostgresUnderTest): PostgresUnderTest {
    servers.push(server);
    return server;
  }

  async function open(...hosts: Host[]): Promise<Database> {
    const standbys = new StandbyReads(toUrls(hosts), NOOP_LOGGER);
    const database = new Database({ target: { url: formatUrl([primary]) }, poolMax: 2, standbys });
    opened.push(standbys, database);
    await waitForSuccess(async () => assert.equal(await standbys.check(), undefined));
    return database;
  }

  function expectFinding(host: Host, expected: RegExp): Promise<void> {
    return waitForSuccess(async () =>
      assert.match(JSON.stringify((await checkStandbys(toUrls([host]))) ?? 'ok'), expected),
    );
  }

  before(async () => {
    primary = track(await PostgresUnderTest.createPrimary());
    await primary.query(`create role app login password 'secret';
      create table counter as select 0 as value; create table changes (id int);
      grant all on counter, changes to app`);
    one = track(await primary.createStandby());
    two = track(await primary.createStandby());
  });
  afterEach(() => Promise.all(opened.splice(0).map((each) => each.stop())));
  after(async () => {
    await Promise.all(servers.map((server) => server.kill()));
    await Promise.all(servers.map((server) => server.remove()));
  });

  it('doctor names the missing grant', async () => {
    await expectFinding(one, /GRANT pg_read_all_stats/);
    await primary.query('grant pg_read_all_stats to app');
    await expectFinding(one, /"ok"/);
  });

  it('all standbys serve marked reads, and the primary serves the others', async () => {
    const database = await open(one, two);
    await waitForUse(database, one);
    await waitForUse(database, two);
    const [row] = await database.query({ ...READ, allowsStandby: false }, []);
    assert.equal(row?.['port'], primary.port);
  });

  it('concurrent calls share a statement, and different statements share a transaction', async () => {
    const database = await open(one);
    const rows = await countDown(database, 600);
    assert.deepEqual(listDistinct(rows, 'port'), [one.port]);
    assert.equal(listDistinct(rows, 'statement').length, 2);
    const texts = ['select now()::text as start', 'select now()::text as start from counter'];
    const results = await Promise.all(texts.map((text) => database.query({ ...READ, text }, [])));
    assert.equal(listDistinct(results.flat(), 'start').length, 1);
  });

  it('an invalid value fails only its own call, and does not exclude the standby', async () => {
    const database = await open(one);
    const [, [valid], [other]] = await Promise.all([
      assert.rejects(database.query(COUNT_DOWN, [1, 0]), /22012/),
      database.query(COUNT_DOWN, [1, 1]),
      database.query(READ, []),
    ]);
    assert.deepEqual([valid?.['n'], other?.['port']], [1, one.port]);
  });

  it('a lagging standby sends merged statements to the primary, and too many reads are rejected', async () => {
    const database = await open(one);
    await one.query('select pg_wal_replay_pause()');
    try {
      await waitFor(async () => (await writeAndRead(database)) === primary.port);
      const [written] = await database.query(WRITE, []);
      const [rows] = await Promise.all([
        countDown(database, 10_000),
        assert.rejects(database.query(COUNT_DOWN, [1, 1]), { reason: 'OVERLOADED' }),
        // The polls for revocations must continue.
        database.query(READ, []),
      ]);
      assert.deepEqual(listDistinct(rows, 'value'), [written?.['value']]);
      assert.ok(listDistinct(rows, 'statement').length <= 21);
    } finally {
      await one.query('select pg_wal_replay_resume()');
    }
  });

  it('a read waits for a short lag, also with asynchronous commits', async () => {
    await configure(one, 'recovery_min_apply_delay', '300ms');
    for (const mode of ['off', 'on']) {
      await configure(primary, 'synchronous_commit', mode);
      await waitForUse(await open(one), one);
    }
  });

  it('polls that alternate between a lagging standby and the primary miss no row', async () => {
    const database = await open(one);
    const text = `select id from changes where ${buildHorizonFilter('$1')}`;
    const slow = await primary.connect();
    let horizon = await readChangeHorizon(database);
    const poll = async (allowsStandby: boolean): Promise<unknown[]> => {
      const previous = horizon;
      horizon = await readChangeHorizon(database);
      const rows = await database.query({ name: 'poll', text, allowsStandby }, [previous]);
      return rows.map((row) => row['id']);
    };
    for (const id of [0, 1, 2, 3]) {
      await slow.query(`begin; insert into changes values (${id})`);
      await database.query(WRITE, []);
      await poll(id < 2);
      await slow.query('commit');
      assert.ok((await poll(id % 2 === 0)).includes(id));
    }
    await waitFor(async () => (await poll(true)).length === 0);
    await slow.end();
    await configure(one, 'recovery_min_apply_delay', '0');
  });

  it('a standby is not behind an idle primary that flushed part of a record', async () => {
    const database = await open(one);
    const writer = await primary.connect();
    await writer.query('begin');
    await waitFor(async () => {
      await writer.query("select pg_logical_emit_message(false, 'test', repeat('x', 20000))");
      const { rows } = await writer.query(
        "select pg_sleep(0.5), (pg_current_wal_flush_lsn() - '0/0') % 8192 = 0 as partial",
      );
      return (rows[0] as { partial: boolean }).partial;
    });
    assert.equal((await database.query(READ, []))[0]?.['port'], one.port);
    await writer.end();
  });

  it('a read does not return a commit that the primary still hides', async () => {
    const database = await open(one);
    const [old] = await database.query(READ, []);
    await configure(primary, 'synchronous_standby_names', 'absent');
    // The checkpointer applies this setting.
    await primary.query('checkpoint');
    const writing = primary.query(WRITE.text);
    await waitFor(async () => (await one.query(READ.text))[0]?.['value'] !== old?.['value']);
    const [read] = await database.query(READ, []);
    await configure(primary, 'synchronous_standby_names', '');
    await writing;
    assert.equal(read?.['value'], old?.['value']);
  });

  it('a paused standby is avoided, also behind a balancing PgBouncer, and is used again later', async () => {
    // PgBouncer balances between hosts that have the same port, so two socket directories stand in for them.
    const hosts = await Promise.all([one, two].map(({ port }) => forwardSocket(port)));
    const pooler = await startPgBouncer(
      [`postgres = host=${hosts.map(({ directory }) => directory).join()} pool_mode=transaction`],
      'server_round_robin = 1\nmin_pool_size = 2',
    );
    opened.push(pooler, ...hosts);
    const [alone, both, balanced] = [await open(one), await open(one, two), await open(pooler)];
    await waitForUse(balanced, one);
    await waitForUse(balanced, two);
    await one.query('select pg_wal_replay_pause()');
    for (let round = 0; round < 4; round++) {
      assert.equal(await writeAndRead(alone), primary.port);
      await waitForUse(both, two);
      await waitForUse(balanced, two);
    }
    await expectFinding(one, /more than 2 s behind/);
    await one.query('select pg_wal_replay_resume()');
    await waitForUse(alone, one);
  });

  it('a read that a recovery conflict cancels is repeated on the primary', async () => {
    await configure(one, 'max_standby_streaming_delay', '0');
    const text = `${READ.text}, pg_sleep(pg_is_in_recovery()::int * 60)`;
    const has = async (from: string): Promise<boolean> =>
      (await one.query(`select from ${from}`)).length > 0;
    // On a slow machine, the read's deadline can come before the conflict.
    await waitFor(async () => {
      let isDone = false;
      const reading = (await open(one)).query({ ...READ, text }, []).finally(() => (isDone = true));
      await waitFor(() => isDone || has("pg_stat_activity where wait_event = 'PgSleep'"));
      await primary.query(`begin; lock counter; ${WRITE.text}; commit`);
      assert.equal((await reading)[0]?.['port'], primary.port);
      return has('pg_stat_database_conflicts where confl_lock > 0');
    });
  });

  it('reads succeed while a standby hangs, is dead or is disconnected', async () => {
    const [hung, dead, cut] = [await open(one), await open(one), await open(one)];
    one.freeze();
    const results = await Promise.all(Array.from({ length: 20 }, () => hung.query(READ, [])));
    assert.ok(results.every(([row]) => row?.['port'] === primary.port));
    await one.kill();
    assert.equal(await writeAndRead(dead), primary.port);
    await expectFinding(one, /connection was refused/);
    await one.replicateThrough(await findFreePort());
    assert.equal(await writeAndRead(cut), primary.port);
    await expectFinding(one, /not streaming/);
    await one.replicateThrough(primary.port);
    await waitForUse(hung, one);
  });

  it('a promoted standby and its own standby are not used, although their positions are ahead', async () => {
    await two.replicateThrough(one.port);
    const [promoted, cascaded] = [await open(one), await open(two)];
    await one.promote();
    await one.query('select pg_switch_wal(); update counter set value = -1');
    await waitFor(async () => (await two.query(READ.text))[0]?.['value'] === -1);
    assert.equal(await writeAndRead(promoted), primary.port);
    const [row] = await cascaded.query({ ...READ, text: 'select value from counter' }, []);
    assert.notEqual(row?.['value'], -1);
    await expectFinding(one, /it is a primary/);
    await expectFinding(two, /follows another primary/);
  });

  it('the remaining standby is used after a failover', async () => {
    await primary.kill();
    await expectFinding(two, /primary's WAL position is unknown/);
    primary = one;
    await waitForUse(await open(two), two);
  });

  it('a standby of a copy of the primary or of another cluster is rejected', async () => {
    const copy = track(await primary.createStandby());
    await copy.detach();
    await expectFinding(track(await copy.createStandby()), /follows another primary/);
    const foreign = track(await PostgresUnderTest.createPrimary());
    await foreign.query("create role app login password 'secret' in role pg_read_all_stats");
    await expectFinding(track(await foreign.createStandby()), /another cluster/);
  });
});
