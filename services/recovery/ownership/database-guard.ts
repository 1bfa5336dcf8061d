/** Keeps servers and commands from using an accounts database that does not belong to the data directory. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Database } from '../../../platform/database/database.ts';
import type { DatabaseTarget } from '../../../platform/database/database-target.ts';
import type { KeyWrap } from '../../accounts/identity/ports.ts';
import { readDatabaseOwner, type Owner } from '../inventory/ownership.ts';
import { inspectDatabase } from '../inventory/store-contents.ts';
import type { Config } from '../../../platform/config/config-table.ts';
import { EmbeddedPostgres } from '../../../platform/postgres/embedded-postgres.ts';
import { wasEmbeddedUsed } from '../inventory/used-parts.ts';
import { readUsedStores, recordUsedStores } from '../ownership/used-stores.ts';
import {
  assertOwner,
  emptyStoreError,
  otherKeyError,
  outdatedStoreError,
  wrongStoreError,
} from '../ownership/wrong-store.ts';
import { hasCachedKeys } from '../../accounts/access/key-cache.ts';
import { haveSameOrigin } from '../../accounts/identity/database-origin.ts';

interface DatabaseCheckOptions {
  readonly config: Config;
  readonly clusterId: string;
  readonly wrap: KeyWrap;
  /** Called only if the data directory has an embedded database that is not the configured one. */
  readonly lacksEmbeddedAccounts: () => Promise<boolean>;
  /** Resolves to true if another node has opened an accounts database. */
  readonly isOpenElsewhere?: () => Promise<boolean>;
}

/** Call this before starting the embedded PostgreSQL, which would create an empty database. */
export function assertDatabaseSetting(config: Config): void {
  if (config.postgresUrl.isEmpty() && usedExternalDatabase(config))
    throw outdatedStoreError(config, 'database');
}

/** Rejects if the database is wrong. Resolves to false if it has no owner yet and may be claimed. Writes nothing. */
export async function checkDatabase(
  options: DatabaseCheckOptions,
  database: Database,
): Promise<boolean> {
  const { config, clusterId } = options;
  let owner = await readDatabaseOwner(database);
  if (owner === undefined) {
    const contents = await inspectDatabase(database, options.wrap);
    if (contents === 'other key') throw otherKeyError(config);
    if (contents === 'used' || config.postgresUrl.isEmpty()) return false;
    if (!(await areAccountsElsewhere(options, contents === 'empty'))) return false;
    // The other node may have opened this very database in the meantime.
    owner = await readDatabaseOwner(database);
    if (!owner && (await inspectDatabase(database, options.wrap)) !== contents)
      return checkDatabase(options, database);
    if (owner === undefined) throw emptyStoreError(config, 'database');
  }
  assertDatabaseOwner(config, owner, clusterId);
  if (isUnverifiedSwitch(config, owner) && (await options.lacksEmbeddedAccounts()))
    throw emptyStoreError(config, 'database');
  return true;
}

export function assertDatabaseOwner(config: Config, owner: Owner, clusterId: string): void {
  assertOwner(config, 'database', owner, clusterId);
  const { abandonedCopies = [] } = readUsedStores(config.dataDir);
  if (!config.postgresUrl.isEmpty() && abandonedCopies.includes(owner.migrationId ?? ''))
    throw wrongStoreError(
      'database',
      'the database at PARLEY_POSTGRES_URL is an outdated copy, because the server has returned to the original since: restore the previous setting, and run "parley migrate" with an empty database. To use this copy and lose later changes, run "parley adopt database"',
    );
}

/** Records that the configured database is in use. If it was the source of a migration, that copy is now outdated. */
export function recordUsedDatabase(config: Config, owner: Owner | undefined): void {
  const isEmbedded = config.postgresUrl.isEmpty();
  const copy = isEmbedded || owner?.state === 'moved' ? owner?.migrationId : undefined;
  const { abandonedCopies = [] } = readUsedStores(config.dataDir);
  recordUsedStores(config.dataDir, {
    database: isEmbedded ? 'embedded' : 'external',
    ...(copy !== undefined && { abandonedCopies: [...new Set([...abandonedCopies, copy])] }),
  });
}

/**
 * Whether this node is leaving its embedded database for one that no migration filled. The owner proves nothing then,
 * because a new node of this cluster claims an empty database.
 */
export function isUnverifiedSwitch(config: Config, owner: Owner): boolean {
  if (config.postgresUrl.isEmpty() || owner.migrationId !== undefined) return false;
  return hasEmbeddedDatabase(config) && wasEmbeddedLast(config);
}

/** Returns false if a released version has used an external database, because it kept no record of the order. */
export function wasEmbeddedLast({ dataDir }: Config): boolean {
  const { database } = readUsedStores(dataDir);
  return database === undefined ? !hasCachedKeys(dataDir) : database === 'embedded';
}

/** The caller must hold the data directory's lock. */
export function lacksEmbeddedAccounts(
  config: Config,
  wrap: KeyWrap,
  external: Database,
): Promise<boolean> {
  return withEmbeddedDatabase(config, async (embedded) => {
    if ((await inspectDatabase(embedded, wrap)) !== 'used') return false;
    if ((await inspectDatabase(external, wrap)) !== 'used') return true;
    return !(await haveSameOrigin(embedded, external));
  });
}

async function areAccountsElsewhere(
  options: DatabaseCheckOptions,
  isEmpty: boolean,
): Promise<boolean> {
  const { config } = options;
  if (isEmpty && (usedExternalDatabase(config) || (await options.isOpenElsewhere?.()))) return true;
  if (hasEmbeddedDatabase(config)) return options.lacksEmbeddedAccounts();
  return wasEmbeddedUsed(config.dataDir) && !usedExternalDatabase(config);
}

/** Released versions keep no record, but they cache the keys of an external database. */
function usedExternalDatabase(config: Config): boolean {
  const { database } = readUsedStores(config.dataDir);
  if (database !== undefined) return database === 'external';
  return hasCachedKeys(config.dataDir) && !hasEmbeddedDatabase(config);
}

export function hasEmbeddedDatabase({ dataDir }: Config): boolean {
  return existsSync(join(dataDir, 'postgres', 'PG_VERSION'));
}

export async function withDatabase<T>(
  target: DatabaseTarget,
  work: (database: Database) => Promise<T>,
): Promise<T> {
  const database = new Database({ target, poolMax: 1 });
  try {
    return await work(database);
  } finally {
    await database.stop();
  }
}

/** Runs the embedded PostgreSQL during `work`. The caller must hold the data directory's lock. */
export async function withEmbeddedDatabase<T>(
  { dataDir }: Config,
  work: (database: Database) => Promise<T>,
): Promise<T> {
  const postgres = new EmbeddedPostgres({ dataDir });
  try {
    const connection = await postgres.start();
    return await withDatabase({ ...connection, password: connection.password.reveal() }, work);
  } finally {
    await postgres.stop();
  }
}
