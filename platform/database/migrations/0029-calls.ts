import type { Migration } from '../migrate.ts';

/** Adds running calls. */
export const CALLS: Migration = {
  number: 29,
  name: 'calls',
  sql: `
    create table calls (
      conversation_id uuid primary key,
      revision uuid not null,
      user_ids uuid[] not null,
      encrypted bytea not null,
      expires_at timestamptz not null
    );
    create index calls_users on calls using gin (user_ids);
  `,
};
