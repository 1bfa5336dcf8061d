/** Parses the plain API's request fields. Errors use the field names that the caller sent. */
import { badField, unknownField } from '../../../api/validation/field-errors.ts';
import type { Fields } from '../request-input.ts';

/** Throws UNKNOWN_FIELD. */
export function assertKnownFields(fields: Fields, known: readonly string[]): void {
  for (const name of Object.keys(fields)) if (!known.includes(name)) throw unknownField(name);
}

/** Returns '' if the field is absent. */
export function readTextField(fields: Fields, name: string): string {
  const value = fields[name];
  if (value === undefined || value === null) return '';
  if (typeof value !== 'string') throw badField(name, 'must be a string');
  return value;
}

/** Returns false if the update leaves the field unchanged. null and '' clear the field. */
export function hasField(fields: Fields, name: string): boolean {
  return fields[name] !== undefined;
}

export function requireField(fields: Fields, name: string): string {
  const value = readTextField(fields, name);
  if (value === '') throw badField(name, 'is required');
  return value;
}

/** Returns 0 if the field is absent. Numbers may be passed as strings, as they are in a query string. */
export function readCountField(fields: Fields, name: string): number {
  const value = fields[name];
  if (value === undefined || value === null || value === '') return 0;
  // Do not coerce objects, because the conversion could throw.
  const count = typeof value === 'string' || typeof value === 'number' ? Number(value) : Number.NaN;
  if (!Number.isSafeInteger(count) || count < 0)
    throw badField(name, 'must be a non-negative integer');
  // Methods reduce a large page size to their maximum, but the size must fit in an int32.
  return name === 'limit' ? Math.min(count, 2 ** 31 - 1) : count;
}

const CONVERSATION_NAMES = ['group_id', 'chat_id', 'channel_id', 'conversation_id'] as const;
const USER_NAMES = ['receiver_id', 'user_id'] as const;

export const TARGET_FIELDS: readonly string[] = [...CONVERSATION_NAMES, ...USER_NAMES];

/** Returns the target conversation. The field has four aliases, and exactly one of them must be set. */
export function requireConversation(fields: Fields): string {
  const place = findTarget({ ...fields, user_id: undefined, receiver_id: undefined });
  if (place === '') throw badField('group_id', 'is required');
  return place;
}

/** Returns the target conversation as an ID or as `direct:usr_x`, or '' if there is none. */
export function findTarget(fields: Fields): string {
  const given: string[] = [];
  for (const name of CONVERSATION_NAMES) given.push(readTextField(fields, name));
  for (const name of USER_NAMES) {
    const user = readTextField(fields, name);
    given.push(user === '' ? '' : `direct:${user}`);
  }
  const named = given.filter((place) => place !== '');
  if (named.length > 1) throw badField('receiver_id', 'cannot be combined with a conversation ID');
  return named[0] ?? '';
}

/** Returns the fields to show in an example. If a field has aliases, the most common name is used. */
export function getExampleFields(fields: readonly string[]): readonly string[] {
  if (fields.includes('content')) return ['receiver_id', 'content'];
  return fields.filter((name) => name !== 'chat_id' && name !== 'channel_id');
}

/** Returns a field's JSON type, for the OpenAPI document. */
export function getFieldType(name: string): 'integer' | 'array' | 'string' {
  if (name === 'limit' || name === 'before' || name === 'size') return 'integer';
  return name === 'member_ids' ? 'array' : 'string';
}
