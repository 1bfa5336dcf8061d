/**
 * The PostgreSQL table definitions. Readers query views with fixed names and columns. The underlying rows are stored in
 * tables with a generation number, so a rebuild can populate the next generation alongside them. The views compute
 * status and last messages, so advancing a read or delivery marker updates one row instead of every earlier message.
 */
import { createHash } from 'node:crypto';
import { buildFirstFileUrl, LISTED_FILES } from '../../media/projected-files.ts';

/**
 * We avoid naming the schema `parley`, because if the database role had the same name, these tables would shadow the
 * `users` table of the accounts service.
 */
export const SCHEMA = 'parley_tables' as const;

const PREVIEW_CHARACTERS = 160;

/** The projector's own state. */
export const STATE_TABLES: string = `
  create schema if not exists ${SCHEMA};
  create table if not exists ${SCHEMA}.projection (
    is_only boolean primary key default true check (is_only),
    current integer not null default 1,
    building integer,
    views varchar(100) not null default '',
    holder varchar(100),
    held_until timestamptz not null default '-infinity',
    complete_at timestamptz
  );
  insert into ${SCHEMA}.projection default values on conflict do nothing;
  create table if not exists ${SCHEMA}.names (
    user_id uuid primary key,
    username varchar(50) not null,
    profile_pic_url varchar(2000) not null,
    changed_at timestamptz not null
  );
  create index if not exists names_changed on ${SCHEMA}.names (changed_at);
  create table if not exists ${SCHEMA}.projection_shards (
    generation integer not null,
    shard integer not null,
    epoch bigint not null,
    position bigint not null,
    walked uuid,
    is_whole boolean not null,
    primary key (generation, shard)
  );`;

export interface GenerationTables {
  readonly conversations: string;
  readonly members: string;
  readonly messages: string;
}

export function getTableNames(generation: number): GenerationTables {
  const name = (what: string): string => `${SCHEMA}.${what}_${generation}`;
  return {
    conversations: name('conversations'),
    members: name('members'),
    messages: name('messages'),
  };
}

export function createTables(generation: number): string {
  const { conversations, members, messages } = getTableNames(generation);
  return `
  create table if not exists ${conversations} (
    conversation_id uuid primary key,
    is_group boolean not null,
    name text not null,
    creator_id uuid,
    created_at timestamptz not null,
    updated_at timestamptz not null,
    through bigint not null,
    changes_through bigint not null,
    delivered_all bigint not null,
    delivered_last uuid,
    delivered_others bigint not null,
    read_all bigint not null,
    read_last uuid,
    read_others bigint not null
  );
  create table if not exists ${members} (
    conversation_id uuid not null,
    user_id uuid not null,
    role varchar(20) not null,
    joined_at timestamptz not null,
    history_from bigint not null,
    primary key (conversation_id, user_id)
  );
  create index if not exists members_${generation}_user on ${members} (user_id);
  create table if not exists ${messages} (
    conversation_id uuid not null,
    sequence bigint not null,
    message_id uuid not null,
    sender_id uuid not null,
    receiver_id uuid,
    content text not null,
    message_type varchar(20) not null,
    created_at timestamptz not null,
    primary key (conversation_id, sequence)
  );
  create index if not exists messages_${generation}_id on ${messages} (message_id);`;
}

/**
 * Views are replaced rather than dropped, which preserves their grants. New columns can be added at the end of a view.
 * The `users` view reads from the accounts table, except for names, which are encrypted there and are read from a copy
 * instead. Any migration that changes the other columns of the accounts table must drop the view. It is recreated on
 * the next startup.
 */
export function createViews(generation: number): string {
  const { conversations, members, messages } = getTableNames(generation);
  const reached = (mark: string): string =>
    `m.sequence <= case when m.sender_id = c.${mark}_last then c.${mark}_others else c.${mark}_all end`;
  return `
  create or replace view ${SCHEMA}.messages as
    select m.conversation_id as chat_id, m.conversation_id,
      case when c.is_group then m.conversation_id end as channel_id,
      m.message_id, m.sequence, m.sender_id, m.receiver_id, m.content, m.content as message_body,
      m.message_type, (${buildFirstFileUrl('m.message_id')}) as media_url, m.created_at, m.created_at as "timestamp",
      case when ${reached('read')} then 'read' when ${reached('delivered')} then 'delivered'
        else 'sent' end as status,
      ${reached('read')} as read
    from ${messages} m join ${conversations} c on c.conversation_id = m.conversation_id;
  create or replace view ${SCHEMA}.users as
    select u.user_id, n.username, null::varchar(255) as password_hash, u.status, n.profile_pic_url,
      u.created_at, u.last_seen_at
    from users u join ${SCHEMA}.names n on n.user_id = u.user_id;
  create or replace view ${SCHEMA}.media as
    ${LISTED_FILES};
  create or replace view ${SCHEMA}.groups as
    select conversation_id as group_id, name as group_name, creator_id, created_at, updated_at
    from ${conversations} where is_group;
  create or replace view ${SCHEMA}.group_members as
    select m.conversation_id as group_id, m.user_id, m.joined_at, m.role
    from ${members} m join ${conversations} c on c.conversation_id = m.conversation_id and c.is_group;
  create or replace view ${SCHEMA}.chats as
    select conversation_id as chat_id, case when is_group then 'group' else '1:1' end as type, created_at
    from ${conversations};
  create or replace view ${SCHEMA}.user_conversations as
    select m.user_id, m.conversation_id, l.message_id as last_message_id,
      ${previewSql('l.content')} as last_message_preview, l.created_at as last_message_at
    from ${members} m left join lateral (
      select message_id, content, created_at from ${messages}
      where conversation_id = m.conversation_id and sequence >= m.history_from
      order by sequence desc limit 1
    ) l on true;`;
}

/**
 * Truncates text without splitting a grapheme cluster. PostgreSQL does not have a function for this, so a regular
 * expression finds the longest prefix that does not split a flag emoji, does not end with a joiner and is not followed
 * by a combining character.
 */
export function previewSql(text: string): string {
  const flag = '\\U0001f1e6-\\U0001f1ff';
  // The zero-width joiner, the viramas that form Indic conjuncts, and leading Hangul jamo.
  const joiner = '\\u200d\\u094d\\u09cd\\u0acd\\u0b4d\\u0c4d\\u0d4d\\u1100-\\u115f';
  const prefix = `^((?:[^${flag}]|[${flag}][${flag}]|[${flag}](?![${flag}]))*)`;
  const pattern = `${prefix}(?<![${joiner}])[^${combiningRanges()}]`.replaceAll('\\', '\\\\');
  return `case when length(${text}) <= ${PREVIEW_CHARACTERS} then ${text} else coalesce(
    nullif(substring(left(${text}, ${PREVIEW_CHARACTERS + 1}) from E'${pattern}'), ''),
    left(${text}, ${PREVIEW_CHARACTERS})) end`;
}

/** The characters that continue a grapheme cluster, as ranges for a PostgreSQL bracket expression. */
function combiningRanges(): string {
  const combining =
    /[\p{Grapheme_Extend}\p{Mc}\p{Emoji_Modifier}\u1160-\u11ff]|\u200d|\u0e33|\u0eb3/u;
  const escaped = (point: number): string => `\\U${point.toString(16).padStart(8, '0')}`;
  let ranges = `${escaped(0xe_00_20)}-${escaped(0xe_01_ef)}`;
  for (let point = 0x3_00; point < 0x2_00_00; point++) {
    if (!combining.test(String.fromCodePoint(point))) continue;
    const first = point;
    while (combining.test(String.fromCodePoint(point + 1))) point++;
    ranges += `${escaped(first)}-${escaped(point)}`;
  }
  return ranges;
}

/** Returns an identifier for this version's definition of a generation's views. */
export function getViewsVersion(generation: number): string {
  const hash = createHash('sha256').update(createViews(0)).digest('hex').slice(0, 16);
  return `${generation} ${hash}`;
}
