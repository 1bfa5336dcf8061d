import type { Migration } from '../migrate.ts';

/** Stores setup links, the workspace's name and logo, and the usage history that the admin console plots. */
export const WORKSPACE_SETUP: Migration = {
  number: 28,
  name: 'workspace-setup',
  sql: `
    create table setup_codes (
      code_hash bytea primary key,
      expires_at timestamptz not null
    );
    create table workspace_profile (
      field varchar(20) collate "C" primary key,
      encrypted bytea not null
    );
    create table usage_samples (
      started_at timestamptz not null,
      run_id uuid not null,
      send_counts integer[] not null,
      active_users integer,
      primary key (started_at, run_id)
    );
  `,
};
