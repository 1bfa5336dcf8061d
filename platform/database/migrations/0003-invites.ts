import type { Migration } from '../migrate.ts';

/**
 * Adds operator-facing details to invite codes: the total number of accounts that can sign up with a code, and when the
 * code was revoked. Both are null for codes created by older versions, including nodes that are still running one.
 */
export const INVITES: Migration = {
  number: 3,
  name: 'invites',
  sql: `
    alter table signup_codes add column uses integer;
    alter table signup_codes add column revoked_at timestamptz;
  `,
};
