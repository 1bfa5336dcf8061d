/**
 * The value stored under a conversation's header key. On-disk format, version 2, covered by golden tests. A small
 * conversation is stored entirely in this value, so it can be flushed or loaded in one operation.
 *
 * The value contains the header (header.ts), followed by the sender records (sender-record.ts) in ascending slot order.
 * Each record is prefixed with a u16 sender slot and a u16 record length.
 *
 * Sender records are stored under their own keys if they add up to more than 2 KiB (enough for two full windows) or if
 * the group's members are stored in pages. A flag in the header indicates when this is the case. In version 1, sender
 * records were always stored under their own keys.
 */
import { EMPTY, toDataView } from '../../core/bytes.ts';
import { ID_BYTES } from '../../core/ids.ts';
import { invariant } from '../../core/invariant.ts';
import {
  HEADER_FIXED_BYTES,
  HEADER_FLAG,
  HEADER_KIND,
  HEADER_VERSION,
  HeaderCursor,
} from './header.ts';
import { MEMBER_BYTES } from './member.ts';
import { toChunk } from './packed.ts';

/** Above this size, rewriting the records on every change costs more than storing them under separate keys. */
export const INLINE_BYTES_MAX = 2048;
export const INLINE_PREFIX_BYTES = 4;

const VERSION_APART = 1;

interface StoredHeader {
  /** Just the header, in the current format version. */
  readonly header: Uint8Array;
  readonly senders: readonly InlineSender[];
}

interface InlineSender {
  readonly slot: number;
  readonly user: Uint8Array;
  readonly value: Uint8Array;
}

/** Rejects a value that is truncated or was written in a newer format version. */
export function readStoredHeader(value: Uint8Array): StoredHeader {
  const cursor = openCursor(value);
  const length = cursor.lengthBytes;
  const senders: InlineSender[] = [];
  let at = length;
  while (at + INLINE_PREFIX_BYTES <= value.length && !cursor.areSendersApart) {
    const slot = toDataView(value).getUint16(at, true);
    const begin = at + INLINE_PREFIX_BYTES;
    at = begin + toDataView(value).getUint16(at + 2, true);
    invariant(slot < cursor.slotCount, 'header.sender-has-a-slot', { slot });
    const user = readSlotUser(cursor, slot);
    senders.push({ slot, user, value: value.subarray(begin, at) });
  }
  invariant(at === value.length, 'header.length-matches', { length: value.length, at });
  return { header: cursor.bytes.subarray(0, length), senders };
}

/**
 * Returns the IDs (16 bytes each) of the users whose sender records may be stored separately from this header. The
 * result is empty if the records are inline, and undefined if the members are stored in pages.
 */
export function listSeparateSenders(value: Uint8Array): Uint8Array | undefined {
  const cursor = openCursor(value);
  if (cursor.isPaged) return undefined;
  if (!cursor.areSendersApart) return EMPTY;
  const users = new Uint8Array(cursor.slotCount * ID_BYTES);
  for (let slot = 0; slot < cursor.slotCount; slot++)
    users.set(readSlotUser(cursor, slot), slot * ID_BYTES);
  return users;
}

/** Returns undefined unless the value belongs to a group. A group DM does not count as one. */
export function readGroupName(value: Uint8Array): string | undefined {
  const cursor = openCursor(value);
  if (cursor.kind !== HEADER_KIND.group) return undefined;
  const { bytes, nameOffset, nameBytes } = cursor;
  return Buffer.from(bytes.subarray(nameOffset, nameOffset + nameBytes)).toString();
}

/** Writes the prefix of a sender record. */
export function writeInlinePrefix(
  value: Uint8Array,
  at: number,
  slot: number,
  bytes: number,
): void {
  const view = toDataView(value);
  view.setUint16(at, slot, true);
  view.setUint16(at + 2, bytes, true);
}

function openCursor(value: Uint8Array): HeaderCursor {
  const cursor = new HeaderCursor();
  let bytes = value;
  if (value[0] === VERSION_APART) {
    bytes = value.slice();
    bytes[0] = HEADER_VERSION;
    bytes[2] = (bytes[2] ?? 0) | HEADER_FLAG.sendersApart;
  }
  cursor.seek(toChunk(bytes), 0);
  return cursor;
}

function readSlotUser(cursor: HeaderCursor, slot: number): Uint8Array {
  const at = HEADER_FIXED_BYTES + slot * MEMBER_BYTES;
  return cursor.bytes.subarray(at, at + ID_BYTES);
}
