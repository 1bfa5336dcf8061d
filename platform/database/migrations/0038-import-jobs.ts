import type { Migration } from '../migrate.ts';

/** Adds the import that the console started. `slot` limits the table to one row. */
export const IMPORT_JOBS: Migration = {
  number: 38,
  name: 'import jobs',
  sql: `
    create table import_jobs (
      slot boolean primary key default true check (slot),
      job_id text not null,
      state text not null,
      details bytea not null,
      upload_id text not null,
      size_bytes bigint not null,
      has_archive boolean not null default true,
      step text not null default '',
      done bigint not null default 0,
      total bigint not null default 0,
      node integer,
      held_until timestamptz not null default '-infinity',
      expires_at timestamptz not null
    )
  `,
};
