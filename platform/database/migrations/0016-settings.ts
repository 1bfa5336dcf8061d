import type { Migration } from '../migrate.ts';

/**
 * Stores settings that are changed at runtime. A null value means that the setting was reset. The row is kept, with the
 * time of the reset, so that all nodes notice the change.
 */
export const SETTINGS: Migration = {
  number: 16,
  name: 'settings',
  sql: `
    create table live_settings (
      name varchar(100) collate "C" primary key,
      value text,
      set_at timestamptz not null
    );
  `,
};
