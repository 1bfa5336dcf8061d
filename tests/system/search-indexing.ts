/** Controls the indexer of a real server. A search result alone does not show that a message is indexed. */
import assert from 'node:assert/strict';
import pg from 'pg';
import { waitFor } from '../../core/testing/wait-for.ts';
import { findRunningPostgres } from '../../server/postgres/embedded-postgres.ts';

/** Waits until everything that was sent before the call is indexed. */
export async function waitForIndexing(url: string): Promise<void> {
  const beganMs = Date.now();
  const isIndexed = async (): Promise<boolean> => {
    const waitedMs = Date.now() - beganMs;
    const metrics = await (await fetch(`${url}/metrics`)).text();
    return Number(/^parley_search_lag_seconds\S* (\S+)/m.exec(metrics)?.[1]) * 1000 < waitedMs;
  };
  await waitFor(isIndexed, 'the search index', { timeoutMs: 100_000, intervalMs: 200 });
}

/** Blocks writes to the index in the embedded PostgreSQL while `run` is in progress. */
export async function withIndexingPaused<T>(dataDir: string, run: () => Promise<T>): Promise<T> {
  const connection = findRunningPostgres(dataDir) ?? assert.fail('PostgreSQL is not running');
  const client = new pg.Client({ ...connection, password: connection.password.reveal() });
  await client.connect();
  try {
    await client.query('begin; lock table parley_search.progress in exclusive mode');
    return await run();
  } finally {
    await client.end();
  }
}
