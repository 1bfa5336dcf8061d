import type { Migration } from '../migrate.ts';

/**
 * Adds device push targets, users' quiet hours, and the keys that identify this server to push services. An empty
 * column means that the value is not set.
 */
export const PUSH: Migration = {
  number: 5,
  name: 'push',
  sql: `
    alter table devices add column push_provider varchar(16) not null default '';
    alter table devices add column push_token varchar(4096) not null default '';
    alter table devices add column push_preview varchar(16) not null default '';
    create index devices_push on devices (user_id) where push_provider <> '';
    create index devices_push_token on devices (md5(push_token)) where push_provider <> '';

    alter table users add column quiet_hours varchar(100) not null default '';

    create table push_keys (
      name varchar(32) primary key,
      wrapped bytea not null,
      public_key varchar(255) not null,
      created_at timestamptz not null
    );
  `,
};
