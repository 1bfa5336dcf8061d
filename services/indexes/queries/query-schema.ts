/** The tables of the conversation index. The first query creates them, and their existence turns on indexing. */
import type { Migration } from '../../../platform/database/migrate.ts';

export const SCHEMA = 'parley_queries';

/** A conversation has two postings for each of its terms: one at its creation time and one at its last activity. */
export const MIGRATIONS: readonly Migration[] = [
  {
    number: 1,
    name: 'conversations',
    sql: `
      create table ${SCHEMA}.conversations (
        id uuid primary key,
        epoch bigint not null,
        revision bigint not null,
        created_ms bigint not null,
        active_ms bigint not null,
        terms bigint[] not null
      ) with (fillfactor = 80);
      create table ${SCHEMA}.postings (
        term bigint not null,
        time_ms bigint not null,
        id uuid not null,
        by_activity boolean not null,
        primary key (term, by_activity, time_ms, id)
      );`,
  },
];
