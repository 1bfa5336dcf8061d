/** Combines the tables that the services declare with the remaining tables that Parley creates in PostgreSQL. */
import type { ComponentSchema } from '../../../platform/database/account-tables.ts';
import type { DatabaseSession } from '../../../platform/database/database.ts';
import type { StateKind } from '../../../platform/service/tables.ts';
import { DECLARATIONS, TABLES } from '../../service-list.ts';
import { UNDONE_ERASURES } from '../../accounts/identity/erasure/undone-erasures.ts';

export const SCHEMAS: readonly ComponentSchema[] = DECLARATIONS.flatMap(
  ({ schema }) => schema ?? [],
);

/** These tables describe the database that holds them, so backups omit them and restores leave them unchanged. */
const BOOKKEEPING: readonly string[] = [
  'parley_migrations',
  'migrations',
  'parley_owner',
  'parley_epochs',
  UNDONE_ERASURES,
];

/** The tables of the PostgreSQL log engine. Backups read their contents through the brokers, and `parley log` moves them. */
export const LOG_TABLES: Readonly<Record<string, StateKind>> = {
  logs: 'durable',
  heads: 'durable',
  records: 'durable',
  proofs: 'temporary',
};

/** The schemas that a backup contains. */
export const DURABLE_TABLES: readonly ComponentSchema[] = SCHEMAS.filter(
  ({ schema }) =>
    schema === '' ||
    [...TABLES].some(([name, { kind }]) => kind === 'durable' && name.startsWith(`${schema}.`)),
);

interface ExistingTable {
  /** The name to use in SQL. */
  readonly name: string;
  /** Empty for the connection's current schema. */
  readonly schema: string;
  readonly table: string;
  /** Undefined if the table is not declared. It may belong to another program. */
  readonly kind: StateKind | undefined;
  readonly reset: string | undefined;
}

/** Lists the tables that exist in the database, except for PostgreSQL's own and the bookkeeping tables. */
export async function listExistingTables(
  session: DatabaseSession,
): Promise<readonly ExistingTable[]> {
  const rows = await session.run(
    `select c.oid::regclass::text as name, c.relname, coalesce(nullif(n.nspname, current_schema()), '') as schema
     from pg_class c join pg_namespace n on n.oid = c.relnamespace
     where c.relkind in ('r', 'p') and n.nspname !~ '^(pg_|information_schema$)' and c.relname <> all($1)
     order by 1`,
    [BOOKKEEPING],
  );
  return rows.map((row) => {
    const [schema, table] = [String(row['schema']), String(row['relname'])];
    const declared = (schema === '' ? table : `${schema}.${table}`).replace(/_\d+$/, '_N');
    const { kind, reset } = TABLES.get(declared) ?? {};
    return { name: String(row['name']), schema, table, kind, reset };
  });
}

/**
 * Resets every derived and temporary table, so that the server rebuilds them from the restored logs. The tables stay,
 * along with the operator's grants and views. No server may be running.
 */
export async function resetRebuiltTables(session: DatabaseSession): Promise<void> {
  const emptied: string[] = [];
  for (const { name, kind, reset } of await listExistingTables(session)) {
    if (kind === undefined || kind === 'durable') continue;
    if (reset === undefined) emptied.push(name);
    else await session.run(`update ${name} set ${reset}`);
  }
  if (emptied.length > 0) await session.run(`truncate ${emptied.join(', ')}`);
}
