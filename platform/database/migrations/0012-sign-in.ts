import type { Migration } from '../migrate.ts';

/**
 * Adds sign-in methods other than passwords. Each sign-in step is stored encrypted and is deleted when it completes or
 * expires. Provider accounts are identified by a keyed hash of the provider's subject.
 */
export const SIGN_IN: Migration = {
  number: 12,
  name: 'sign-in',
  sql: `
    create table sign_in_steps (
      ticket_hash bytea primary key,
      sealed bytea not null,
      tries integer not null default 0,
      expires_at timestamptz not null
    );
    create index sign_in_steps_over on sign_in_steps (expires_at);

    create table provider_accounts (
      subject_hash bytea primary key,
      user_id uuid not null references users (user_id) on delete cascade
    );
    create index provider_accounts_user on provider_accounts (user_id);

    create table user_mails (
      user_id uuid primary key references users (user_id) on delete cascade,
      address_hash bytea not null,
      sealed bytea not null
    );
    create index user_mails_address on user_mails (address_hash);

    create table factors (
      factor_id uuid primary key,
      user_id uuid not null references users (user_id) on delete cascade,
      kind varchar(16) not null,
      key_hash bytea unique,
      sealed bytea not null,
      counter bigint not null default 0,
      created_at timestamptz not null,
      used_at timestamptz
    );
    create index factors_user on factors (user_id);

    create table recovery_codes (
      user_id uuid not null references users (user_id) on delete cascade,
      code_hash bytea not null,
      primary key (user_id, code_hash)
    );
  `,
};
