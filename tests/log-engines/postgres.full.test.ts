// @requires linux
// @covers storage-engine/log-engines broker/runtime/log
// @no-rerun
/**
 * Tests the PostgreSQL driver against real servers: the driver contract, common configuration typos, and data that must
 * not be exposed after a failover.
 */
import assert from 'node:assert/strict';
import { inspect } from 'node:util';
import { after, afterEach, before, describe, it } from 'mocha';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { openLogEngine } from '../../platform/data-directory/open-log-engine.ts';
import type { LogEngine } from '../../storage-engine/log-engines/contract.ts';
import {
  matchesError,
  LOGS,
  testLogEngineContract,
  FeedRecorder,
  createRecord,
  withRetry,
} from '../../storage-engine/log-engines/testing/log-engine-contract.ts';
import { PostgresUnderTest, buildUrl } from './postgres-under-test.ts';

const WAIT_MS_MAX = 60_000;
const WAITING = "from pg_stat_activity where wait_event = 'SyncRep'";

const engines: LogEngine[] = [];
async function connectEngine(url: string): Promise<LogEngine> {
  const engine = await openLogEngine(url);
  engines.push(engine);
  return engine;
}
async function openEngine(url: string): Promise<LogEngine> {
  const engine = await connectEngine(url);
  await withRetry(() => engine.open(LOGS));
  return engine;
}
const closeAll = (): Promise<unknown> => Promise.all(engines.splice(0).map((one) => one.close()));

describe('logs in a single PostgreSQL server', () => {
  let server: PostgresUnderTest;
  let schemas = 0;
  before(async () => {
    server = await PostgresUnderTest.createPrimary();
  });
  afterEach(closeAll);
  after(() => server.remove());

  describe('the contract', () => {
    testLogEngineContract(() => {
      const url = buildUrl([server], `contract_${schemas++}`);
      return {
        connect: () => openLogEngine(url),
        waitUntil: async (holds, what) => {
          await waitFor(holds, what, { timeoutMs: WAIT_MS_MAX });
        },

        withOutage: async (meanwhile) => {
          await server.kill();
          try {
            await meanwhile();
          } finally {
            await server.start();
          }
        },
      };
    });
  });

  it('writes records of many shards and calls in one commit, and removes trimmed records from the table', async () => {
    const engine = await openEngine(buildUrl([server], 'commits'));
    const many = Array.from({ length: 2500 }, () => createRecord(0, 'x'));
    await Promise.all([
      engine.append(many),
      engine.append([createRecord(1, 'y'), createRecord(3, 'z')]),
    ]);
    const counted =
      'select count(*)::int as records, count(distinct xmin::text)::int as commits from commits.records';
    assert.deepEqual(await server.query(counted), [{ records: 2502, commits: 1 }]);
    await engine.trim(0, 2499);
    assert.deepEqual(await server.query(counted), [{ records: 3, commits: 1 }]);
  });

  it('reports its durability and each setting that weakens it', async () => {
    const url = `${buildUrl([server])}&options=-c%20synchronous_commit%3Doff`;
    const hasty = await (await connectEngine(url)).open(LOGS);
    assert.equal(hasty.promise, 'in the memory of the primary');
    assert.match(
      hasty.warnings.join('\n'),
      /synchronous_commit = on\n.*synchronous_standby_names$/,
    );
    const usual = await (await connectEngine(buildUrl([server]))).open(LOGS);
    assert.deepEqual([usual.promise, usual.warnings.length], ['synced on the primary', 1]);
  });

  it('works for a user who has their own schema and no other privileges', async () => {
    await server.query(
      "create user modest password 'modest'; create schema theirs authorization modest",
    );
    const as = (schema: string): string =>
      buildUrl([server], schema).replace(/parley:.*@/, 'modest:modest@');
    assert.deepEqual(await (await openEngine(as('theirs'))).append([createRecord(0, 'a')]), [1]);
    await assert.rejects(openEngine(as('other')), matchesError('BAD_FIELD', /permission denied/));
  });

  it('reports a wrong password, database, port or TLS mode without revealing the password', async () => {
    const url = buildUrl([server]);
    const wrong: [string, string, RegExp][] = [
      [url.replace('of-the-log', 'of-the-log2'), 'BAD_FIELD', /password authentication failed/],
      [url.replace('/postgres?', '/none?'), 'BAD_FIELD', /database "none" does not exist/],
      [url.replace('disable', 'require'), 'BAD_FIELD', /does not support SSL/],
      [
        url.replace(`:${server.port}`, `:${await findFreePort()}`),
        'BACKEND_UNAVAILABLE',
        /ECONNREFUSED/,
      ],
    ];
    for (const [one, reason, words] of wrong) {
      const thrown: unknown = await (await connectEngine(one))
        .open(LOGS)
        .catch((error: unknown) => error);
      assert.ok(matchesError(reason, words)(thrown), inspect(thrown));
      assert.doesNotMatch(inspect(thrown, { depth: 20, showHidden: true }), /word-of-the/);
    }
  });
});

describe('logs in PostgreSQL with a synchronous standby', () => {
  let primary: PostgresUnderTest;
  let standby: PostgresUnderTest;
  before(async () => {
    [primary, standby] = await PostgresUnderTest.createPair();
  });
  afterEach(closeAll);
  after(() => Promise.all([primary.remove(), standby.remove()]));
  const waiting = (count: number): Promise<boolean> =>
    waitFor(
      async () => (await primary.query(`select ${WAITING}`)).length >= count,
      'commits that wait for the standby',
      { timeoutMs: WAIT_MS_MAX },
    );

  it('finds the primary at any position in the URL, with no warnings', async () => {
    const engine = await connectEngine(buildUrl([standby, primary]));
    const promise = 'synced on the primary and synced on 1 standby';
    assert.deepEqual(await engine.open(LOGS), { promise, warnings: [] });
  });

  it('neither acknowledges nor exposes a record that the standby lacks, even though the primary has it', async () => {
    const url = `${buildUrl([primary, standby])}&options=-c%20client_min_messages%3Derror`;
    const [writer, other] = [await openEngine(url), await openEngine(url)];
    await writer.append([createRecord(0, 'safe')]);
    await standby.kill();
    const refused = assert.rejects(
      writer.append([createRecord(0, 'doomed')]),
      matchesError('BACKEND_UNAVAILABLE'),
    );
    await waiting(1);
    await primary.query(`select pg_cancel_backend(pid) ${WAITING}`);
    await refused;
    assert.equal((await primary.query('select from parley_log.records')).length, 2);

    const reader = new FeedRecorder(other, [0]);
    const unanswered = assert.rejects(writer.getBounds(), matchesError('BACKEND_UNAVAILABLE'));
    await waitFor(() => reader.errors.length + reader.records.length > 0, 'the feed', {
      timeoutMs: WAIT_MS_MAX,
    });
    await unanswered;
    assert.deepEqual(reader.formatRecords(0), []);

    // The old primary restarts as a primary and is listed first in the URL, even though the standby has taken over.
    await primary.kill();
    await standby.start();
    await standby.promote();
    await standby.query('alter system reset synchronous_standby_names');
    await standby.query('select pg_reload_conf()');
    await primary.start();
    assert.deepEqual(await withRetry(() => writer.append([createRecord(0, 'next')])), [2]);
    await waitFor(() => reader.has(0, 2), 'the next record', { timeoutMs: WAIT_MS_MAX });
    assert.deepEqual(reader.formatRecords(0), ['1 safe', '2 next']);
  });
});
