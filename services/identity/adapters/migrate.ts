/**
 * Migrations: numbered SQL, each applied once and in order, under a lock of the database, so that
 * nodes may start at the same moment. An applied migration never changes; its checksum says so.
 */
import { createHash } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { ParleyError } from '../../../core/errors.ts';
import { invariant } from '../../../core/invariant.ts';
import type { Database, DatabaseSession } from './database.ts';

export interface Migration {
  readonly number: number;
  readonly name: string;
  readonly sql: string;
}

/** Any number, the same in all nodes and versions. */
export const MIGRATION_LOCK = 7_237_041_502;
/**
 * Another node may be running a long migration. But a start must not wait for ever for a lock that is never
 * freed.
 */
const LOCK_DEADLINE_MS = 120_000;
const TABLE_LOCK_MS = 2_000;
const TABLE_AGAIN_MS = 1_000;

/**
 * Answers the numbers that this call applied. A database that is further on is left as it is. A part that has
 * tables in a schema of its own has its migrations there too.
 */
export async function migrate(
  database: Database,
  migrations: readonly Migration[],
  lockDeadlineMs: number = LOCK_DEADLINE_MS,
  schema = '',
): Promise<readonly number[]> {
  migrations.forEach(({ number }, i) =>
    invariant(number > (migrations[i - 1]?.number ?? 0), 'migrate.numbers-rise', { number }),
  );
  const done: number[] = [];
  const until = performance.now() + lockDeadlineMs;
  for (;;)
    try {
      const applied = await database.session((session) =>
        inTransaction(session, async () => {
          await lock(session, lockDeadlineMs);
          return applyNext(session, migrations, schema);
        }),
      );
      if (applied === undefined) return done;
      done.push(applied);
    } catch (thrown) {
      // Somebody reads or writes the table for long: those who wait behind this go first.
      if (!isLocked(thrown) || performance.now() > until) throw thrown;
      await sleep(TABLE_AGAIN_MS);
    }
}

/** PostgreSQL's lock_not_available. */
function isLocked(thrown: unknown): boolean {
  if (!(thrown instanceof Error)) return false;
  return ('code' in thrown && thrown.code === '55P03') || isLocked(thrown.cause);
}

/** For a transaction in a database that no server uses yet: PostgreSQL's value for no limit. */
export const ANY_SILENCE = 0;
const SILENCE_MS_MAX = 30_000;

/**
 * Commits what `work` did, or nothing of it: a session that fails closes its connection. The database ends a
 * transaction that says nothing for `silenceMsMax`: a node that stands still, or whose machine is gone, would
 * keep its locks for hours.
 */
export async function inTransaction<T>(
  session: DatabaseSession,
  work: () => Promise<T>,
  silenceMsMax: number = SILENCE_MS_MAX,
): Promise<T> {
  await session.run(`begin; set local idle_in_transaction_session_timeout = ${silenceMsMax}`);
  const result = await work();
  await session.run('commit');
  return result;
}

/**
 * The lock ends with the transaction, however that ends. A lock of the session could outlive it behind a
 * pooler that lends connections by transaction.
 */
async function lock(session: DatabaseSession, deadlineMs: number): Promise<void> {
  await session.run(`set local lock_timeout = ${deadlineMs}`);
  try {
    await session.run('select pg_advisory_xact_lock($1)', [MIGRATION_LOCK]);
  } catch (cause) {
    // lock_not_available
    if (!(cause instanceof Error && 'code' in cause && cause.code === '55P03')) throw cause;
    throw new ParleyError(
      'BACKEND_UNAVAILABLE',
      `for ${deadlineMs / 1000} s somebody else has been changing the schema of the accounts' database: if another server is starting, wait for it and start again; if none is, end the connection that holds the lock (select pg_terminate_backend(pid) from pg_locks where locktype = 'advisory' and granted)`,
      {},
      { cause },
    );
  }
  // While this waits for a table, everybody else waits behind it.
  await session.run(`set local lock_timeout = ${TABLE_LOCK_MS}`);
}

/** The number of the first migration that was missing, or undefined if none was. */
async function applyNext(
  session: DatabaseSession,
  migrations: readonly Migration[],
  schema: string,
): Promise<number | undefined> {
  if (schema !== '') await session.run(`create schema if not exists ${schema}`);
  const table = schema === '' ? 'parley_migrations' : `${schema}.migrations`;
  await session.run(`create table if not exists ${table} (
    number integer primary key, name varchar(100) not null, checksum varchar(64) not null,
    applied_at timestamptz not null default now())`);
  const rows = await session.run(`select number, checksum from ${table}`);
  const applied = new Map(rows.map((row) => [Number(row['number']), String(row['checksum'])]));
  for (const migration of migrations) {
    const known = applied.get(migration.number);
    if (known === undefined) {
      await session.run(migration.sql);
      await session.run(`insert into ${table} (number, name, checksum) values ($1, $2, $3)`, [
        migration.number,
        migration.name,
        checksumOf(migration),
      ]);
      return migration.number;
    }
    if (known !== checksumOf(migration)) throw changed(migration);
  }
  return undefined;
}

function checksumOf(migration: Migration): string {
  return createHash('sha256').update(migration.sql.replaceAll(/\s+/g, ' ').trim()).digest('hex');
}

function changed(migration: Migration): ParleyError {
  return new ParleyError(
    'BACKEND_UNAVAILABLE',
    `the database was migrated by another version of migration ${migration.number} (${migration.name}): use the version of Parley that made it, or another database`,
  );
}
