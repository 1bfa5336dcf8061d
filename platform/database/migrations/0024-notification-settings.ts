import type { Migration } from '../migrate.ts';

/** Adds account-wide notification settings. A user without a row has the defaults. `keywords` is encrypted. */
export const NOTIFICATION_SETTINGS: Migration = {
  number: 24,
  name: 'notification settings',
  sql: `
    create table notification_settings (
      user_id uuid primary key references users on delete cascade,
      notify_level varchar(16),
      keywords bytea,
      snooze_until_ms bigint,
      activity_read_ms bigint
    );
  `,
};
