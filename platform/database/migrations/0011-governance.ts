import type { Migration } from '../migrate.ts';

/**
 * Adds account roles and the audit log (services/accounts/audit/). Entry IDs increase monotonically. `audit_head` is a single
 * row that every writer locks. It records where the log begins and ends, so that entries cannot be removed from either
 * end without being detected.
 */
export const GOVERNANCE: Migration = {
  number: 11,
  name: 'governance',
  sql: `
    alter table users add column role varchar(16) not null default '';

    create table audit_log (
      entry_id uuid primary key,
      acted_at timestamptz not null,
      act varchar(100) collate "C" not null,
      outcome varchar(100) collate "C" not null,
      by_key bytea not null,
      about_key bytea not null,
      closes uuid,
      sealed bytea not null,
      hash_before bytea not null,
      hash bytea not null
    );
    create index audit_log_by on audit_log (by_key, entry_id);
    create index audit_log_about on audit_log (about_key, entry_id);
    create index audit_log_closes on audit_log (closes) where closes is not null;

    create table audit_head (
      head_id smallint primary key,
      begins bytea not null,
      ends bytea not null,
      hash bytea not null
    );
  `,
};
