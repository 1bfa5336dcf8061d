import type { Migration } from '../migrate.ts';

/** Adds bot commands and tokens. If a token has a conversation, it belongs to a webhook URL that posts to that conversation. */
export const BOTS: Migration = {
  number: 9,
  name: 'bots',
  sql: `
    alter table users add column commands text not null default '';
    create index users_bots on users (user_id) where kind = 'bot';

    create table bot_tokens (
      token_hash bytea primary key,
      user_id uuid not null references users (user_id) on delete cascade,
      device_id uuid not null,
      session_id uuid not null,
      scope varchar(16) not null,
      conversation_id uuid,
      creator_id uuid,
      created_at timestamptz not null
    );
    create index bot_tokens_user on bot_tokens (user_id);
    create index bot_tokens_conversation on bot_tokens (conversation_id)
      where conversation_id is not null;

    create table bot_urls (
      user_id uuid primary key references users (user_id) on delete cascade,
      sealed bytea not null
    );
  `,
};
