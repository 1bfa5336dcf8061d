/**
 * Reads and writes the record that names the owner of a database or a file store. The record is stored with the data,
 * so it follows a move with `pg_dump` or `rsync`.
 */
import { ParleyError } from '../../../core/errors.ts';
import type { Database, DatabaseSession } from '../../../platform/database/database.ts';
import { runShortTransaction } from '../../../platform/database/migrate.ts';
import { OWNER_MARKER, type FileStore } from '../../media/ports.ts';

export interface Owner {
  /** In hex, as in `cluster.json`. Restores and recoveries keep this ID. */
  readonly clusterId: string;
  /** Absent while the store is in use. A migration marks its destination as `incomplete`, and then its source as `moved`. */
  readonly state?: 'incomplete' | 'moved';
  /** Pairs the source of a migration with its destination. */
  readonly migrationId?: string;
  /** In a database, the location of the file store that a node last verified. */
  readonly files?: string;
}

/** An arbitrary number that is not used by any other lock. */
const OWNER_LOCK = 7_237_041_549;

/** Returns undefined if the database has no owner. Writes nothing. */
export function readDatabaseOwner(database: Database): Promise<Owner | undefined> {
  return database.shortSession(selectOwner);
}

/** Replaces the owner. */
export async function writeDatabaseOwner(database: Database, owner: Owner): Promise<void> {
  await updateDatabaseOwner(database, () => owner);
}

/** Replaces the owner with the result of `update`, and returns it. Concurrent updates run one after another. */
export function updateDatabaseOwner(
  database: Database,
  update: (current: Owner | undefined) => Owner,
): Promise<Owner> {
  return runShortTransaction(database, async (session) => {
    await session.run('select pg_advisory_xact_lock($1)', [OWNER_LOCK]);
    // No migration creates this table, because the owner is checked before the migrations run.
    await session.run(`create table if not exists parley_owner (
        is_only boolean primary key default true check (is_only), owner text not null)`);
    const owner = update(await selectOwner(session));
    await session.run(
      'insert into parley_owner (owner) values ($1) on conflict (is_only) do update set owner = $1',
      [JSON.stringify(owner)],
    );
    return owner;
  });
}

/** Returns undefined if the file store has no owner. Writes nothing. */
export async function readFileStoreOwner(files: FileStore): Promise<Owner | undefined> {
  const text = await files.readMarker();
  return text === undefined
    ? undefined
    : parseOwner(text, `${OWNER_MARKER} in the file store`, 'files');
}

/** Replaces the owner. */
export function writeFileStoreOwner(files: FileStore, owner: Owner): Promise<void> {
  return files.writeMarker(`${JSON.stringify(owner)}\n`);
}

async function selectOwner(session: DatabaseSession): Promise<Owner | undefined> {
  const [table] = await session.run("select to_regclass('parley_owner') is not null as found");
  if (table?.['found'] !== true) return undefined;
  const [row] = await session.run('select owner from parley_owner');
  return row && parseOwner(String(row['owner']), 'the table parley_owner', 'database');
}

function parseOwner(text: string, place: string, store: string): Owner {
  try {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    const owner = JSON.parse(text) as Owner;
    if (/^[\da-f]{32}$/.test(owner.clusterId)) return owner;
  } catch {
    // Invalid JSON gets the same error as an invalid ID.
  }
  throw new ParleyError(
    'CORRUPT_ENTRY',
    `${place} is damaged: remove it, and run "parley adopt ${store}"`,
    { store },
  );
}
