import type { Migration } from '../migrate.ts';

/**
 * Adds the queue of invitation emails, and an admin's confirmation of an imported address. `email_hash` outlives the
 * address, so that single sign-on still recognizes a user who claimed the account with a password. It grants no access.
 */
export const CLAIM_QUEUE: Migration = {
  number: 47,
  name: 'claim queue',
  sql: `
    alter table account_claims
      add column email_hash bytea,
      add column is_confirmed boolean not null default false,
      add column mail_due_at timestamptz,
      add column mail_deferrals integer not null default 0,
      add column mail_language text not null default '',
      add column mail_workspace text not null default '',
      add column mail_explanation text not null default '';
    create index account_claims_email on account_claims (email_hash);
    create index account_claims_due on account_claims (mail_due_at) where mail_due_at is not null;
  `,
};
