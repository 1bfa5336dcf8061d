import type { Migration } from '../migrate.ts';

/**
 * Adds the known losses of data, the files whose loss was accepted, and the counters by which nodes recognize an older
 * copy of the database. After a rollback, `kept_writes` is the sum of the counters that survived, and `repair_at` is set
 * until the log's revocations have been applied again.
 */
export const LOSSES: Migration = {
  number: 46,
  name: 'losses',
  sql: `
    create table losses (
      loss_id uuid primary key,
      kind varchar(20) not null,
      description text not null,
      recorded_at timestamptz not null default now(),
      accepted_at timestamptz,
      kept_writes bigint,
      repair_at timestamptz,
      repaired_user_id uuid
    );

    create table lost_files (media_id uuid primary key);

    create table write_counters (
      node integer primary key,
      counter bigint not null default 0,
      probe uuid
    );
  `,
};
