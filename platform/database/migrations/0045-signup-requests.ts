import type { Migration } from '../migrate.ts';

/**
 * Adds the sign-ups that wait for approval, and marks the erasures of spammers. An applicant has no row in `users`, so
 * no version of the server can sign them in or show them. `is_spammer` is null in the rows of older backups.
 */
export const SIGNUP_REQUESTS: Migration = {
  number: 45,
  name: 'signup requests',
  sql: `
    create table signup_requests (
      request_id uuid primary key,
      applicant_hash bytea not null unique,
      address_hash bytea,
      encrypted bytea not null,
      is_rejected boolean not null,
      created_at timestamptz not null,
      expires_at timestamptz not null
    );

    alter table erasures add column is_spammer boolean;
  `,
};
