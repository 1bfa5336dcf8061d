import type { Migration } from '../migrate.ts';

/** Adds the items that count toward the spam limits. They are keyed hashes, so the table does not reveal who contacted whom. */
export const SPAM_COUNTS: Migration = {
  number: 44,
  name: 'spam counts',
  sql: `
    create table spam_counts (
      item_hash bytea not null,
      user_id uuid not null references users (user_id) on delete cascade,
      kind text not null,
      counted_at timestamptz not null,
      primary key (item_hash, user_id)
    );
    create index spam_counts_user on spam_counts (user_id, counted_at);
    create index spam_counts_time on spam_counts (counted_at);
  `,
};
