import type { Migration } from '../migrate.ts';

/**
 * Uploaded files and the messages that reference them. The log is the only source of truth for which files a message
 * references. A `media_uses` row is written before the message is sent and only indicates where to look in the log.
 */
export const MEDIA: Migration = {
  number: 6,
  name: 'media',
  sql: `
    create table media (
      media_id uuid primary key,
      uploader_id uuid not null,
      request_id uuid,
      kind varchar(16) not null,
      mime_type varchar(200) not null,
      name varchar(400) not null,
      size_bytes bigint not null,
      sha256 bytea,
      encrypted boolean not null,
      state varchar(16) not null,
      upload_id text not null,
      renditions text not null,
      created_at timestamptz not null,
      named_at timestamptz,
      worked_at timestamptz,
      constraint media_request_key unique (uploader_id, request_id)
    );
    create index media_created on media (created_at);
    create index media_processing on media (created_at) where state = 'processing';

    create table media_uses (
      media_id uuid not null references media (media_id) on delete cascade,
      conversation_id uuid not null,
      named_by uuid not null,
      after_sequence bigint not null,
      sequence bigint,
      message_id uuid,
      created_at timestamptz not null,
      check_at timestamptz not null,
      primary key (media_id, conversation_id, named_by)
    );
    create index media_uses_check on media_uses (check_at);
    create index media_uses_conversation on media_uses (conversation_id);
  `,
};
