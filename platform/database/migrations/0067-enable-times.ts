import type { Migration } from '../migrate.ts';

/** Records when an account was last enabled, so that every node can report the change to its clients. */
export const ENABLE_TIMES: Migration = {
  number: 67,
  name: 'enable times',
  sql: `alter table users add column enabled_at timestamptz;
    create index users_enabled on users (enabled_at) where enabled_at is not null;`,
};
