import type { Migration } from '../migrate.ts';

/**
 * Adds columns for whether the user chose their username, the encrypted push token and its keyed hash, the session that
 * registered the token, and whether a passkey predates the password. Older nodes ignore these columns during a rolling
 * upgrade. The index is used to find recently disabled users.
 */
export const CREDENTIALS: Migration = {
  number: 20,
  name: 'credentials',
  sql: `
    alter table users add column is_username_chosen boolean not null default false;
    create index users_suspended on users (suspended_at) where suspended_at is not null;

    alter table devices add column push_sealed bytea;
    alter table devices add column push_hash bytea;
    alter table devices add column push_session_id uuid;
    alter table devices add column push_session_version bigint;
    create index devices_push_hash on devices (push_hash) where push_hash is not null;

    alter table factors add column needs_password boolean not null default false;
  `,
};
