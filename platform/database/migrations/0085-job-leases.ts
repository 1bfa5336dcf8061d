import type { Migration } from '../migrate.ts';

/** Records which process was granted each row lease, so that its node can end the lease after a restart (platform/jobs/lease-records.ts). */
export const JOB_LEASES: Migration = {
  number: 85,
  name: 'job leases',
  sql: `
    create table job_leases (
      ends_at timestamptz not null,
      table_name text not null,
      column_name text not null,
      duration_ms integer not null,
      is_start_time boolean not null,
      node text,
      process uuid not null,
      primary key (ends_at, table_name)
    );
  `,
};
