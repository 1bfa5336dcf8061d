import type { Migration } from '../migrate.ts';

/**
 * Adds email for missed messages. A row of `missed_messages` outlives its `sequences`, because `through` keeps a replay of
 * the journal from adding them again. A row of `email_queue` has `is_attempted` from a claim until a successful attempt.
 */
export const EMAIL_NOTIFICATIONS: Migration = {
  number: 48,
  name: 'email notifications',
  sql: `
    alter table notification_settings add column email_off boolean, add column email_language varchar(35);

    create table missed_messages (
      user_id uuid not null references users on delete cascade,
      conversation_id uuid not null,
      epoch bigint not null,
      through bigint not null,
      sequences bigint[] not null,
      added_at timestamptz not null default now(),
      primary key (user_id, conversation_id)
    );

    create table email_queue (
      user_id uuid primary key references users on delete cascade,
      due_at timestamptz not null,
      revision bigint not null default 0,
      deferrals integer not null default 0,
      is_attempted boolean not null default false
    );
    create index email_queue_due on email_queue (due_at);
  `,
};
