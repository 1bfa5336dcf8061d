import type { Migration } from '../migrate.ts';

/**
 * Adds contacts, reports, and columns for encrypted names. Old rows keep their plaintext names as long as any node
 * still reads them (name-encryption.ts), so this migration is purely additive.
 */
export const USERS: Migration = {
  number: 7,
  name: 'people',
  sql: `
    alter table users alter column username drop not null;
    alter table users add column username_key bytea;
    alter table users add column sealed bytea;
    alter table users add column beginnings bigint[];
    create unique index users_username_sealed on users (username_key);
    create index users_beginnings on users using gin (beginnings);
    create index users_changed on users (updated_at);
    create index users_unsealed on users (user_id) where sealed is null;

    alter table devices add column sealed bytea;
    create index devices_unsealed on devices (device_id) where sealed is null;

    create table sealing_keys (
      key_id varchar(64) primary key,
      wrapped bytea not null,
      created_at timestamptz not null
    );

    create table contacts (
      owner_id uuid not null references users (user_id) on delete cascade,
      pair_key bytea not null,
      sealed bytea not null,
      changed_at timestamptz not null,
      is_over boolean not null,
      untold integer not null,
      primary key (owner_id, pair_key)
    );
    create unique index contacts_pair on contacts (pair_key);
    create index contacts_changed on contacts (changed_at);
    create index contacts_untold on contacts (changed_at) where untold > 0;

    create table reports (
      report_id uuid primary key,
      reporter_id uuid not null,
      request_key bytea not null,
      sealed bytea not null,
      created_at timestamptz not null,
      closed_at timestamptz,
      constraint reports_request_key unique (request_key)
    );
    create index reports_reporter on reports (reporter_id, created_at);
    create index reports_open on reports (report_id) where closed_at is null;
    create table report_acts (
      report_id uuid not null references reports (report_id) on delete cascade,
      acted_at timestamptz not null,
      sealed bytea not null
    );
    create index report_acts_report on report_acts (report_id);
  `,
};
