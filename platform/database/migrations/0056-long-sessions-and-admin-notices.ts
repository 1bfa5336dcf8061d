import type { Migration } from '../migrate.ts';

/** Marks the sessions with the long lifetime, and records the last notice to each admin about each topic. */
export const LONG_SESSIONS_AND_ADMIN_NOTICES: Migration = {
  number: 56,
  name: 'long sessions and admin notices',
  sql: `
    create index users_admins on users (user_id) where role = 'admin';
    create table admin_notices (
      user_id uuid not null references users (user_id) on delete cascade,
      topic text not null,
      sent_at timestamptz not null,
      newest_at timestamptz not null,
      primary key (user_id, topic)
    );
    alter table sessions add column is_long boolean;
  `,
};
