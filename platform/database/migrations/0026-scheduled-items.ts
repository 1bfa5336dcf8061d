import type { Migration } from '../migrate.ts';

/** Adds scheduled messages and reminders. services/team/scheduling/README.md describes the columns. */
export const SCHEDULED_ITEMS: Migration = {
  number: 26,
  name: 'scheduled items',
  sql: `
    create table scheduled_items (
      user_id uuid not null references users on delete cascade,
      item_id uuid not null,
      kind varchar(16) not null,
      conversation_id uuid not null,
      lane uuid not null,
      sequence bigint not null default 0,
      session_id uuid,
      encrypted bytea,
      media_ids uuid[] not null default '{}',
      state varchar(16) not null default 'pending',
      failure bytea,
      version bigint not null default 1,
      client_seq bigint not null default 0,
      due_at timestamptz not null,
      attempt_at timestamptz,
      created_at timestamptz not null default now(),
      primary key (user_id, item_id)
    );
    create index scheduled_items_due on scheduled_items (attempt_at) where attempt_at is not null;
    create unique index scheduled_items_lane on scheduled_items (user_id, lane) where state = 'sending';
    create index scheduled_items_media on scheduled_items using gin (media_ids);
  `,
};
