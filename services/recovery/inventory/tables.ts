/** Declares every table that Parley creates in PostgreSQL. */
import * as consumers from '../../../platform/journal/shared-positions.ts';
import type { ComponentSchema } from '../../../platform/database/account-tables.ts';
import type { DatabaseSession } from '../../../platform/database/database.ts';
import * as events from '../../backend/events/event-tables.ts';
import { MIGRATIONS as ACCOUNTS } from '../../accounts/identity/adapters/pg-stores.ts';
import * as projections from '../../indexes/projections/table-definitions.ts';
import * as push from '../../push/push-schema.ts';
import * as queries from '../../indexes/queries/query-schema.ts';
import * as search from '../../indexes/search/search-schema.ts';
import * as webhooks from '../../backend/webhooks/webhook-schema.ts';
import type { StateKind } from './contract.ts';

interface SchemaDeclaration extends ComponentSchema {
  /** In a table name, `_N` stands for a generation number. */
  readonly tables: Readonly<Record<string, StateKind>>;
  /** SQL `set` clauses for the tables that a restore must update instead of emptying. */
  readonly resets?: Readonly<Record<string, string>>;
}

const ACCOUNT_TABLES = {
  account_claims: 'durable',
  account_keys: 'durable',
  app_revocations: 'durable',
  applications: 'durable',
  audit_head: 'durable',
  audit_log: 'durable',
  backfills: 'durable',
  bot_tokens: 'durable',
  bot_urls: 'durable',
  calls: 'durable',
  channel_name_claims: 'temporary',
  contacts: 'durable',
  custom_emoji: 'durable',
  devices: 'durable',
  erasures: 'durable',
  factors: 'durable',
  // Without these rows, a shard would never learn that its last hold was released.
  hold_shards: 'durable',
  holds: 'durable',
  identity_keys: 'durable',
  import_jobs: 'temporary',
  key_packages: 'durable',
  keyed_devices: 'durable',
  keyed_requests: 'durable',
  live_settings: 'durable',
  losses: 'durable',
  lost_files: 'durable',
  media: 'durable',
  media_quotas: 'durable',
  media_uses: 'durable',
  notification_settings: 'durable',
  provider_accounts: 'durable',
  push_keys: 'durable',
  recovery_codes: 'durable',
  report_acts: 'durable',
  reports: 'durable',
  scheduled_items: 'durable',
  sealing_keys: 'durable',
  service_tokens: 'durable',
  sessions: 'durable',
  setup_codes: 'durable',
  sign_in_steps: 'durable',
  signup_codes: 'durable',
  spam_counts: 'temporary',
  signup_requests: 'durable',
  usage_samples: 'durable',
  user_data: 'durable',
  user_group_members: 'durable',
  user_groups: 'durable',
  user_mails: 'durable',
  user_words: 'durable',
  users: 'durable',
  vault_entries: 'durable',
  workspace_profile: 'durable',
  write_counters: 'durable',
} as const;
const EVENT_TABLES = { groups: 'durable', recorded: 'durable', statuses: 'durable' } as const;
const WEBHOOK_TABLES = { webhooks: 'durable', deliveries: 'durable' } as const;

type DurableIn<T> = { [K in keyof T]: T[K] extends 'durable' ? K : never }[keyof T] & string;

/** The SQL name of a durable table. Each needs a rule in services/recovery/backup/restore-database-rules.ts. */
export type DurableTable =
  | DurableIn<typeof ACCOUNT_TABLES>
  | `${typeof events.SCHEMA}.${DurableIn<typeof EVENT_TABLES>}`
  | `${typeof webhooks.SCHEMA}.${DurableIn<typeof WEBHOOK_TABLES>}`;

export const SCHEMAS: readonly SchemaDeclaration[] = [
  {
    schema: '',
    migrations: ACCOUNTS,
    tables: ACCOUNT_TABLES,
    // The server deletes an uploaded export only while a row names it.
    resets: { import_jobs: "state = 'canceled', expires_at = now()" },
  },
  {
    schema: events.SCHEMA,
    migrations: events.MIGRATIONS,
    tables: EVENT_TABLES,
  },
  {
    schema: webhooks.SCHEMA,
    migrations: webhooks.MIGRATIONS,
    tables: WEBHOOK_TABLES,
  },
  {
    schema: consumers.SCHEMA,
    migrations: consumers.MIGRATIONS,
    tables: { positions: 'derived', workers: 'temporary' },
  },
  {
    schema: push.SCHEMA,
    migrations: push.MIGRATIONS,
    tables: {
      unread: 'derived',
      changes: 'derived',
      counted: 'derived',
      rounds: 'temporary',
      deliveries: 'temporary',
      notices: 'temporary',
    },
  },
  {
    schema: queries.SCHEMA,
    migrations: queries.MIGRATIONS,
    tables: { conversations: 'derived', postings: 'derived' },
  },
  {
    schema: search.SCHEMA,
    migrations: search.MIGRATIONS,
    tables: {
      parts: 'derived',
      conversations: 'derived',
      filters: 'derived',
      progress: 'derived',
      generations: 'derived',
    },
    // The indexer deletes an OpenSearch index only while a row names it.
    resets: { generations: "state = 'retired'" },
  },
  {
    schema: projections.SCHEMA,
    // The projector creates its tables itself, and rebuilds them in a new database.
    migrations: [],
    tables: {
      projection: 'derived',
      projection_shards: 'derived',
      names: 'derived',
      conversations_N: 'derived',
      members_N: 'derived',
      messages_N: 'derived',
    },
    // The row names the generation that the views read.
    resets: { projection: "complete_at = null, holder = null, held_until = '-infinity'" },
  },
];

/** This table lets a repeated restore report or apply the erasures that the first attempt undid. */
export const UNDONE_ERASURES = 'parley_undone_erasures';
/** The columns that describe an erasure request. */
export const ERASURE = 'user_id, asked_by, asked_at, messages, ends_at';
export const CREATE_UNDONE_ERASURES: string = `create table if not exists ${UNDONE_ERASURES} as select ${ERASURE} from erasures with no data`;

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
export const DURABLE_TABLES: readonly ComponentSchema[] = SCHEMAS.filter(({ tables }) =>
  Object.values(tables).includes('durable'),
);

interface ExistingTable {
  /** The name to use in SQL. */
  readonly name: string;
  /** Empty for the connection's current schema. */
  readonly schema: string;
  readonly table: string;
  /** Undefined if the table is not declared. It may belong to another program. */
  readonly kind: StateKind | undefined;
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
    const kind = findSchema(schema)?.tables[table.replace(/_\d+$/, '_N')];
    return { name: String(row['name']), schema, table, kind };
  });
}

/**
 * Resets every derived and temporary table, so that the server rebuilds them from the restored logs. The tables stay,
 * along with the operator's grants and views. No server may be running.
 */
export async function resetRebuiltTables(session: DatabaseSession): Promise<void> {
  const emptied: string[] = [];
  for (const { name, schema, table, kind } of await listExistingTables(session)) {
    if (kind === undefined || kind === 'durable') continue;
    const reset = findSchema(schema)?.resets?.[table];
    if (reset === undefined) emptied.push(name);
    else await session.run(`update ${name} set ${reset}`);
  }
  if (emptied.length > 0) await session.run(`truncate ${emptied.join(', ')}`);
}

function findSchema(name: string): SchemaDeclaration | undefined {
  return SCHEMAS.find(({ schema }) => schema === name);
}
