import type { Migration } from '../migrate.ts';

/** Adds an index so that queries can find a rare action among millions of entries. */
export const AUDIT_ACTS: Migration = {
  number: 17,
  name: 'audit acts',
  sql: 'create index audit_log_act on audit_log (act, entry_id)',
};
