import type { Migration } from '../migrate.ts';

/**
 * Adds user groups. `handle_key` is the same keyed hash as `users.username_key`, so that the two can be compared.
 * `updated_at` also changes with the members.
 */
export const USER_GROUPS: Migration = {
  number: 33,
  name: 'user groups',
  sql: `
    create table user_groups (
      user_group_id uuid primary key,
      handle_key bytea not null unique,
      sso_key bytea,
      encrypted bytea not null,
      created_at timestamptz not null default now(),
      updated_at timestamptz not null default now()
    );

    create table user_group_members (
      user_group_id uuid not null references user_groups (user_group_id) on delete cascade,
      user_id uuid not null references users (user_id) on delete cascade,
      primary key (user_group_id, user_id)
    );
    create index user_group_members_user on user_group_members (user_id);
  `,
};
