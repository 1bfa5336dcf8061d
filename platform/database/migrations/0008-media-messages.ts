import type { Migration } from '../migrate.ts';

/** Indexes files by the messages that reference them, and unreferenced files by their uploader. */
export const MEDIA_MESSAGES: Migration = {
  number: 8,
  name: 'media-messages',
  sql: `
    create index media_uses_message on media_uses (message_id) where message_id is not null;
    create index media_uploader on media (uploader_id, created_at);
    create index media_unworked on media (created_at) where worked_at is null and not encrypted;
  `,
};
