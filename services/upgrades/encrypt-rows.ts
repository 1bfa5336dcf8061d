/**
 * Encrypts the rows that an earlier version stored as plain text. Each batch is its own transaction,
 * so completed work survives a crash and several nodes can share the job.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { toParleyError } from '../../core/errors.ts';
import type { FieldCipher } from '../../platform/database/field-cipher.ts';
import type { Database, DatabaseSession } from '../../platform/database/database.ts';
import { runTransaction } from '../../platform/database/migrate.ts';

/** Batches are small because each account requires about 50 keyed hashes, which block other work in this process. */
export const BATCH = 100;
/** Larger tables are rewritten only on the operator's request, because a rewrite blocks every query on its table. */
const REWRITTEN_BYTES_MAX = 64 * 1024 * 1024;
/** Waiting for a table lock blocks other queries, so the wait is short. */
const REWRITE_LOCK_MS = 2_000;
const REWRITE_DUE = `insert into backfills (name, position) values ($1, '00000000-0000-0000-0000-000000000000')
  on conflict (name) do update set finished_at = null`;

export interface EncryptionJob<Key = FieldCipher> {
  /** Each function encrypts up to BATCH rows and returns their count. */
  readonly batches: readonly ((session: DatabaseSession, sealer: Key) => Promise<number>)[];
  /** The tables to rewrite afterwards, so that no plain text remains in their files. */
  readonly tables: readonly string[];
  /** The row of `backfills` that records a pending rewrite. */
  readonly rewriteName: string;
}

/**
 * `nothing`: everything was already encrypted. `sealed`: everything is now encrypted, and the table pages no longer
 * contain any plaintext names. `traces`: the free space in large tables may still contain plaintext names until the
 * tables are rewritten.
 */
export type EncryptionOutcome = 'nothing' | 'sealed' | 'traces';

export async function encryptRows<Key>(
  database: Database,
  sealer: Key,
  job: EncryptionJob<Key>,
  signal: AbortSignal,
): Promise<EncryptionOutcome> {
  const inBatches = async (batch: (typeof job.batches)[number]): Promise<void> => {
    const sealed = async (session: DatabaseSession): Promise<number> => {
      const found = await batch(session, sealer);
      if (found > 0) await session.run(REWRITE_DUE, [job.rewriteName]);
      return found;
    };
    for (let found = BATCH; found === BATCH;)
      found = await withRetry(signal, () => runTransaction(database, sealed, { signal }));
  };
  try {
    for (const batch of job.batches) await inBatches(batch);
    return await withRetry(signal, () =>
      database.session((session) => rewriteIfDue(session, job), signal),
    );
  } catch (thrown) {
    // The next startup resumes the work.
    if (signal.aborted) return 'nothing';
    throw thrown;
  }
}

/** Retries while the database is unavailable. */
async function withRetry<T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> {
  for (;;)
    try {
      return await work();
    } catch (thrown) {
      signal.throwIfAborted();
      const { reason, retryAfterMs } = toParleyError(thrown);
      if (reason !== 'BACKEND_UNAVAILABLE' || retryAfterMs === undefined) throw thrown;
      await sleep(retryAfterMs, undefined, { signal });
    }
}

/** An earlier startup may have been interrupted after encrypting all rows but before the rewrite. */
async function rewriteIfDue(
  session: DatabaseSession,
  { tables, rewriteName }: Omit<EncryptionJob, 'batches'>,
): Promise<EncryptionOutcome> {
  const due = await session.run('select 1 from backfills where name = $1 and finished_at is null', [
    rewriteName,
  ]);
  if (due.length === 0) return 'nothing';
  const outcome = await rewriteTables(session, tables);
  await session.run('update backfills set finished_at = now() where name = $1', [rewriteName]);
  return outcome;
}

/** PostgreSQL keeps old row versions in its files until their pages are rewritten. */
async function rewriteTables(
  session: DatabaseSession,
  tables: readonly string[],
): Promise<EncryptionOutcome> {
  const [size] = await session.run(
    `select sum(pg_total_relation_size(name::regclass)) as bytes from unnest($1::text[]) as name`,
    [tables],
  );
  if (Number(size?.['bytes']) > REWRITTEN_BYTES_MAX) return 'traces';
  // A session that fails is closed, so the setting cannot leak into the pool.
  await session.run(`set lock_timeout = ${REWRITE_LOCK_MS}`);
  for (const table of tables) await session.run(`vacuum (full, analyze) ${table}`);
  await session.run('reset lock_timeout');
  return 'sealed';
}
