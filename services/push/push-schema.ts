/** The schema of the push ledger. */
import type { Migration } from '../../platform/database/migrate.ts';

export const SCHEMA = 'parley_push';
export const KEYS = 'device_id, conversation_id, sequence, kind';
/** A worker's memory must not bring back the rows of an account that was erased in the meantime. */
export const NOT_ERASED = `(select u.kind from users u where u.user_id = r.user_id) is distinct from 'deleted'`;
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
  {
    number: 2,
    name: 'rounds',
    // A round has one element per delivery in each array from `users` on. It is open while `due_at` is set. Main storage
    // keeps a row of up to one page out of the TOAST table. Existing rows of `unread` have nulls in the new columns.
    sql: `
      create table ${SCHEMA}.rounds (
        round_id uuid primary key,
        created_at timestamptz not null,
        due_at timestamptz,
        message_keys integer[] not null,
        users uuid[] not null,
        devices uuid[] not null,
        conversations uuid[] not null,
        sequences bigint[] not null,
        kinds text[] not null,
        message_times bigint[] not null,
        states text[] not null,
        notes text[] not null,
        delays integer[] not null
      );
      alter table ${SCHEMA}.rounds alter message_keys set storage main, alter users set storage main,
        alter devices set storage main, alter conversations set storage main,
        alter sequences set storage main, alter kinds set storage main,
        alter message_times set storage main, alter states set storage main,
        alter notes set storage main, alter delays set storage main;
      create index rounds_due on ${SCHEMA}.rounds (due_at) where due_at is not null;
      create index rounds_message on ${SCHEMA}.rounds using gin (message_keys) where due_at is null;
      create index rounds_age on ${SCHEMA}.rounds (created_at);

      create table ${SCHEMA}.changes (
        batch uuid not null,
        number integer not null,
        created_at timestamptz not null default now(),
        states json not null,
        primary key (batch, number)
      );
      alter table ${SCHEMA}.changes alter states set storage main;
      alter table ${SCHEMA}.unread add column notified jsonb, add column revision bigint;`,
  },
  {
    number: 3,
    name: 'notice-recipients',
    sql: `alter table ${SCHEMA}.notices add column user_id uuid;`,
  },
  {
    number: 4,
    name: 'unread-store',
    sql: `
      create table ${SCHEMA}.store (
        is_only_row boolean primary key default true check (is_only_row),
        namespace text not null default right(gen_random_uuid()::text, 12),
        name text not null,
        generation integer not null default 0,
        changed_at timestamptz not null default now(),
        is_settled boolean not null default true
      );`,
  },
];
