import type { Migration } from '../migrate.ts';

/** Adds the virus scanner's verdict on a client-encrypted file (services/media/attachment-scans.ts). Older versions ignore it. */
export const SCAN_VERDICTS: Migration = {
  number: 41,
  name: 'scan verdicts',
  sql: 'alter table media add column scan_verdict text;',
};
