import type { Migration } from '../migrate.ts';

/** Adds the reservations of channel names, and the default channels that each user could not join yet. */
export const CHANNEL_RULES: Migration = {
  number: 35,
  name: 'channel rules',
  sql: `
    create table channel_name_claims (
      name_hash bytea primary key,
      conversation_id text not null,
      holders integer not null,
      expires_at timestamptz not null
    );
    alter table users add column skipped_channels text[];
    create index users_with_skipped_channels on users (user_id) where skipped_channels is not null;
  `,
};
