/** The schema of the search index. Migrations 1 and 2 create the legacy index, which holds the data of 0.2.0 until it is converted. */
import type { Migration } from '../../../platform/database/migrate.ts';

export const SCHEMA = 'parley_search';

export const MIGRATIONS: readonly Migration[] = [
  {
    number: 1,
    name: 'parts',
    sql: `
      create table ${SCHEMA}.parts (
        conversation_id uuid not null,
        block bigint not null,
        first_sequence bigint not null,
        last_sequence bigint not null,
        first_at timestamptz not null,
        last_at timestamptz not null,
        stems integer[] not null
      );
      -- Hashes cannot be made smaller.
      alter table ${SCHEMA}.parts alter column stems set storage external;
      create index parts_block on ${SCHEMA}.parts (conversation_id, block);
      create index parts_stems on ${SCHEMA}.parts using gin (stems);
      create table ${SCHEMA}.conversations (
        conversation_id uuid primary key,
        epoch bigint not null,
        through bigint not null,
        changes_through bigint not null
      );`,
  },
  {
    number: 2,
    name: 'long-stems',
    sql: `
      -- Null = not known: any word may stand in the part.
      alter table ${SCHEMA}.parts add column long_stems integer[],
        alter column long_stems set storage external, alter column long_stems set statistics 0;`,
  },
  {
    number: 3,
    name: 'filters',
    sql: `
      create table ${SCHEMA}.filters (
        conversation_id uuid not null,
        block bigint not null,
        first_sequence bigint not null,
        last_sequence bigint not null,
        first_at timestamptz not null,
        last_at timestamptz not null,
        bits integer not null,
        filter bytea not null
      );
      -- A search tests single bits, which is cheap only while the filter is in the row and uncompressed.
      alter table ${SCHEMA}.filters alter column filter set storage plain,
        alter column filter set statistics 0;
      create index filters_block on ${SCHEMA}.filters (conversation_id, block);
      -- Indexing continues where the legacy index ends. The rows up to there are backfilled.
      create table ${SCHEMA}.progress (
        conversation_id uuid primary key,
        epoch bigint not null,
        through bigint not null,
        changes_through bigint not null,
        fragments integer not null default 0,
        legacy_through bigint not null default 0,
        backfill_block bigint not null default 0
      );
      insert into ${SCHEMA}.progress (conversation_id, epoch, through, changes_through, legacy_through)
        select conversation_id, epoch, through, changes_through, through from ${SCHEMA}.conversations;
      create index progress_backfill on ${SCHEMA}.progress (conversation_id) where legacy_through > 0;`,
  },
  {
    number: 4,
    name: 'generations',
    sql: `
      create table ${SCHEMA}.generations (
        id text primary key,
        location text not null,
        state text not null check (state in ('new', 'created', 'retired'))
      );
      create unique index generations_current on ${SCHEMA}.generations (location) where state <> 'retired';`,
  },
];
