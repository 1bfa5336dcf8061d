/** Controls the indexer of a real server. A search result alone does not show that a message is indexed. */
import assert from 'node:assert/strict';
import pg from 'pg';
import { fetchMetric } from '../../harness/metrics-page.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { findRunningPostgres } from '../../../platform/postgres/embedded-postgres.ts';

const WAIT = { timeoutMs: 100_000, intervalMs: 200 };

/** Repeats `search` until the index alone answers it, and returns that result. `nodes` must include every node that may serve it. */
export async function searchIndexed<T>(
  nodes: readonly { readonly url: string }[],
  search: () => Promise<T>,
): Promise<T> {
  const readCounts = async (): Promise<string> =>
    String(
      await Promise.all(nodes.map(({ url }) => fetchMetric(url, 'parley_search_unindexed_total'))),
    );
  const attempt = async () => {
    const before = await readCounts();
    const result = await search();
    return before === (await readCounts()) && { result };
  };
  return (await waitFor(attempt, 'a search without unindexed messages', WAIT)).result;
}

/** Waits until everything that was sent before the call is indexed. */
export async function waitForIndexing(url: string): Promise<void> {
  const beganMs = Date.now();
  const isIndexed = async (): Promise<boolean> => {
    const waitedMs = Date.now() - beganMs;
    const metrics = await (await fetch(`${url}/metrics`)).text();
    return Number(/^parley_search_lag_seconds\S* (\S+)/m.exec(metrics)?.[1]) * 1000 < waitedMs;
  };
  await waitFor(isIndexed, 'the search index', WAIT);
}

/** Blocks writes to the index in the embedded PostgreSQL while `run` is in progress. */
export async function withIndexingPaused<T>(dataDir: string, run: () => Promise<T>): Promise<T> {
  const client = await connect(dataDir);
  try {
    await client.query('begin; lock table parley_search.progress in exclusive mode');
    return await run();
  } finally {
    await client.end();
  }
}

/** Withholds the indexer's leases, with any index and across restarts. Returns a function that lets indexing continue. */
export async function suspendIndexing(server: {
  readonly url: string;
  readonly dataDir: string;
}): Promise<() => Promise<void>> {
  const runSql = async (text: string): Promise<void> => {
    const client = await connect(server.dataDir);
    try {
      await client.query(text);
    } finally {
      await client.end();
    }
  };
  await runSql(`create function withhold_lease() returns trigger language plpgsql
      as $$ begin new.holder = ''; new.held_until = '-infinity'; return new; end $$;
    create trigger withhold_lease before update on parley_consumers.positions
      for each row when (new.consumer like 'search%') execute function withhold_lease();
    update parley_consumers.positions set holder = '' where consumer like 'search%'`);
  const hasStopped = async (): Promise<boolean> =>
    !/^parley_search_lag_seconds/m.test(await (await fetch(`${server.url}/metrics`)).text());
  await waitFor(hasStopped, 'the indexer to lose its shards', WAIT);
  return () => runSql('drop function withhold_lease cascade');
}

async function connect(dataDir: string): Promise<pg.Client> {
  const connection = findRunningPostgres(dataDir) ?? assert.fail('PostgreSQL is not running');
  const client = new pg.Client({ ...connection, password: connection.password.reveal() });
  await client.connect();
  return client;
}
