import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, afterEach, before, beforeEach, describe, it } from 'mocha';
import type { Clock, Timers } from '../../core/clock.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { Database, type Row } from '../database/database.ts';
import { readNumber, readText } from '../database/rows.ts';
import { EmbeddedPostgres, formatPostgresUrl } from '../postgres/embedded-postgres.ts';
import { REAL_TIMERS } from '../system/real-time.ts';
import { type Job, listStalls } from './job.ts';
import { LeaseLostError } from './lease.ts';
import { type Checkpoint, QueueJob } from './queue-job.ts';
import { createTableQueue, type QueueTable, type RowLease } from './table-queue.ts';

interface Item {
  readonly id: number;
  readonly lease: RowLease;
}

const NAME = 'testing a queue';
const LEASE_MS = 3_600_000;
const QUEUE: QueueTable = {
  table: 'items',
  key: ['lane', 'id'],
  lease: { column: 'due_at', durationMs: LEASE_MS },
  isDue: 'due_at <= now()',
  isPending: 'due_at is not null',
  orderBy: 'id',
  columns: 'id, body',
};
/** The node's time runs fast, and its leases are renewed constantly. Leases never expire unless a test ends them. */
const SPEED = 20;
const timers: Timers = {
  ...REAL_TIMERS,
  after: (ms, fire) => REAL_TIMERS.after(ms / SPEED, fire),
  every: (_, fire) => REAL_TIMERS.every(10, fire),
};

describe('a queue job on PostgreSQL', () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'parley-jobs-'));
  const postgres = new EmbeddedPostgres({ dataDir });
  const jobs: Job[] = [];
  let database: Database;
  let done: number[];
  let logged: string[];
  let skippedMs = 0;
  const clock: Clock = {
    nowMs: () => assert.fail("a lease must not use the node's wall clock"),
    monotonicMs: () => performance.now() * SPEED + skippedMs,
  };

  const run = (text: string): Promise<readonly Row[]> =>
    database.session((session) => session.run(text));
  const insert = (count: number, lane = 'n'): Promise<unknown> =>
    run(
      `insert into items select ${lane}, n, '"secret"', now() from generate_series(1, ${count}) n`,
    );
  const waitForDone = (count: number): Promise<unknown> =>
    waitFor(() => done.length >= count, 'the items');
  const waitForStall = (cause: RegExp): Promise<unknown> =>
    waitFor(() => cause.test(listStalls(0).get(NAME) ?? 'none'), String(cause));
  const rejectUpdates = (sqlState: string): Promise<unknown> =>
    run(`create or replace function reject() returns trigger language plpgsql
        as $$ begin raise exception '%', old.body using errcode = '${sqlState}'; end $$;
      create trigger reject before update on items for each row when (old.id = 1) execute function reject()`);

  async function finish({ id, lease }: Item): Promise<void> {
    await lease.release('due_at = null');
    done.push(id);
  }

  function start(
    work: (item: Item, checkpoint: Checkpoint) => Promise<void> = finish,
    options: { concurrency?: number; stepMsMax?: number } = {},
  ): void {
    const queue = createTableQueue(database, QUEUE, (row, lease) => {
      JSON.parse(readText(row, 'body'));
      return { id: readNumber(row, 'id'), lease };
    });
    const job = new QueueJob({
      ...{ name: NAME, table: 'items', concurrency: 1, stepMsMax: Infinity, clock, timers, work },
      ...options,
      getQueue: () => queue,
      whenDue: (fire) => timers.every(1_000, fire),
      log: { ...NOOP_LOGGER, warn: (...line) => logged.push(JSON.stringify(line)) },
    });
    jobs.push(job);
    job.start();
  }

  /** Returns once the first item is in progress. Its work ends only when a checkpoint throws. */
  async function startEndlessWork(): Promise<{ lease: RowLease; isStopped: boolean }> {
    await insert(1);
    return new Promise((resolve) =>
      start(async ({ lease }, checkpoint) => {
        const holder = { lease, isStopped: false };
        resolve(holder);
        try {
          for (; jobs.length > 0; checkpoint()) await run('select');
        } finally {
          holder.isStopped = true;
        }
      }),
    );
  }

  before(async () => {
    database = new Database({
      target: { url: formatPostgresUrl(await postgres.start()) },
      poolMax: 6,
    });
  });
  beforeEach(async () => {
    [done, logged] = [[], []];
    await run(`drop table if exists items;
      create table items (lane integer, id integer primary key, body text, due_at timestamptz)`);
  });
  afterEach(() => Promise.all(jobs.splice(0).map((job) => job.stop())));
  after(async () => {
    await database.stop();
    await postgres.stop();
    rmSync(dataDir, { recursive: true, force: true });
  });

  it('runs each item once on competing nodes', async () => {
    await insert(100);
    let runs = 0;
    const work = (item: Item): Promise<void> => {
      runs++;
      return finish(item);
    };
    for (let node = 0; node < 3; node++) start(work, { concurrency: 4 });
    await waitForDone(100);
    assert.deepEqual([runs, new Set(done).size], [100, 100]);
  });

  for (const [what, damage] of [
    ['an undecodable row', () => run(`update items set body = 'secret' where id = 1`)],
    ['a row whose update is rejected', () => rejectUpdates('XX001')],
  ] as const)
    it(`passes ${what}, and reports it without its content until it is gone`, async () => {
      await insert(3, '7');
      await damage();
      start();
      await waitForDone(2);
      assert.match(listStalls(0).get(NAME) ?? '', /^7\/1: /);
      await run('delete from items');
      await waitForStall(/^none$/);
      assert.equal(logged.length, 1);
      assert.doesNotMatch(logged.join(), /secret/);
    });

  it('keeps the order of a lane through a temporary error', async () => {
    await insert(3, 'n / 3');
    await rejectUpdates('53100');
    start();
    await waitForDone(1);
    await run('drop trigger reject on items');
    await waitForDone(3);
    assert.deepEqual(done, [3, 1, 2]);
  });

  it('passes and reports a locked row', async () => {
    await insert(2);
    await database.session(async (session) => {
      await session.run('begin; select from items where id = 1 for update');
      start();
      await waitForStall(/^1\/1: its row is locked/);
      await waitForDone(1);
      await session.run('commit');
    });
    await waitForStall(/^none$/);
    assert.deepEqual(done, [2, 1]);
  });

  it('passes and reports an item that hangs', async () => {
    await insert(2);
    start((item) => (item.id === 1 ? new Promise(() => undefined) : finish(item)), {
      stepMsMax: 1_000,
    });
    await waitForDone(1);
    await waitForStall(/^1\/1: a step hangs/);
  });

  it('renews a lease, but not after its release', async () => {
    const { lease } = await startEndlessWork();
    await lease.update(`due_at = now() + interval '10 minutes'`);
    const isRenewed = async (): Promise<boolean> =>
      (await run(`select from items where due_at > now() + interval '30 minutes'`)).length > 0;
    await waitFor(isRenewed, 'a renewal');
    await Promise.all([
      lease.renew(),
      lease.release(`due_at = now() + interval '10 minutes'`),
      assert.rejects(lease.renew(), LeaseLostError),
    ]);
    assert.equal(await isRenewed(), false);
  });

  it('keeps a lease through failed renewals, whether or not they were committed', async () => {
    await insert(1);
    let loss: 'request' | 'response' | undefined;
    const query: Database['query'] = async (statement, values) => {
      if (loss === undefined || statement.isRead === true) return database.query(statement, values);
      if (loss === 'response') await database.query(statement, values);
      throw new Error('connection lost');
    };
    const claimed = await createTableQueue({ query }, QUEUE, (_, held) => held).claim('1/1');
    const lease = claimed?.item ?? assert.fail();
    for (loss of ['response', 'response', 'request'] as const)
      await assert.rejects(lease.renew(), /connection lost/);
    loss = undefined;
    await lease.release('due_at = null');
  });

  it('stops a holder whose item was taken over, and rejects its outcome', async () => {
    const holder = await startEndlessWork();
    await run(`update items set due_at = now() + interval '1 day'`);
    await assert.rejects(holder.lease.release('due_at = null'), LeaseLostError);
    await waitFor(() => holder.isStopped, 'the work to stop');
    assert.deepEqual([await run('select from items where due_at is null'), logged], [[], []]);
  });

  it('stops and reports a holder that cannot renew, before its lease expires', async () => {
    const holder = await startEndlessWork();
    await rejectUpdates('XX001');
    skippedMs += 0.8 * LEASE_MS;
    await waitForStall(/the lease cannot be renewed/);
    assert.equal(holder.isStopped, true);
  });
});
