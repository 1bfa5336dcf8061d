/**
 * The plain API's response schemas, for the OpenAPI document. Each row schema is derived from the columns that are
 * actually returned.
 */
import type { JsonObject } from '../../../proto/json-value.ts';
import {
  toConversationColumns,
  toGroupColumns,
  toMediaColumns,
  toMemberColumns,
  toMessageColumns,
  toUserColumns,
} from './columns.ts';
import { toHitRow } from './plain-search.ts';

const TOKENS = ['user_id', 'device_id', 'access_token', 'refresh_token', 'expires_in'];
const STATUS = ['user_id', 'status', 'status_text', 'last_seen'];
const FILE = ['media_id', 'media_url', 'upload_url'];
const SENT = ['message_id', 'conversation_id', 'sequence', 'status', 'created_at'];

const INTEGERS: ReadonlySet<string> = new Set(['sequence', 'unread_count', 'expires_in']);
/** Text columns that are null when they have no value. */
const NULLABLE: ReadonlySet<string> = new Set([
  'channel_id',
  'receiver_id',
  'media_url',
  'upload_url',
  'peer_id',
  'last_message_id',
  'last_message_preview',
  'last_message_at',
  'password_hash',
  'profile_pic_url',
  'last_seen_at',
  'last_seen',
  'next_page_token',
]);

/** A file might not be referenced by any message yet. */
const OF_FILES: ReadonlySet<string> = new Set(['message_id']);
const NO_FILE = { mediaId: '', uploaderId: '', kind: '', messageId: '', createTimeMs: 0 };
const placeholder = { status: 'sent', read: false, callerId: '' } as const;
const ROWS: Readonly<Record<string, readonly string[]>> = {
  PlainMessage: Object.keys(toMessageColumns({}, {}, placeholder)),
  PlainConversation: Object.keys(toConversationColumns({}, '')),
  PlainUser: Object.keys(toUserColumns({}, '')),
  PlainGroup: Object.keys(toGroupColumns({})),
  PlainMember: Object.keys(toMemberColumns('', {})),
  PlainFound: Object.keys(toHitRow({})),
  PlainMedia: Object.keys(toMediaColumns(NO_FILE)),
};

/** The row schemas, keyed by the names that responses use to reference them. */
export const PLAIN_ROW_SCHEMAS: JsonObject = Object.fromEntries(
  Object.entries(ROWS).map(([name, columns]) => [
    name,
    toRowSchema(columns, name === 'PlainMedia' ? OF_FILES : NULLABLE),
  ]),
);

const HISTORY = toListSchema('messages', 'PlainMessage', 'unread_count', 'next_page_token');
const FOUND = toListSchema('results', 'PlainFound', 'next_page_token', 'incomplete');
const ANSWERS: Readonly<Record<string, JsonObject>> = {
  'POST /messages': toRowSchema(SENT),
  'POST /send-message': toRowSchema(SENT),
  'GET /messages': HISTORY,
  'GET /get-chat-history': HISTORY,
  'GET /get-messages': toListSchema('messages', 'PlainMessage', 'ack'),
  'GET /conversations': toListSchema('conversations', 'PlainConversation', 'next_page_token'),
  'GET /search-messages': FOUND,
  'POST /search-messages': FOUND,
  'GET /users': toListSchema('users', 'PlainUser', 'truncated'),
  'GET /groups': toListSchema('groups', 'PlainGroup', 'next_page_token'),
  'GET /group-members': toListSchema('group_members', 'PlainMember', 'next_page_token'),
  'GET /media': toListSchema('media', 'PlainMedia', 'next_page_token'),
  'POST /media': toRowSchema(FILE),
  'POST /upload': toRowSchema(FILE),
  'GET /media/{media_id}': toRowSchema(['media_id', 'media_url']),
  'GET /download': toRowSchema(['media_id', 'media_url']),
  'PUT /media/{media_id}': toRowSchema(FILE),
  'GET /get-status': toRowSchema(STATUS),
  'POST /signup': toRowSchema(TOKENS),
  'POST /login': toRowSchema(TOKENS),
  'POST /refresh-token': toRowSchema(TOKENS),
  'POST /update-status': toRowSchema(STATUS),
  'POST /create-group': toSchemaRef('PlainGroup'),
  'POST /add-member': toSchemaRef('PlainMember'),
  'POST /remove-member': toSchemaRef('PlainMember'),
  'POST /send-notification': toRowSchema(['notification_id']),
};

export function getPlainResponseSchema(verb: string, path: string): JsonObject {
  return ANSWERS[`${verb} ${path}`] ?? { type: 'object', additionalProperties: true };
}

function toSchemaRef(name: string): JsonObject {
  return { $ref: `#/components/schemas/${name}` };
}

function toListSchema(name: string, row: string, ...others: readonly string[]): JsonObject {
  const list = { type: 'array', items: toSchemaRef(row) };
  const all = toRowSchema(others);
  return {
    type: 'object',
    properties: { [name]: list, ...(all['properties'] as JsonObject) },
    required: [name, ...others],
  };
}

/** Every column is always present, but may be null. */
function toRowSchema(columns: readonly string[], nullable = NULLABLE): JsonObject {
  const properties = Object.fromEntries(
    columns.map((name) => [name, toColumnSchema(name, nullable)]),
  );
  return { type: 'object', properties, required: [...columns] };
}

function toColumnSchema(name: string, nullable: ReadonlySet<string>): JsonObject {
  if (INTEGERS.has(name)) return { type: 'integer' };
  if (['read', 'truncated', 'incomplete'].includes(name)) return { type: 'boolean' };
  return { type: nullable.has(name) ? ['string', 'null'] : 'string' };
}
