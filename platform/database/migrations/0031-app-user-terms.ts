import type { Migration } from '../migrate.ts';

/**
 * Indexes an application's users by keyed hashes of their name, role and custom data. `terms_nonce` repeats the start of
 * the `external_sealed` value that was indexed, so a row that an older version or a restore wrote counts as unindexed.
 */
export const APP_USER_TERMS: Migration = {
  number: 31,
  name: 'app user terms',
  sql: `
    alter table users add column terms integer[], add column terms_nonce bytea;
    create index users_terms on users using gin (terms) where external_key is not null;
    create index users_unindexed on users (user_id)
      where external_key is not null and terms_nonce is distinct from substr(external_sealed, 1, 13);
  `,
};
