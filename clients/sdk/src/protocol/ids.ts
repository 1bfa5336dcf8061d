/**
 * Conversation IDs are derived deterministically, so a direct conversation or group has an ID before any server knows
 * about it.
 */
import { sha256 } from '@noble/hashes/sha2.js';
import {
  deriveConversationRaw,
  DIRECT_ID_LABEL,
  GROUP_ID_LABEL,
} from '../../../../core/portable/conversation-id.ts';
import {
  decodeId,
  ID_ALPHABET,
  ID_BYTES,
  messageIdRaw,
} from '../../../../core/portable/id-format.ts';
import type { ConversationId, UserId } from './contract.ts';
import { ClientError } from './errors.ts';

export { decodeId };

/** The author of system messages and of the changes that an application's backend makes. It is never a member. */
export const SYSTEM_USER_ID: UserId = 'usr_0000000000e008003kf5sq8sbd';

/** The server's encoder in core/ids.ts is unrolled for speed, and would enlarge the chat's first load. */
export function encodeId(prefix: string, raw: Uint8Array): string {
  let text = `${prefix}_`;
  let buffer = 0;
  let bits = 2;
  for (let i = 0; i < ID_BYTES; i++) {
    buffer = ((buffer << 8) | (raw[i] ?? 0)) & 0xffff;
    bits += 8;
    while (bits >= 5) {
      bits -= 5;
      text += ID_ALPHABET[(buffer >>> bits) & 31];
    }
  }
  return text;
}

export function isId(prefix: string, text: string): boolean {
  return decodeId(prefix, text) !== undefined;
}

/**
 * Returns the ID of the direct conversation between two users. Passing the same user twice returns the ID of their
 * notes-to-self conversation.
 */
export function directConversationId(a: UserId, b: UserId): ConversationId {
  // IDs sort the same way whether they are compared as text or as bytes.
  const [low, high] = a <= b ? [a, b] : [b, a];
  return deriveId(DIRECT_ID_LABEL, decodeUserId(low), decodeUserId(high));
}

export function groupConversationId(creator: UserId, requestId: string): ConversationId {
  return deriveId(GROUP_ID_LABEL, decodeUserId(creator), parseUuid(requestId));
}

/**
 * The request ID of the group that a family's setup creates. Because it is fixed, a repeated setup creates no second
 * group, and every device recognizes the group without asking the server.
 */
export const FAMILY_REQUEST_ID = '3f0c9a52-7be1-4d68-9a14-c5e2806fd7b3';

export function getFamilyGroupId(founder: UserId): ConversationId {
  return groupConversationId(founder, FAMILY_REQUEST_ID);
}

/** The IDs of a named application start with a two-byte marker and the application's number. */
export function isInNamedApplication(userId: UserId): boolean {
  const user = decodeId('usr', userId);
  return user?.[0] === 0xa0 && user[1] === 0 && user[6] === 0x70 && user[7] === 0;
}

/** Returns the ID of the group that has this key in the user's application. It must match core/rules/system-user.ts. */
export function keyedConversationId(member: UserId, key: string): ConversationId {
  const user = decodeUserId(member);
  const backend = decodeUserId(SYSTEM_USER_ID);
  if (isInNamedApplication(member)) backend.set(user.slice(0, 6));
  const hash = sha256(new TextEncoder().encode(key));
  return deriveId(GROUP_ID_LABEL, backend, hash.slice(0, ID_BYTES));
}

/** Returns the ID of the group that receives the user's reminders. It exists once the first reminder is due. */
export function remindersConversationId(userId: UserId): ConversationId {
  return keyedConversationId(userId, `parley:reminders:${userId}`);
}

/** Returns a message's global ID, built from its timestamp, its sequence number and the last part of its conversation ID. */
export function buildMessageId(
  conversationId: ConversationId,
  { timeMs, sequence }: { readonly timeMs: number; readonly sequence: number },
): string {
  const conversation = decodeId('cnv', conversationId);
  if (conversation === undefined) throw new ClientError('BAD_ID', 'not a conversation id');
  return encodeId('msg', messageIdRaw(timeMs, sequence, conversation));
}

function parseUuid(text: string): Uint8Array {
  const bytes = text.replaceAll('-', '').match(/../g) ?? [];
  return Uint8Array.from(bytes, (hex) => Number.parseInt(hex, 16));
}

function decodeUserId(id: UserId): Uint8Array {
  const raw = decodeId('usr', id);
  if (raw === undefined) throw new ClientError('BAD_ID', 'not a user id');
  return raw;
}

function deriveId(label: string, a: Uint8Array, b: Uint8Array): ConversationId {
  const raw = deriveConversationRaw(label, a, b, (input) => sha256(input).slice(0, ID_BYTES));
  return encodeId('cnv', raw);
}
