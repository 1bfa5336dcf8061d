import type { Migration } from '../migrate.ts';

/**
 * Adds applications. The built-in application has no row until it is changed. A deleted application keeps its row, so that
 * its number is never reused. Each change has a later `changed_at` than every change that committed before it.
 */
export const APPLICATIONS: Migration = {
  number: 30,
  name: 'applications',
  sql: `
    create table applications (
      application_id integer primary key,
      name varchar(64) collate "C" not null,
      encrypted bytea not null,
      version integer not null,
      created_at timestamptz not null,
      changed_at timestamptz not null,
      deleted_at timestamptz,
      cleanup_at timestamptz
    );
    create unique index applications_name on applications (name) where deleted_at is null;
    create index applications_changed on applications (changed_at);
    create index applications_cleanup on applications (cleanup_at) where cleanup_at is not null;
    alter table service_tokens add column application_id integer not null default 0;
  `,
};
