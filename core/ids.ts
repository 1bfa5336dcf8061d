/**
 * Identifiers. The text form is `<prefix>_` followed by a 16-byte UUID in 26 lowercase Crockford base32 characters, so
 * that the text sorts the same way as the bytes. Inside the broker, an ID is its 16 raw bytes. Branded types are
 * created only here and at decode boundaries.
 */
import { hash, randomBytes } from 'node:crypto';
import { compareBytes } from './bytes.ts';
import { ParleyError } from './errors.ts';
import {
  deriveConversationRaw,
  DIRECT_ID_LABEL,
  GROUP_ID_LABEL,
} from './portable/conversation-id.ts';
import { decodeId, ID_ALPHABET, ID_BYTES, writeTimeAndVersion } from './portable/id-format.ts';

export { decodeId, ID_BYTES };

declare const brand: unique symbol;
type Brand<T, B extends string> = T & { readonly [brand]: B };

export type UserId = Brand<string, 'UserId'>;
export type DeviceId = Brand<string, 'DeviceId'>;
export type SessionId = Brand<string, 'SessionId'>;

/** The 1-based position of a row in its conversation, with no gaps. 0 is the position before the first row. At most 2^40 - 1. */
export type Sequence = Brand<number, 'Sequence'>;
/** A shard's leadership term. Never decreases. */
export type Term = Brand<number, 'Term'>;
/** The position of an entry in a shard's log. The first entry has index 1. */
export type Index = Brand<number, 'Index'>;
/** A zero-based shard number. */
export type ShardId = Brand<number, 'ShardId'>;
/** Permanently identifies one replica of a shard. A replica whose disk was wiped rejoins under a new ID. 0 = none. */
export type ReplicaId = Brand<number, 'ReplicaId'>;

export const SLOT_COUNT = 4096;
export const SEQUENCE_MAX: number = 2 ** 40 - 1;

export type IdPrefix =
  | 'usr' | 'dev' | 'ses' | 'con' | 'cnv' | 'msg' | 'med' | 'inv' | 'whk' | 'evt' | 'opr' | 'req' | 'rpt' | 'ugr'; // biome-ignore format: one line reads best

const UNDERSCORE = 95;

const CHARACTER: Buffer = Buffer.from(ID_ALPHABET, 'latin1');
/**
 * A scratch buffer for building ID strings. Building them by concatenation would produce strings that V8 has to flatten
 * when they are read. The buffer does not hold any state between calls.
 */
const SCRATCH: Buffer = Buffer.alloc(64);

/** Splits concatenated raw IDs. */
export function splitRawIds(bytes: Uint8Array): Uint8Array[] {
  return Array.from({ length: bytes.length / ID_BYTES }, (_, i) =>
    bytes.slice(i * ID_BYTES, (i + 1) * ID_BYTES),
  );
}

/** The length of an ID's text form. */
export const ID_CHARACTERS = 30;

/** Encodes 16 raw bytes as text. The first character holds 3 bits, so it is at most `7`. */
export function encodeId(prefix: IdPrefix, raw: Uint8Array): string {
  const end = writeIdDigits(SCRATCH, writeIdPrefix(SCRATCH, 0, prefix), raw, 0);
  return SCRATCH.toString('latin1', 0, end);
}

/** Encodes concatenated raw IDs, without creating a view of each one. */
export function encodeIds(prefix: IdPrefix, raws: Uint8Array): string[] {
  const start = writeIdPrefix(SCRATCH, 0, prefix);
  const ids: string[] = [];
  for (let at = 0; at + ID_BYTES <= raws.length; at += ID_BYTES)
    ids.push(SCRATCH.toString('latin1', 0, writeIdDigits(SCRATCH, start, raws, at)));
  return ids;
}

/** Writes the prefix and its underscore as ASCII. Returns the end offset. */
export function writeIdPrefix(out: Buffer, at: number, prefix: IdPrefix): number {
  for (let i = 0; i < prefix.length; i++) out[at + i] = prefix.charCodeAt(i);
  out[at + prefix.length] = UNDERSCORE;
  return at + prefix.length + 1;
}

/** Writes the 26 ASCII digits of the ID at `raw[from]`, without allocating. Returns the end offset. */
export function writeIdDigits(out: Uint8Array, at: number, raw: Uint8Array, from: number): number {
  const first = raw[from] ?? 0;
  out[at] = CHARACTER[first >>> 5] ?? 0;
  out[at + 1] = CHARACTER[first & 31] ?? 0;
  let end = at + 2;
  // Five bytes make eight digits.
  for (let i = from + 1; i < from + ID_BYTES; i += 5, end += 8) {
    const middle = raw[i + 2] ?? 0;
    writeFourDigits(out, end, ((raw[i] ?? 0) << 12) | ((raw[i + 1] ?? 0) << 4) | (middle >>> 4));
    writeFourDigits(out, end + 4, (middle << 16) | ((raw[i + 3] ?? 0) << 8) | (raw[i + 4] ?? 0));
  }
  return end;
}

function writeFourDigits(out: Uint8Array, at: number, bits: number): void {
  out[at] = CHARACTER[(bits >>> 15) & 31] ?? 0;
  out[at + 1] = CHARACTER[(bits >>> 10) & 31] ?? 0;
  out[at + 2] = CHARACTER[(bits >>> 5) & 31] ?? 0;
  out[at + 3] = CHARACTER[bits & 31] ?? 0;
}

/**
 * Parses a caller-supplied ID into raw bytes. Throws BAD_ID with the field name if the ID is invalid or has the wrong
 * UUID version (8 for conversations, 7 for everything else). As a result, a parsed ID is never zero (which means
 * "none") and never equals a shard's settings key.
 */
export function parseId(prefix: IdPrefix, text: string, field: string): Uint8Array {
  const raw = decodeId(prefix, text);
  if (raw !== undefined && isUuid(raw, prefix === 'cnv' ? 8 : 7)) return raw;
  const why =
    raw === undefined
      ? `must be an ID: ${prefix}_ followed by 26 base32 characters`
      : `is not a valid ${prefix}_ ID; use an ID that the server returned`;
  throw new ParleyError('BAD_ID', `${field} ${why}`, { field });
}

/** Returns an unanchored regular expression for exactly the IDs that `parseId` accepts. */
export function getIdPattern(prefix: IdPrefix): string {
  const digit = '[0-9a-hjkmnp-tv-z]';
  // The 11th digit holds the UUID's version, and the 14th its variant.
  const version = prefix === 'cnv' ? '[gh]' : '[ef]';
  return `${prefix}_[0-7]${digit}{9}${version}${digit}{2}[89abrstv]${digit}{12}`;
}

function isUuid(raw: Uint8Array, version: number): boolean {
  return (raw[6] ?? 0) >>> 4 === version && (raw[8] ?? 0) >>> 6 === 2;
}

export const UUID_CHARACTERS = 36;
const HYPHEN = 45;
const HEX: Buffer = Buffer.from('0123456789abcdef', 'latin1');
/** Maps a character code to its hex digit value, or -1 if it is not a hex digit. */
const HEX_DIGIT = new Int8Array(128).fill(-1);
for (let i = 0; i < 10; i++) HEX_DIGIT[48 + i] = i;
for (let i = 10; i < 16; i++) {
  HEX_DIGIT[87 + i] = i;
  HEX_DIGIT[55 + i] = i;
}

/** Decodes a hyphenated UUID to raw bytes. Returns undefined if it is invalid. */
export function decodeUuid(text: string): Uint8Array | undefined {
  if (text.length !== UUID_CHARACTERS) return undefined;
  const raw = new Uint8Array(ID_BYTES);
  let at = 0;
  for (let i = 0; i < UUID_CHARACTERS; i++) {
    if (i === 8 || i === 13 || i === 18 || i === 23) {
      if (text.charCodeAt(i) !== HYPHEN) return undefined;
      continue;
    }
    const high = HEX_DIGIT[text.charCodeAt(i)] ?? -1;
    const low = HEX_DIGIT[text.charCodeAt(++i)] ?? -1;
    if (high < 0 || low < 0) return undefined;
    raw[at++] = (high << 4) | low;
  }
  return raw;
}

/** Encodes 16 raw bytes as a hyphenated lowercase UUID. */
export function encodeUuid(raw: Uint8Array): string {
  return SCRATCH.toString('latin1', 0, writeUuid(SCRATCH, 0, raw, 0));
}

/** Writes the UUID at `raw[from]` as ASCII, without allocating. Returns the end offset. */
export function writeUuid(out: Buffer, at: number, raw: Uint8Array, from: number): number {
  let end = at;
  for (let i = 0; i < ID_BYTES; i++) {
    if (i === 4 || i === 6 || i === 8 || i === 10) out[end++] = HYPHEN;
    const byte = raw[from + i] ?? 0;
    out[end++] = HEX[byte >>> 4] ?? 0;
    out[end++] = HEX[byte & 15] ?? 0;
  }
  return end;
}

/** Generates a UUIDv7 (RFC 9562 §5.7): a 48-bit millisecond timestamp followed by 74 random bits. */
export function newRawId(
  nowMs: number,
  random: (count: number) => Uint8Array = randomBytes,
): Uint8Array {
  const raw = new Uint8Array(ID_BYTES);
  raw.set(random(10), 6);
  writeTimeAndVersion(raw, nowMs, 7);
  return raw;
}

export function newId(
  prefix: IdPrefix,
  nowMs: number,
  random?: (count: number) => Uint8Array,
): string {
  return encodeId(prefix, newRawId(nowMs, random));
}

/**
 * Returns the ID of the 1:1 conversation between two users. Passing the same user twice returns the ID of their
 * note-to-self conversation.
 */
export function directConversationRaw(a: Uint8Array, b: Uint8Array): Uint8Array {
  const isOrdered = compareBytes(a, b) <= 0;
  return deriveConversationRaw(
    DIRECT_ID_LABEL,
    isOrdered ? a : b,
    isOrdered ? b : a,
    hashTo16Bytes,
  );
}

/** Derives a group's conversation ID, so that retrying the create request returns the same group. */
export function groupConversationRaw(creator: Uint8Array, requestId: Uint8Array): Uint8Array {
  return deriveConversationRaw(GROUP_ID_LABEL, creator, requestId, hashTo16Bytes);
}

const SECRET_BYTES = 8;
const SECRET_CHARACTERS = 13;

/** Encodes an invitation code as the group ID followed by the secret, so that the group can be found without an index. */
export function encodeInviteCode(conversation: Uint8Array, secret: Uint8Array): string {
  const filled = new Uint8Array(ID_BYTES);
  filled.set(secret, ID_BYTES - SECRET_BYTES);
  const text = encodeId('inv', filled).slice(-SECRET_CHARACTERS);
  return encodeId('cnv', conversation).slice(4) + text;
}

/** Returns undefined if the text is not a valid invitation code. Codes are case-insensitive. */
export function decodeInviteCode(
  code: string,
): { readonly conversation: Uint8Array; readonly secret: Uint8Array } | undefined {
  const text = code.trim().toLowerCase();
  const conversation = decodeId('cnv', `cnv_${text.slice(0, -SECRET_CHARACTERS)}`);
  const filled = decodeId(
    'inv',
    `inv_${'0'.repeat(SECRET_CHARACTERS)}${text.slice(-SECRET_CHARACTERS)}`,
  );
  if (conversation === undefined || filled === undefined || !isUuid(conversation, 8))
    return undefined;
  return { conversation, secret: filled.slice(ID_BYTES - SECRET_BYTES) };
}

/** Returns the slot of a user or conversation ID, which is its last 12 bits. This must never change. */
export function getSlot(raw: Uint8Array): number {
  return (((raw[14] ?? 0) & 15) << 8) | (raw[15] ?? 0);
}

/** Extracts the sequence number from a message's global ID. */
export function messageSequence(raw: Uint8Array): number {
  const byte = (i: number): number => raw[i] ?? 0;
  const high = ((byte(6) & 15) << 8) | byte(7);
  const low = ((byte(8) & 63) << 22) | (byte(9) << 14) | (byte(10) << 6) | (byte(11) >>> 2);
  return high * 2 ** 28 + low;
}

/** Extracts the timestamp and sequence number from a message ID. */
export function readMessageId(raw: Uint8Array): {
  readonly timeMs: number;
  readonly sequence: number;
} {
  const byte = (at: number): number => raw[at] ?? 0;
  let timeMs = 0;
  for (let i = 0; i < 6; i++) timeMs = timeMs * 256 + byte(i);
  const high = ((byte(6) & 15) << 8) | byte(7);
  const low = ((byte(8) & 63) << 22) | (byte(9) << 14) | (byte(10) << 6) | (byte(11) >>> 2);
  return { timeMs, sequence: high * 2 ** 28 + low };
}

/** Returns the first half of the SHA-256. The digest is read as a string, because allocating a buffer costs more than hashing. */
export function hashTo16Bytes(input: Uint8Array): Uint8Array {
  const digest = hash('sha256', input, 'binary');
  const bytes = new Uint8Array(ID_BYTES);
  for (let i = 0; i < ID_BYTES; i++) bytes[i] = digest.charCodeAt(i);
  return bytes;
}
