import type { Migration } from '../migrate.ts';

/** Adds new users to the queue of invitation emails. The columns are null for other codes, and in older backups. */
export const INVITE_QUEUE: Migration = {
  number: 49,
  name: 'invite queue',
  sql: `
    alter table signup_codes
      add column encrypted_email bytea,
      add column email_hash bytea,
      add column encrypted_content bytea,
      add column mail_due_at timestamptz,
      add column mail_deferrals integer,
      add column mail_error text,
      add column mail_explanation text;
    create unique index signup_codes_queued on signup_codes (email_hash) where mail_due_at is not null;
  `,
};
