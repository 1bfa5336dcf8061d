/**
 * Callers address a conversation by its ID, or use `direct:usr_x` for a direct conversation. The `direct:` form is
 * accepted anywhere the derived ID is, even before the conversation exists.
 */
import { ParleyError } from '../../core/errors.ts';
import {
  directConversationRaw,
  encodeId,
  encodeIds,
  parseId,
  decodeId,
  type UserId,
} from '../../core/ids.ts';
import type { Caller } from './caller.ts';
import { FOCUS_CONVERSATIONS_MAX, MEMBERS_REQUEST_MAX } from '../validation/limits.ts';
import { badField } from '../validation/field-errors.ts';

export interface Address {
  readonly conversation: Uint8Array;
  readonly conversationId: string;
  /**
   * The other user, if the address used the `direct:` form. If this is the caller's own ID, the address refers to their
   * note-to-self conversation.
   */
  readonly peer?: Uint8Array;
}

const DIRECT = 'direct:';

/** Throws BAD_ID with the field name if the address is invalid. */
export function parseAddress(text: string, caller: Uint8Array, field: string): Address {
  if (text.startsWith('usr_'))
    throw new ParleyError('BAD_ID', `${field} is a user ID: use ${DIRECT}${text}`, { field });
  if (!text.startsWith(DIRECT))
    return { conversation: parseId('cnv', text, field), conversationId: text };
  const peer = parseId('usr', text.slice(DIRECT.length), field);
  const conversation = directConversationRaw(caller, peer);
  return { conversation, conversationId: encodeId('cnv', conversation), peer };
}

/** Replaces a `direct:` address in a request's `conversationId` with the conversation's ID. */
export function resolveDirect<R extends object>(request: R, caller: Caller | undefined): R {
  const text = 'conversationId' in request ? String(request.conversationId) : '';
  if (caller === undefined || !text.startsWith(DIRECT)) return request;
  const { conversationId } = parseAddress(text, caller.user, 'conversationId');
  return { ...request, conversationId };
}

/** Returns the conversation IDs, regardless of which address form the client used. */
export function parseConversations(
  names: readonly string[],
  caller: Caller,
  field: string,
): readonly string[] {
  if (names.length > FOCUS_CONVERSATIONS_MAX)
    throw badField(field, `has more than ${FOCUS_CONVERSATIONS_MAX} items`);
  return names.map((name, i) => parseAddress(name, caller.user, `${field}[${i}]`).conversationId);
}

/** Returns the users in the given order, without duplicates. */
export function parseUsers(texts: readonly string[], field: string): Uint8Array[] {
  if (texts.length > MEMBERS_REQUEST_MAX)
    throw badField(field, `has more than ${MEMBERS_REQUEST_MAX} users`);
  return [...new Set(texts)].map((text, i) => parseId('usr', text, `${field}[${i}]`));
}

export function unknownUserError(userId: string): ParleyError {
  return new ParleyError('USER_UNKNOWN', `user ${userId} not found`, { userId });
}

export function toUserIds(users: readonly Uint8Array[]): UserId[] {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return users.map((user) => encodeId('usr', user) as UserId);
}

/** Like `toUserIds`, for concatenated raw IDs. */
export function splitUserIds(users: Uint8Array): UserId[] {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return encodeIds('usr', users) as UserId[];
}

export function toRawIds(ids: readonly UserId[]): Uint8Array[] {
  return ids.map((id) => decodeId('usr', id) ?? new Uint8Array(16));
}
