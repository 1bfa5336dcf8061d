import type { Migration } from '../migrate.ts';

/**
 * Tracks the progress of backfills, which do not block startup. A large table is processed a few hundred rows at a
 * time, and if the process is killed, the next one resumes where it left off.
 */
export const BACKFILLS: Migration = {
  number: 4,
  name: 'backfills',
  sql: `
    create table backfills (
      name varchar(100) primary key,
      position uuid not null,
      finished_at timestamptz
    );
  `,
};
