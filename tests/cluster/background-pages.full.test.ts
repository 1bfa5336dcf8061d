// @covers platform/jobs server/workers
/** The scaling test's row for background work. PostgreSQL counts the pages of every statement that an idle node runs. */
import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { buildUrl, PostgresUnderTest } from '../log-engines/postgres-under-test.ts';
import { RestUser } from '../harness/users/rest-user.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { WAIT } from './doctor-fixture.ts';
import { buildAccountSeed } from './seed-accounts.ts';

interface Usage {
  readonly query: string;
  readonly pages: number;
}

const toPath = (path: string): string => fileURLToPath(new URL(path, import.meta.url));
/** Below this, the difference is an index's height or a few new rows. */
const PAGES_MIN = 10;
/** Parts of the statements of a minutely, a five-minutely and an hourly job, and of the jobs that visit a whole table. */
const AWAITED = [
  'from signup_requests',
  'insert into usage_samples',
  'delete from contacts',
  'delete from sessions',
  'expired as materialized',
  'from media m%media_uses',
];

describe('background statements', () => {
  let postgres: PostgresUnderTest;
  let server: ServerUnderTest;

  before(async () => {
    postgres = await PostgresUnderTest.createPrimary();
    await postgres.query("alter system set shared_preload_libraries = 'pg_stat_statements'");
    await postgres.kill();
    await postgres.start();
    await postgres.query('create schema stats; create extension pg_stat_statements schema stats');
    server = new ServerUnderTest({
      program: ['--import', toPath('hurried-timers.ts'), toPath('../../server/start.ts')],
      env: {
        PARLEY_POSTGRES_URL: buildUrl([postgres]),
        PARLEY_PUSH_THREADS: '0',
        PARLEY_SHARDS: '2',
      },
    });
    await server.start({}, WAIT.timeoutMs);
    await new RestUser(server.url, 'ana').signUp();
  });
  after(async () => {
    await server.remove();
    await postgres.remove();
  });

  /** Returns each statement's mean number of pages, by its ID. */
  async function measure(from: number, to: number): Promise<ReadonlyMap<unknown, Usage>> {
    await server.stop();
    await postgres.query(`${buildAccountSeed(from, to)}; delete from table_walks`);
    await postgres.query(`insert into table_walks (name, holder, held_until, position)
      values ('sessions', gen_random_uuid(), now() + interval '5 minutes', gen_random_uuid())`);
    await postgres.query('vacuum analyze');
    await server.start({}, WAIT.timeoutMs);
    await postgres.query('select stats.pg_stat_statements_reset()');
    // The walk starts only now. Otherwise, it could delete all expired sessions before the counts are reset.
    await postgres.query("delete from table_walks where name = 'sessions'");
    await fetch(`${server.url}/metrics`);
    for (const part of AWAITED) {
      const text = `select from stats.pg_stat_statements where query like '%${part}%' and calls >= 5`;
      await waitFor(async () => (await postgres.query(text)).length > 0, part, WAIT);
    }
    // The work probe's columns have another order after each start. Its most expensive variant comes last.
    const rows =
      await postgres.query(`select query, (shared_blks_hit + shared_blks_read) / calls as pages,
        case when query like 'select (%) as c%' then 0 else queryid end as id
      from stats.pg_stat_statements where query not like '%pg_stat_statements%' and calls > 0 order by pages`);
    return new Map(
      rows.map((row) => [row['id'], { query: String(row['query']), pages: Number(row['pages']) }]),
    );
  }

  it('read at most twice the pages at ten times the accounts', async () => {
    const [small, large] = [await measure(1, 10_000), await measure(10_001, 100_000)];
    const grown = [...large].flatMap(([id, { query, pages }]) => {
      const earlier = small.get(id)?.pages ?? 0;
      return pages > 2 * Math.max(PAGES_MIN, earlier)
        ? `${earlier} to ${pages} pages: ${query}`
        : [];
    });
    assert.deepEqual(grown, []);
  });
});
