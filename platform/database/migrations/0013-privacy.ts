import type { Migration } from '../migrate.ts';

/**
 * Adds tables for erased accounts, legal holds, and each shard's view of those holds. Erased accounts stay listed as
 * proof of erasure. There are no foreign keys, because a hold or an erasure record outlives the thing that it refers
 * to.
 */
export const PRIVACY: Migration = {
  number: 13,
  name: 'privacy',
  sql: `
    create table erasures (
      user_id uuid primary key,
      asked_by varchar(100) not null,
      asked_at timestamptz not null,
      messages boolean not null,
      stage varchar(16) not null,
      walked uuid,
      parts jsonb not null,
      due_at timestamptz,
      ends_at timestamptz not null
    );
    create index erasures_due on erasures (due_at) where due_at is not null;

    create table holds (
      held_id uuid primary key,
      kind varchar(8) not null,
      sealed bytea not null,
      added_at timestamptz not null
    );
    create table hold_shards (
      shard integer primary key,
      digest bytea not null
    );

    alter table media add column held boolean not null default false;
    create index media_held on media (media_id) where held;
  `,
};
