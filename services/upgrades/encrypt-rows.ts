/**
 * A background job that encrypts the names, push tokens and URLs that older versions stored as plain text. Each batch is its
 * own transaction, so completed work survives a crash and several nodes can share the job.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { toParleyError } from '../../core/errors.ts';
import type { FieldCipher } from '../../platform/database/field-cipher.ts';
import type { Database, DatabaseSession, Row } from '../../platform/database/database.ts';
import { runTransaction } from '../../platform/database/migrate.ts';
import {
  toDeviceColumns,
  readDeviceNames,
  NAME_COLUMNS,
  readNames,
  toEncryptedColumns,
} from '../accounts/identity/users/name-columns.ts';
import { encryptPushColumns } from '../accounts/identity/sessions/push-columns.ts';
import { readText } from '../../platform/database/rows.ts';

/** Batches are small because each account requires about 50 keyed hashes, which block other work in this process. */
export const BATCH = 100;
/** Larger tables are rewritten only on the operator's request, because no one can sign in during the rewrite. */
const REWRITTEN_BYTES_MAX = 64 * 1024 * 1024;
const REWRITE_DUE = `insert into backfills (name, position) values ($1, '00000000-0000-0000-0000-000000000000')
  on conflict (name) do update set finished_at = null`;

interface EncryptionJob<Key = FieldCipher> {
  /** Each function encrypts up to BATCH rows and returns their count. */
  readonly batches: readonly ((session: DatabaseSession, sealer: Key) => Promise<number>)[];
  /** The tables to rewrite afterwards, so that no plain text remains in their files. */
  readonly tables: readonly string[];
  /** The row of `backfills` that records a pending rewrite. */
  readonly rewriteName: string;
}

export const NAMES: EncryptionJob = {
  batches: [encryptUsers, encryptDevices],
  tables: ['users', 'user_words', 'devices'],
  rewriteName: 'rewrite-sealed-names',
};

export const PUSH_TOKENS: EncryptionJob = {
  batches: [encryptPushTokens],
  tables: ['devices'],
  rewriteName: 'rewrite-sealed-push-tokens',
};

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

/** If a row is being updated concurrently, either that update or a later batch encrypts it. */
async function encryptUsers(session: DatabaseSession, sealer: FieldCipher): Promise<number> {
  const rows = await session.run(
    `select user_id, username, display_name, profile_pic_url, status_text, sealed from users
      where sealed is null order by user_id limit ${BATCH} for update skip locked`,
  );
  for (const row of rows) await encryptUser(session, sealer, row);
  return rows.length;
}

async function encryptUser(session: DatabaseSession, sealer: FieldCipher, row: Row): Promise<void> {
  const userId = readText(row, 'user_id');
  await session.run(
    `update users set (${NAME_COLUMNS}) = ($2, $3, $4, $5, $6, $7, $8, $9::bigint[])
      where user_id = $1`,
    [userId, ...toEncryptedColumns(sealer, userId, readNames(sealer, row))],
  );
  await session.run('delete from user_words where user_id = $1', [userId]);
}

async function encryptDevices(session: DatabaseSession, sealer: FieldCipher): Promise<number> {
  const rows = await session.run(
    `select device_id, name, platform, sealed from devices
      where sealed is null order by device_id limit ${BATCH} for update skip locked`,
  );
  for (const row of rows) {
    const deviceId = readText(row, 'device_id');
    await session.run(
      'update devices set (name, platform, sealed) = ($2, $3, $4) where device_id = $1',
      [deviceId, ...toDeviceColumns(sealer, deviceId, readDeviceNames(sealer, row))],
    );
  }
  return rows.length;
}

async function encryptPushTokens(session: DatabaseSession, sealer: FieldCipher): Promise<number> {
  const rows = await session.run(
    `select device_id, push_token from devices where push_provider <> '' and push_token <> ''
      limit ${BATCH} for update skip locked`,
  );
  for (const row of rows) {
    const deviceId = readText(row, 'device_id');
    await session.run(
      'update devices set (push_token, push_sealed, push_hash) = ($2, $3, $4) where device_id = $1',
      [deviceId, ...encryptPushColumns(sealer, deviceId, readText(row, 'push_token'))],
    );
  }
  return rows.length;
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
  for (const table of tables) await session.run(`vacuum full ${table}`);
  return 'sealed';
}
