import type { Migration } from '../migrate.ts';

/**
 * Adds the users and devices that an application manages. `external_key` is a keyed hash of the application's ID, and
 * `external_sealed` holds the encrypted ID and custom data. `app_revocations` has no foreign key, because a JWT can name
 * a user who was deleted or does not exist yet. Older nodes ignore all of these during a rolling upgrade.
 */
export const APP_USERS: Migration = {
  number: 22,
  name: 'app users',
  sql: `
    alter table users add column external_key bytea, add column external_sealed bytea;
    create unique index users_external on users (external_key) where external_key is not null;

    alter table devices add column external_key bytea;

    create table app_revocations (
      external_key bytea primary key,
      revoked_at timestamptz not null
    );
  `,
};
