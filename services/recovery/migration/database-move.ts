/** Decides whether the accounts database must be copied, and validates both ends. Also implements `parley user copy`. */
import { ParleyError, toParleyError } from '../../../core/errors.ts';
import type { Database } from '../../../platform/database/database.ts';
import { readDatabaseOwner, writeDatabaseOwner, type Owner } from '../inventory/ownership.ts';
import { inspectDatabase } from '../inventory/store-contents.ts';
import { copyTables, countRows, verifyTables } from './copy-tables.ts';
import { Secret } from '../../../platform/system/secret.ts';
import {
  assertDatabaseOwner,
  assertDatabaseSetting,
  hasEmbeddedDatabase,
  isUnverifiedSwitch,
  lacksEmbeddedAccounts,
  wasEmbeddedLast,
  withEmbeddedDatabase,
} from '../ownership/database-guard.ts';
import type { Config } from '../../../platform/config/config-table.ts';
import { readAnyRow } from '../../../platform/database/optional-tables.ts';
import { describeStore, otherKeyError } from '../ownership/wrong-store.ts';
import { Handover, isCommitted } from './handover.ts';
import { withConfiguredDatabase, withStoppedNode, type StoppedNode } from './stopped-node.ts';

export interface DatabaseMove {
  /** The database that has the current data. */
  readonly from: Database;
  /** The same as `from` if nothing is left to copy. */
  readonly to: Database;
  /** Undefined if the database stays where it is. */
  readonly handover?: Handover;
}

/** Opens both databases during `work`, and writes to neither. */
export function withDatabaseMove<T>(
  node: StoppedNode,
  next: Config,
  work: (move: DatabaseMove) => Promise<T>,
): Promise<T> {
  const { config } = node;
  const isConfigured = next.postgresUrl.reveal() === config.postgresUrl.reveal();
  if (config.postgresUrl.isEmpty()) requireEmbedded(config);
  return withConfiguredDatabase(next, async (to) => {
    const target = await readDestinationOwner(to, isConfigured);
    if (isConfigured && !(await awaitsEmbedded(node, to, target))) {
      await checkSource(node, config, to);
      assertKnownSource(config);
      return work({ from: to, to });
    }
    const source = isConfigured ? withoutUrl(config) : config;
    return withConfiguredDatabase(source, async (from) => {
      const handover = createHandover(node, from, to);
      if (isCommitted(await readDatabaseOwner(from), target))
        return work({ from: to, to, handover });
      await checkSource(node, source, from);
      assertKnownSource(source);
      await checkDestination(node, to);
      await checkEncoding(to);
      return work({ from, to, handover });
    });
  });
}

/** Copies the embedded database to PARLEY_POSTGRES_URL, and returns the number of users. Both databases stay usable. */
export async function copyEmbeddedAccounts(config: Config): Promise<number> {
  if (config.postgresUrl.isEmpty())
    throw new ParleyError('BAD_FIELD', 'set PARLEY_POSTGRES_URL to the destination database');
  requireEmbedded(config);
  return withStoppedNode(config, (node) =>
    withConfiguredDatabase(config, async (to) => {
      await checkDestination(node, to);
      return withEmbeddedDatabase(config, async (from) => {
        await checkSource(node, withoutUrl(config), from);
        const handover = createHandover(node, from, to);
        await handover.begin();
        for (const step of [copyTables, verifyTables]) await step(from, to, () => () => undefined);
        await handover.activate();
        return (await countRows(to)).get('users') ?? 0;
      });
    }),
  );
}

/** The operator may have changed PARLEY_POSTGRES_URL before moving the embedded database. */
async function awaitsEmbedded(
  { config, wrap }: StoppedNode,
  to: Database,
  owner: Owner | undefined,
): Promise<boolean> {
  if (config.postgresUrl.isEmpty() || !hasEmbeddedDatabase(config)) return false;
  if (owner === undefined) return (await inspectDatabase(to, wrap)) !== 'used';
  if (owner.state === 'incomplete') return true;
  return isUnverifiedSwitch(config, owner) && lacksEmbeddedAccounts(config, wrap, to);
}

/** A conversion by a released version left the embedded database in place, without marking it as moved. */
function assertKnownSource(source: Config): void {
  if (source.postgresUrl.isEmpty() && !wasEmbeddedLast(source))
    throw new ParleyError(
      'BAD_FIELD',
      'the embedded database may be out of date, because this server has also used an external one: set PARLEY_POSTGRES_URL to the current database, and name the new one with --to-postgres. If the embedded database is current, run "parley adopt database" without that setting first',
    );
}

async function checkSource(
  { clusterId, wrap }: StoppedNode,
  config: Config,
  from: Database,
): Promise<void> {
  assertDatabaseSetting(config);
  const owner = await readDatabaseOwner(from);
  if (owner !== undefined) return assertDatabaseOwner(config, owner, clusterId);
  const contents = await inspectDatabase(from, wrap);
  if (contents === 'other key') throw otherKeyError(config);
  if (contents === 'empty')
    throw new ParleyError(
      'BAD_FIELD',
      `${describeStore(config, 'database')} is empty: set PARLEY_POSTGRES_URL to the database that has the accounts, and name the new one with --to-postgres`,
    );
}

async function checkDestination({ clusterId, wrap }: StoppedNode, to: Database): Promise<void> {
  const reject = (problem: string, fix = 'Use an empty database'): ParleyError =>
    new ParleyError('BAD_FIELD', `the destination database ${problem}; nothing was copied. ${fix}`);
  const owner = await readDatabaseOwner(to);
  if (owner?.clusterId === clusterId && owner.state === 'incomplete') return;
  const contents = await inspectDatabase(to, wrap);
  if (contents === 'other key' || (owner && owner.clusterId !== clusterId))
    throw reject('belongs to another installation');
  if (contents === 'used' || (await readAnyRow(to, 'users')))
    throw reject('already contains accounts');
  const [rights] = await to.shortSession((session) =>
    session.run(`select has_database_privilege(current_database(), 'create') and has_schema_privilege(current_schema(), 'create')
      and current_setting('transaction_read_only') = 'off' as writable`),
  );
  if (rights?.['writable'] !== true)
    throw reject(
      'does not let this user create tables',
      'Connect to the primary as the owner of the database',
    );
}

/** LATIN1 rejects most characters, and SQL_ASCII counts length limits in bytes. */
async function checkEncoding(to: Database): Promise<void> {
  const [row] = await to.shortSession((session) => session.run('show server_encoding'));
  const encoding = String(row?.['server_encoding']);
  if (encoding !== 'UTF8')
    throw new ParleyError(
      'BAD_FIELD',
      `the destination database uses the encoding ${encoding}; nothing was copied. Create it again with ENCODING 'UTF8' TEMPLATE template0`,
    );
}

function readDestinationOwner(to: Database, isConfigured: boolean): Promise<Owner | undefined> {
  return readDatabaseOwner(to).catch((cause: unknown) => {
    if (isConfigured) throw cause;
    const { reason, message } = toParleyError(cause);
    const text = message
      .replace('the accounts database', 'the destination database')
      .replaceAll('PARLEY_POSTGRES_URL', '--to-postgres');
    throw new ParleyError(reason, text, {}, { cause });
  });
}

function createHandover({ clusterId }: StoppedNode, from: Database, to: Database): Handover {
  return new Handover(
    clusterId,
    { read: () => readDatabaseOwner(from), write: (owner) => writeDatabaseOwner(from, owner) },
    { read: () => readDatabaseOwner(to), write: (owner) => writeDatabaseOwner(to, owner) },
  );
}

function requireEmbedded(config: Config): void {
  if (!hasEmbeddedDatabase(config))
    throw new ParleyError(
      'BAD_FIELD',
      `${config.dataDir} contains no accounts: no server has run there without PARLEY_POSTGRES_URL`,
    );
}

function withoutUrl(config: Config): Config {
  return { ...config, postgresUrl: new Secret('') };
}
