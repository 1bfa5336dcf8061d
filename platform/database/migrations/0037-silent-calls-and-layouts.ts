import type { Migration } from '../migrate.ts';

/** Marks the calls that every member can find without an invitation, and stores each user's layout. */
export const SILENT_CALLS_AND_LAYOUTS: Migration = {
  number: 37,
  name: 'silent calls and layouts',
  sql: `
    alter table calls add column is_silent boolean not null default false;
    create index calls_silent on calls (expires_at) where is_silent;
    alter table notification_settings add column layout varchar(16);
  `,
};
