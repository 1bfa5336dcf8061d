/**
 * State store keys. Each key is a prefix byte followed by big-endian fields, so byte order matches numeric order and a
 * conversation's data is stored together. Conversation and user IDs are 16 raw bytes. Slots are derived from the IDs
 * here, so a key cannot contain the wrong slot.
 *
 *   Prefix  Value                          Fields
 *   a       account unit                   u16 slot, user ID, u8 part, u32 page
 *   B       block, or archive stub         u16 bucket, u16 slot, conversation ID, u48 first sequence number
 *   b       batch ring                     u16 batch number modulo 16,384 (reserved for the store)
 *   c       change index                   u16 slot, conversation ID, u48 change sequence number
 *   e       erased row under a legal hold  u16 slot, conversation ID, u48 sequence number
 *   h       header unit                    u16 slot, conversation ID, u8 part, optional u32 page or user ID
 *   j       journal                        u16 shard, u48 first index
 *           summary of the trimmed records  the same fields, with the highest index
 *           changes of access              the summary's fields, u48 index
 *   o       overlay                        the same fields as a block
 *   s       shard metadata                 u16 shard, u8 part
 *   t       staged part of a transfer      u16 shard, u32 part number
 *   u       evicted unread thread          u16 slot, conversation ID, u8 0, u48 root
 *           its unread follower            u16 slot, conversation ID, u8 1, or 2 if mentioned, u32 member slot, u48 root
 *   x       expiring message               u16 shard, u48 time, conversation ID, u48 sequence number
 *           channel                        the same fields, with time and sequence number 0
 */
import { ID_BYTES, SEQUENCE_MAX, getSlot, type Sequence } from '../core/ids.ts';
import { invariant } from '../core/invariant.ts';

export const PREFIX = {
  account: 0x61,
  block: 0x42,
  ring: 0x62,
  change: 0x63,
  erased: 0x65,
  header: 0x68,
  journal: 0x6a,
  overlay: 0x6f,
  shard: 0x73,
  staged: 0x74,
  unreadThread: 0x75,
  due: 0x78,
} as const;

/** The parts of a conversation's live state that are stored under the `h` prefix. */
const KEY_BYTES_MAX = 255;
const HEADER_PART = { header: 0, memberPage: 1, senderRecord: 2 } as const;

/** Each bucket covers 30 days of blocks, so that retention can drop whole key ranges at once. */
export const BUCKET_MS: number = 30 * 24 * 3600 * 1000;

export interface KeyRange {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
}

const U16_MAX = 0xffff;
const U48_MAX = 2 ** 48 - 1;
const CONVERSATION_PREFIX_BYTES: number = 1 + 2 + ID_BYTES;
const BLOCK_KEY_BYTES: number = 1 + 2 + 2 + ID_BYTES + 6;
const DUE_KEY_BYTES: number = 1 + 2 + 6 + ID_BYTES + 6;

/** Returns the bucket for a row's timestamp. */
export function getBucket(stampMs: number): number {
  const bucket = Math.floor(stampMs / BUCKET_MS);
  invariant(bucket >= 0 && bucket <= U16_MAX, 'keys.bucket-in-range', { bucket });
  return bucket;
}

export function headerKey(conversation: Uint8Array): Uint8Array {
  return headerUnitKey(conversation, HEADER_PART.header, 0);
}

export function memberPageKey(conversation: Uint8Array, page: number): Uint8Array {
  const key = headerUnitKey(conversation, HEADER_PART.memberPage, 4);
  writeU32(key, CONVERSATION_PREFIX_BYTES + 1, page);
  return key;
}

export function senderRecordKey(conversation: Uint8Array, user: Uint8Array): Uint8Array {
  const key = headerUnitKey(conversation, HEADER_PART.senderRecord, ID_BYTES);
  writeId(key, CONVERSATION_PREFIX_BYTES + 1, user);
  return key;
}

/** The key range that covers a conversation's header, member pages and sender records, in that order. */
export function headerUnitsRange(conversation: Uint8Array): KeyRange {
  return prefixRange(conversationPrefix(PREFIX.header, conversation, 0));
}

export function blockKey(bucket: number, conversation: Uint8Array, first: number): Uint8Array {
  return buildBlockKey(PREFIX.block, bucket, conversation, first);
}

/** The key range of a conversation's blocks in one bucket, limited to blocks whose first sequence number is in [from, to). */
export function blockRange(
  bucket: number,
  conversation: Uint8Array,
  from: number = 0,
  to: number = U48_MAX,
): KeyRange {
  return {
    gte: buildBlockKey(PREFIX.block, bucket, conversation, from),
    lt: buildBlockKey(PREFIX.block, bucket, conversation, to),
  };
}

/** Returns the overlay key for the block identified by the same arguments. */
export function overlayKey(bucket: number, conversation: Uint8Array, first: number): Uint8Array {
  return buildBlockKey(PREFIX.overlay, bucket, conversation, first);
}

export function overlayRange(
  bucket: number,
  conversation: Uint8Array,
  from: number = 0,
  to: number = U48_MAX,
): KeyRange {
  return {
    gte: buildBlockKey(PREFIX.overlay, bucket, conversation, from),
    lt: buildBlockKey(PREFIX.overlay, bucket, conversation, to),
  };
}

interface BlockKeyParts {
  readonly bucket: number;
  readonly conversation: Uint8Array;
  readonly first: Sequence;
}

/** Parses a block or overlay key. */
export function readBlockKey(key: Uint8Array): BlockKeyParts {
  invariant(key.length === BLOCK_KEY_BYTES, 'keys.block-key-length', { length: key.length });
  return {
    bucket: readU16(key, 1),
    conversation: key.subarray(5, 5 + ID_BYTES),
    first: readU48(key, 5 + ID_BYTES) as Sequence,
  };
}

export function changeKey(conversation: Uint8Array, changeSequence: number): Uint8Array {
  const key = conversationPrefix(PREFIX.change, conversation, 6);
  writeU48(key, CONVERSATION_PREFIX_BYTES, changeSequence);
  return key;
}

export function evictedThreadKey(conversation: Uint8Array, root: number): Uint8Array {
  const key = conversationPrefix(PREFIX.unreadThread, conversation, 1 + 6);
  writeU48(key, CONVERSATION_PREFIX_BYTES + 1, root);
  return key;
}

export function unreadThreadKey(
  conversation: Uint8Array,
  memberSlot: number,
  isMentioned: boolean,
  root: number,
): Uint8Array {
  const key = conversationPrefix(PREFIX.unreadThread, conversation, 1 + 4 + 6);
  key[CONVERSATION_PREFIX_BYTES] = isMentioned ? 2 : 1;
  writeU32(key, CONVERSATION_PREFIX_BYTES + 1, memberSlot);
  writeU48(key, CONVERSATION_PREFIX_BYTES + 5, root);
  return key;
}

/** Parses a key from `evictedThreadKey` or `unreadThreadKey`. */
export function readThreadKeyRoot(key: Uint8Array): number {
  return readU48(key, key.length - 6);
}

/** The key of a row that was erased while under a legal hold. */
export function erasedKey(conversation: Uint8Array, sequence: number): Uint8Array {
  const key = conversationPrefix(PREFIX.erased, conversation, 6);
  writeU48(key, CONVERSATION_PREFIX_BYTES, sequence);
  return key;
}

/** The key range of a conversation's erased rows with a sequence number greater than `above`. */
export function erasedRange(conversation: Uint8Array, above: number = -1): KeyRange {
  const { lt } = prefixRange(conversationPrefix(PREFIX.erased, conversation, 0));
  return { gte: erasedKey(conversation, above + 1), lt };
}

export function readErasedKey(key: Uint8Array): {
  readonly conversation: Uint8Array;
  readonly sequence: number;
} {
  invariant(key.length === CONVERSATION_PREFIX_BYTES + 6, 'keys.erased-key-length');
  return {
    conversation: key.slice(3, CONVERSATION_PREFIX_BYTES),
    sequence: readU48(key, CONVERSATION_PREFIX_BYTES),
  };
}

/** The key range of a conversation's changes in (above, through]. */
export function changeRange(
  conversation: Uint8Array,
  above: number,
  through: number = SEQUENCE_MAX,
): KeyRange {
  return {
    gte: changeKey(conversation, above + 1),
    lt: changeKey(conversation, through + 1),
  };
}

export function readChangeKey(key: Uint8Array): Sequence {
  invariant(key.length === CONVERSATION_PREFIX_BYTES + 6, 'keys.change-key-length');
  return readU48(key, CONVERSATION_PREFIX_BYTES) as Sequence;
}

export function journalKey(shard: number, firstIndex: number): Uint8Array {
  const key = new Uint8Array(9);
  key[0] = PREFIX.journal;
  writeU16(key, 1, shard);
  writeU48(key, 3, firstIndex);
  return key;
}

/** The key follows the shard's journal range, so scans of the records never see it. */
export function trimmedJournalKey(shard: number): Uint8Array {
  return journalKey(shard, U48_MAX);
}

/** The key follows `trimmedJournalKey`, where version 0.7.0 does not read. */
export function accessKey(shard: number, index: number): Uint8Array {
  const key = new Uint8Array(15);
  key.set(trimmedJournalKey(shard));
  writeU48(key, 9, index);
  return key;
}

/** The key range of a shard's changes of access whose index is in [from, to). */
export function accessRange(shard: number, from: number = 0, to: number = U48_MAX): KeyRange {
  return { gte: accessKey(shard, from), lt: accessKey(shard, to) };
}

/** The key range of a shard's journal values whose first index is in [from, to). */
export function journalRange(shard: number, from: number = 0, to: number = U48_MAX): KeyRange {
  return { gte: journalKey(shard, from), lt: journalKey(shard, to) };
}

/** The key of a message that expires at `dueMs`. */
export function dueKey(
  shard: number,
  message: { readonly dueMs: number; readonly conversation: Uint8Array; readonly sequence: number },
): Uint8Array {
  const key = new Uint8Array(DUE_KEY_BYTES);
  key[0] = PREFIX.due;
  writeU16(key, 1, shard);
  writeU48(key, 3, message.dueMs);
  writeId(key, 9, message.conversation);
  writeU48(key, 9 + ID_BYTES, message.sequence);
  return key;
}

/** The range of a shard's messages that expire before `beforeMs`. */
export function dueRange(shard: number, beforeMs: number = U48_MAX): KeyRange {
  const key = new Uint8Array(9);
  key[0] = PREFIX.due;
  writeU16(key, 1, shard);
  const lt = key.slice();
  writeU48(lt, 3, beforeMs);
  return { gte: key, lt };
}

export function readDueKey(key: Uint8Array): {
  readonly dueMs: number;
  readonly conversation: Uint8Array;
  readonly sequence: number;
} {
  invariant(key.length === DUE_KEY_BYTES, 'keys.due-key-length', { length: key.length });
  return {
    dueMs: readU48(key, 3),
    conversation: key.slice(9, 9 + ID_BYTES),
    sequence: readU48(key, 9 + ID_BYTES),
  };
}

export function accountKey(user: Uint8Array, part: number, page: number): Uint8Array {
  const key = conversationPrefix(PREFIX.account, user, 5);
  key[CONVERSATION_PREFIX_BYTES] = part;
  writeU32(key, CONVERSATION_PREFIX_BYTES + 1, page);
  return key;
}

/** The key range that covers everything stored for one user's account. */
export function accountRange(user: Uint8Array): KeyRange {
  return prefixRange(conversationPrefix(PREFIX.account, user, 0));
}

export function shardKey(shard: number, part: number): Uint8Array {
  const key = new Uint8Array(4);
  key[0] = PREFIX.shard;
  writeU16(key, 1, shard);
  key[3] = part;
  return key;
}

/** The key range of all shard metadata, ordered by shard and then by part. */
export function shardRange(): KeyRange {
  return prefixRange(Uint8Array.of(PREFIX.shard));
}

export function readShardKey(key: Uint8Array): { readonly shard: number; readonly part: number } {
  invariant(key.length === 4, 'keys.shard-key-length', { length: key.length });
  return { shard: readU16(key, 1), part: key[3] ?? 0 };
}

/** The key of one part of a shard's state that has been received but is not in use yet. */
export function stagedKey(shard: number, number: number): Uint8Array {
  const key = new Uint8Array(7);
  key[0] = PREFIX.staged;
  writeU16(key, 1, shard);
  writeU32(key, 3, number);
  return key;
}

export function stagedRange(shard: number): KeyRange {
  return prefixRange(stagedKey(shard, 0).slice(0, 3));
}

export function ringKey(slot: number): Uint8Array {
  const key = new Uint8Array(3);
  key[0] = PREFIX.ring;
  writeU16(key, 1, slot);
  return key;
}

export function readRingKey(key: Uint8Array): number {
  invariant(key.length === 3, 'keys.ring-key-length', { length: key.length });
  return readU16(key, 1);
}

/** The key range of one slot, for key types where the slot comes right after the prefix (accounts, changes and headers). */
export function slotRange(prefix: number, slot: number): KeyRange {
  const key = new Uint8Array(3);
  key[0] = prefix;
  writeU16(key, 1, slot);
  return prefixRange(key);
}

/** The range of one slot's blocks or overlays in one bucket. */
export function bucketSlotRange(prefix: number, bucket: number, slot: number): KeyRange {
  const key = new Uint8Array(5);
  key[0] = prefix;
  writeU16(key, 1, bucket);
  writeU16(key, 3, slot);
  return prefixRange(key);
}

/** All keys that begin with `prefix`. */
export function prefixRange(prefix: Uint8Array): KeyRange {
  // A key read from the store may be a Buffer, whose `slice` does not copy.
  const lt = new Uint8Array(prefix);
  for (let i = lt.length - 1; i >= 0; i--) {
    if (lt[i] !== 0xff) {
      lt[i] = (lt[i] ?? 0) + 1;
      return { gte: prefix, lt: lt.subarray(0, i + 1) };
    }
  }
  invariant(false, 'keys.prefix-has-successor');
}

/** Returns the smallest key that is greater than `key`. */
export function keyAfter(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

function headerUnitKey(conversation: Uint8Array, part: number, extraBytes: number): Uint8Array {
  const key = conversationPrefix(PREFIX.header, conversation, 1 + extraBytes);
  key[CONVERSATION_PREFIX_BYTES] = part;
  return key;
}

function conversationPrefix(prefix: number, id: Uint8Array, extraBytes: number): Uint8Array {
  const key = new Uint8Array(CONVERSATION_PREFIX_BYTES + extraBytes);
  key[0] = prefix;
  writeU16(key, 1, getSlot(id));
  writeId(key, 3, id);
  return key;
}

function buildBlockKey(
  prefix: number,
  bucket: number,
  conversation: Uint8Array,
  first: number,
): Uint8Array {
  const key = new Uint8Array(BLOCK_KEY_BYTES);
  key[0] = prefix;
  writeU16(key, 1, bucket);
  writeU16(key, 3, getSlot(conversation));
  writeId(key, 5, conversation);
  writeU48(key, 5 + ID_BYTES, first);
  return key;
}

function writeId(key: Uint8Array, at: number, id: Uint8Array): void {
  invariant(id.length === ID_BYTES, 'keys.id-length', { length: id.length });
  key.set(id, at);
}

function writeU16(key: Uint8Array, at: number, value: number): void {
  invariant(Number.isInteger(value) && value >= 0 && value <= U16_MAX, 'keys.u16', { value });
  key[at] = value >>> 8;
  key[at + 1] = value & 255;
}

function writeU32(key: Uint8Array, at: number, value: number): void {
  invariant(Number.isInteger(value) && value >= 0 && value < 2 ** 32, 'keys.u32', { value });
  writeU16(key, at, value >>> 16);
  writeU16(key, at + 2, value & U16_MAX);
}

function writeU48(key: Uint8Array, at: number, value: number): void {
  invariant(Number.isSafeInteger(value) && value >= 0 && value <= U48_MAX, 'keys.u48', { value });
  writeU16(key, at, Math.floor(value / 2 ** 32));
  writeU32(key, at + 2, value % 2 ** 32);
}

function readU16(key: Uint8Array, at: number): number {
  return ((key[at] ?? 0) << 8) | (key[at + 1] ?? 0);
}

function readU48(key: Uint8Array, at: number): number {
  return readU16(key, at) * 2 ** 32 + readU16(key, at + 2) * 2 ** 16 + readU16(key, at + 4);
}

/** Asserts that the key is valid for the StateStore. */
export function checkKey(key: Uint8Array): void {
  invariant(key.length >= 1 && key.length <= KEY_BYTES_MAX, 'state.key-length', {
    length: key.length,
  });
}
