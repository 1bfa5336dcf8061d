import type { Migration } from '../migrate.ts';

/** Records which source each imported account came from, so that a later import notices whom its export omits. */
export const IMPORT_SOURCES: Migration = {
  number: 60,
  name: 'import sources',
  sql: 'alter table account_claims add column source_hash bytea',
};
