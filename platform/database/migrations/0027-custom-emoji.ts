import type { Migration } from '../migrate.ts';

/** Adds custom emoji. `name_key` is a keyed hash of the name, and `user_id` is the creator. */
export const CUSTOM_EMOJI: Migration = {
  number: 27,
  name: 'custom emoji',
  sql: `
    create table custom_emoji (
      name_key bytea primary key,
      user_id uuid not null references users (user_id) on delete cascade,
      encrypted_name bytea not null,
      encrypted_image bytea not null,
      created_at timestamptz not null default now()
    );
  `,
};
