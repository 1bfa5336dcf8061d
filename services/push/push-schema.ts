/** The schema for push-tables.ts. */
import type { Migration } from '../database/migrate.ts';

export const SCHEMA = 'parley_push';
export const MIGRATIONS: readonly Migration[] = [
  {
    number: 1,
    name: 'ledger',
    sql: `
      create table ${SCHEMA}.deliveries (
        device_id uuid not null,
        conversation_id uuid not null,
        sequence bigint not null,
        kind varchar(16) not null,
        user_id uuid not null,
        message_at timestamptz not null,
        state varchar(16) not null,
        due_at timestamptz,
        tries integer not null default 0,
        log jsonb not null,
        primary key (device_id, conversation_id, sequence, kind)
      );
      create index deliveries_due on ${SCHEMA}.deliveries (due_at) where due_at is not null;
      create index deliveries_message on ${SCHEMA}.deliveries (sequence, conversation_id);
      create index deliveries_shown on ${SCHEMA}.deliveries (user_id, conversation_id)
        where state = 'taken' and kind = 'message';
      create index deliveries_age on ${SCHEMA}.deliveries (message_at);

      create table ${SCHEMA}.unread (
        user_id uuid not null,
        conversation_id uuid not null,
        unread integer not null,
        mentions integer not null,
        notify varchar(16) not null,
        mute_until timestamptz,
        epoch bigint not null,
        position bigint not null,
        primary key (user_id, conversation_id)
      );
      create index unread_conversation on ${SCHEMA}.unread (conversation_id);
      create table ${SCHEMA}.counted (
        user_id uuid primary key
      );
      create table ${SCHEMA}.notices (
        notice_id uuid primary key,
        sealed bytea not null,
        created_at timestamptz not null
      );`,
  },
];
