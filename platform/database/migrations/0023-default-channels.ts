import type { Migration } from '../migrate.ts';

/**
 * Marks the accounts that have yet to join the default channels. Existing accounts are not marked. The column default
 * covers every way of creating an account, including older nodes during a rolling upgrade.
 */
export const DEFAULT_CHANNELS: Migration = {
  number: 23,
  name: 'default channels',
  sql: `
    alter table users add column awaits_channels boolean not null default false;
    alter table users alter column awaits_channels set default true;
    create index users_awaiting_channels on users (user_id)
      where awaits_channels and kind = 'person' and external_key is null and suspended_at is null;
  `,
};
