import type { Migration } from '../migrate.ts';

/** Makes export links single-use and encrypts file names. Older versions ignore both columns. */
export const EXPORTS_AND_FILE_NAMES: Migration = {
  number: 19,
  name: 'exports and file names',
  sql: `
    alter table sessions add column export_link_used timestamptz;
    alter table media add column encrypted_name bytea;
    create index media_plain_names on media (media_id) where name <> '';
  `,
};
