import type { Migration } from '../migrate.ts';

/**
 * Adds columns for an upload's declared part hashes, which some S3 implementations do not store, and for the processing
 * queue (see `QUEUED` in services/media/media-tables.ts). Older versions ignore these columns.
 */
export const PART_HASHES: Migration = {
  number: 21,
  name: 'part hashes',
  sql: `
    alter table media add column part_hashes jsonb, add column claimed_at timestamptz,
      add column interruptions integer not null default 0;
    create index media_queued on media (created_at) where worked_at = '9999-01-01T00:00:00Z';
  `,
};
