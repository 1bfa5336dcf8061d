import type { Migration } from '../migrate.ts';

/**
 * Adds the invitations of imported accounts. `encrypted_email` is not verified, so it is kept apart from `user_mails`.
 * A code's `user_id` is null if the code creates a new account, or if an older version created the code.
 * Such a code cannot be found by its account, so `old_codes_ended` invalidates it instead.
 */
export const ACCOUNT_CLAIMS: Migration = {
  number: 39,
  name: 'account claims',
  sql: `
    create table account_claims (
      user_id uuid primary key references users (user_id) on delete cascade,
      encrypted_email bytea,
      mailed_at timestamptz,
      mail_error text not null default '',
      sending_until timestamptz,
      revoked_at timestamptz,
      old_codes_ended boolean not null default false
    );

    alter table signup_codes add column user_id uuid references users (user_id) on delete cascade;
    alter table signup_codes add column is_mailed boolean not null default false;
    create index signup_codes_user on signup_codes (user_id) where user_id is not null;
  `,
};
