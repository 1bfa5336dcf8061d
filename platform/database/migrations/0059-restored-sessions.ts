import type { Migration } from '../migrate.ts';

/** Records each session's refresh count at the last restore, so that a restore is not mistaken for a failover. */
export const RESTORED_SESSIONS: Migration = {
  number: 59,
  name: 'restored sessions',
  sql: 'alter table sessions add column restored_count bigint;',
};
