/**
 * Errors from the underlying API calls refer to those calls' own field names. This module maps them back to the names
 * that the caller used in the plain API request.
 */
import { renameErrorField } from '../rename-error-field.ts';
import type { Fields } from '../request-input.ts';
import { TARGET_FIELDS } from './fields.ts';

interface RequestFields {
  readonly given: Fields;
  /** All the fields that the request may have. */
  readonly known: readonly string[];
}

/**
 * Fields whose plain API name is not simply the snake_case form. Errors use the alias that the caller sent, falling
 * back to the first in the list.
 */
const OTHER_NAMES: Readonly<Partial<Record<string, readonly string[]>>> = {
  to: TARGET_FIELDS,
  conversationId: TARGET_FIELDS,
  query: ['q', 'username'],
  senderUserId: ['sender_id'],
  pageSize: ['limit'],
  name: ['group_name', 'file_name'],
  sizeBytes: ['size'],
  members: ['member_ids'],
  userIds: ['user_id'],
};

/** Returns the thrown value, with any field name translated to the name used in the request. */
export function translateErrorField(thrown: unknown, request: RequestFields): unknown {
  return renameErrorField(thrown, (inner) => toPlainName(inner, request));
}

function toPlainName(inner: string, { given, known }: RequestFields): string | undefined {
  // The caller chooses the name of an unknown field, so the pattern is anchored to run in linear time.
  const segment = inner.slice(inner.lastIndexOf('.') + 1);
  const [, last = '', index = ''] = /^([^[]*)(\[\d+\])?$/.exec(segment) ?? [];
  const snake = last.replaceAll(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
  const isContent = /^body\.message(\.text(\.body)?)?$/.test(inner);
  const aliases = Object.hasOwn(OTHER_NAMES, last) ? OTHER_NAMES[last] : undefined;
  const names = isContent ? ['content'] : (aliases ?? [snake]);
  const possible = names.filter((name) => known.includes(name));
  const own = possible.find((name) => given[name] !== undefined) ?? possible[0];
  return own === 'member_ids' ? `${own}${index}` : own;
}
