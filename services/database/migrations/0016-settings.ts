import type { Migration } from '../migrate.ts';

/**
 * Settings changed at runtime. A null value means that the setting was reset. The row records the time of the reset, so
 * that all nodes detect it.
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
