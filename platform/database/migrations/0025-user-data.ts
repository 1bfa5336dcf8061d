import type { Migration } from '../migrate.ts';

/** Adds users' private records. `key_hash` is a keyed hash of the key, and `encrypted` holds the key and the value. */
export const USER_DATA: Migration = {
  number: 25,
  name: 'user data',
  sql: `
    create table user_data (
      user_id uuid not null references users on delete cascade,
      kind varchar(20) not null,
      key_hash bytea not null,
      encrypted bytea not null,
      is_deleted boolean not null,
      revision bigint not null,
      primary key (user_id, kind, key_hash)
    );
    create index user_data_revision on user_data (user_id, revision);
  `,
};
