/**
 * Names (IDs) for imported rows. A name is derived from the row's origin, so a repeated import produces the same names
 * as the existing rows. It contains:
 *
 * - 6 bytes: identifies the conversation in its source
 * - 51 bits: the time the message was written, in microseconds
 * - 11 bits: zero-based index among messages written in the same microsecond
 * - 12 bits: zero-based index among the rows of one message
 * - the version and variant bits of a version 8 UUID (RFC 9562 §5.8)
 */
import { createHash } from 'node:crypto';
import { hex, sameBytes } from '../../core/bytes.ts';
import { isImportedName } from '../../core/commands/origin-time.ts';

const TAG_BYTES = 6;
export const SAME_TIME_MAX: number = 2 ** 11;
/** This limit will be reached in 2041. */
export const TIME_US_MAX: number = 2 ** 51 - 1;
/** The maximum number of rows per call. */
export const ROWS_MAX = 500;

/** The first row index for the parts that a later import adds. A first import gives lower ones to edits and reactions. */
export const LATER_PART_INDEX: number = 2 ** 11;

export interface RowPosition {
  readonly timeUs: number;
  /** The position among messages with the same timestamp. */
  readonly order: number;
}

/** Returns the prefix shared by all row names in the conversation. */
export function deriveConversationTag(source: string, key: string): Uint8Array {
  return deriveHash('row', source, key).slice(0, TAG_BYTES);
}

export function deriveGroupRequestId(source: string, key: string): Uint8Array {
  return setUuidVersion(deriveHash('group', source, key).slice(0, 16), 8);
}

/** Returns the request ID for a file upload. The uploaded file belongs only to its sender. */
export function deriveFileRequestId(source: string, path: string): Uint8Array {
  return setUuidVersion(deriveHash('file', source, path).slice(0, 16), 8);
}

/**
 * Names a placeholder, or a reaction that does not fit among a message's rows. The name lacks the conversation's tag.
 */
export function deriveUnorderedName(tag: Uint8Array, key: string): Uint8Array {
  return setUuidVersion(deriveHash('unordered', hex(tag), key).slice(0, 16), 8);
}

/** Names a later import's change to a stored message. All such names of a conversation share a prefix. */
export function deriveChangeName(tag: Uint8Array, key: string): Uint8Array {
  const name = deriveUnorderedName(tag, key);
  name.set(deriveChangeTag(tag));
  return name;
}

/** Returns the function that named a row: `buildRowName`, `deriveChangeName`, or possibly `deriveUnorderedName`. */
export function classifyRowName(
  tag: Uint8Array,
  name: Uint8Array | undefined,
): 'position' | 'change' | 'unordered' | undefined {
  if (name === undefined || !isImportedName(name)) return undefined;
  const prefix = name.subarray(0, TAG_BYTES);
  if (sameBytes(prefix, tag)) return 'position';
  return sameBytes(prefix, deriveChangeTag(tag)) ? 'change' : 'unordered';
}

export function deriveItemId(source: string, key: string): Uint8Array {
  return setUuidVersion(deriveHash('item', source, key).slice(0, 16), 8);
}

export function buildRowName(tag: Uint8Array, { timeUs, order }: RowPosition, row = 0): Uint8Array {
  const name = new Uint8Array(16);
  name.set(tag);
  name[TAG_BYTES] = row >>> 8;
  name[TAG_BYTES + 1] = row;
  // A DataView would move the array off the heap, which costs far more than this loop.
  const high = Math.floor(timeUs / 2 ** 21);
  const low = (timeUs << 11) | order;
  for (let i = 0; i < 4; i++) {
    name[11 - i] = high >>> (8 * i);
    name[15 - i] = low >>> (8 * i);
  }
  return setUuidVersion(name, 8);
}

/** The inverse of `buildRowName`. */
export function parseRowName(
  name: Uint8Array,
): RowPosition & { readonly tag: Uint8Array; readonly index: number } {
  const view = new DataView(name.buffer, name.byteOffset);
  const low = view.getUint32(12);
  return {
    tag: name.subarray(0, TAG_BYTES),
    index: view.getUint16(TAG_BYTES) % 2 ** 12,
    timeUs: (view.getUint32(8) % 2 ** 30) * 2 ** 21 + (low >>> 11),
    order: low % SAME_TIME_MAX,
  };
}

function deriveChangeTag(tag: Uint8Array): Uint8Array {
  return tag.map((byte) => ~byte);
}

function setUuidVersion(uuid: Uint8Array, version: number): Uint8Array {
  uuid[6] = ((uuid[6] ?? 0) & 15) | (version << 4);
  uuid[8] = ((uuid[8] ?? 0) & 63) | 0x80;
  return uuid;
}

function deriveHash(what: string, source: string, key: string): Uint8Array {
  const hash = createHash('sha256').update(`parley.import.${what}.v1\0${source}\0${key}`);
  return new Uint8Array(hash.digest());
}
