import type { Migration } from '../migrate.ts';

/** Each new upload adds up the unfinished ones. */
export const UNFINISHED_UPLOADS: Migration = {
  number: 40,
  name: 'unfinished uploads',
  sql: `create index media_uploading on media (size_bytes) where state = 'uploading';`,
};
