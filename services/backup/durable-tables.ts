/**
 * The tables of the accounts database that a backup includes. It excludes data that the server rebuilds from the log:
 * the message index, the operator tables, consumer offsets, and in-flight notifications.
 */
import { MIGRATIONS as EVENTS, SCHEMA as EVENTS_SCHEMA } from '../events/event-tables.ts';
import type { ComponentSchema } from '../database/account-tables.ts';
import { MIGRATIONS as ACCOUNTS } from '../identity/adapters/pg-stores.ts';
import { MIGRATIONS as WEBHOOKS, SCHEMA as WEBHOOKS_SCHEMA } from '../webhooks/webhook-schema.ts';

export const DURABLE_TABLES: readonly ComponentSchema[] = [
  { schema: '', migrations: ACCOUNTS },
  { schema: EVENTS_SCHEMA, migrations: EVENTS },
  { schema: WEBHOOKS_SCHEMA, migrations: WEBHOOKS },
];
