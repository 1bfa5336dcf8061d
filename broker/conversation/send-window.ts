/**
 * Deduplication windows for sends. Each outbox has a window that stores the last accepted client sequence number and
 * the 32 most recently accepted sends, so that a retry returns the original result and each client sequence number is
 * used at most once. Callers without an outbox use a ring buffer of the 64 most recent IDs, in addition to the shard's
 * recent IDs (recent-ids.ts).
 *
 * Hashes are truncated to 8 bytes. They are keyed, so the chance of an accidental collision is 1 in 2^64, and a sender
 * who found a collision could only affect their own sends.
 */
import { readU53, writeU53 } from '../../core/bytes.ts';
import { decodeUuid } from '../../core/ids.ts';
import { invariant } from '../../core/invariant.ts';
import { SCHEDULE_OUTBOX_ID } from '../../core/rules/schedule-outbox.ts';
import type { LiveConversation } from './live-conversation.ts';
import { readU48, isSameIdAt, writeU48 } from './packed.ts';
import {
  KEY_ENTRY_BYTES,
  SENDER_FIXED_BYTES,
  WINDOW_ENTRY_BYTES,
  WINDOW_FIXED_BYTES,
  type SenderCursor,
} from './sender-record.ts';

export const WINDOW_ENTRIES_MAX = 32;
export const OUTBOXES_MAX = 64;
export const KEYS_MAX = 64;
/** A window that has been idle for longer than this, measured in log time, is treated as if it did not exist. */
const WINDOW_IDLE_MS: number = 90 * 24 * 3_600_000;
export const KEY_TTL_MS: number = 24 * 3_600_000;
const CAPACITY_AT_FIRST = 4;
const HASH_BYTES = 8;

/** The result of looking up a client sequence number that has already been used or is not currently acceptable. */
export type DedupResult =
  | { readonly is: 'hit'; readonly sequence: number; readonly timeMs: number }
  | { readonly is: 'conflict' }
  | { readonly is: 'too-old' }
  | { readonly is: 'out-of-order'; readonly lastAccepted: number };

/** The offsets, within the encoded command, of the fields used for window lookups (see command.ts). */
export interface WindowQuery {
  readonly command: Uint8Array;
  readonly outboxAt: number;
  readonly hashAt: number;
  readonly clientSeq: number;
  readonly after: number;
  readonly nowMs: number;
  /** A scheduled message can be retried days later, so its outbox must not be evicted. */
  readonly keepsScheduleOutbox?: boolean;
}

/** The offsets, within the encoded command, of the fields used for key ring lookups. */
export interface KeyQuery {
  readonly command: Uint8Array;
  readonly idAt: number;
  readonly hashAt: number;
}

/** Looks up a client sequence number in an outbox's window. Returns undefined if the number is new and in order. */
export function lookupWindow(sender: SenderCursor, question: WindowQuery): DedupResult | undefined {
  const { clientSeq, after } = question;
  const window = findLiveWindow(sender, question);
  if (window < 0) {
    return after === 0 && clientSeq > 0 ? undefined : { is: 'out-of-order', lastAccepted: 0 };
  }
  const lastAccepted = readU53(sender.view, window + 16);
  if (clientSeq <= lastAccepted) return lookupUsedNumber(sender, window, question);
  return after === lastAccepted ? undefined : { is: 'out-of-order', lastAccepted };
}

/** Records an accepted client sequence number as the latest for its outbox. */
export function recordNumber(
  live: LiveConversation,
  question: WindowQuery,
  accepted: { readonly sequence: number; readonly timeMs: number },
): void {
  const sender = live.sender;
  let window = findWindow(sender, question.command, question.outboxAt);
  if (window < 0) window = addWindow(live, question);
  else if (isIdle(sender, window, question.nowMs)) {
    sender.bytes[window + 33] = 0;
    sender.bytes[window + 34] = 0;
  }
  const count = sender.bytes[window + 33] ?? 0;
  if (count === (sender.bytes[window + 32] ?? 0) && count < WINDOW_ENTRIES_MAX)
    window = growWindow(live, window);
  const { view, bytes } = sender;
  const next = bytes[window + 34] ?? 0;
  const capacity = bytes[window + 32] ?? 0;
  invariant(next < capacity, 'window.next-within', { next, capacity });
  const entry = window + WINDOW_FIXED_BYTES + next * WINDOW_ENTRY_BYTES;
  writeU53(view, entry, question.clientSeq);
  copyHash(question.command, question.hashAt, bytes, entry + 8);
  writeU48(view, entry + 16, accepted.sequence);
  writeU48(view, entry + 22, accepted.timeMs);
  writeU53(view, window + 16, question.clientSeq);
  writeU53(view, window + 24, question.nowMs);
  if (count < capacity) bytes[window + 33] = count + 1;
  // A window doubles in size until it has 32 entries, and only then wraps around.
  bytes[window + 34] = next + 1 === WINDOW_ENTRIES_MAX ? 0 : next + 1;
}

/** Returns the row sequence number that was assigned to `clientSeq`, or 0 if `clientSeq` is not in the window. */
export function findSequence(
  sender: SenderCursor,
  question: Pick<WindowQuery, 'command' | 'outboxAt' | 'nowMs'>,
  clientSeq: number,
): number {
  const window = findLiveWindow(sender, question);
  if (window < 0) return 0;
  const entry = findEntry(sender, window, clientSeq);
  return entry < 0 ? 0 : readU48(sender.view, entry + 16);
}

/** Looks up a client message ID in the key ring. Returns undefined if the ID is new. */
export function lookupKey(
  sender: SenderCursor,
  question: KeyQuery,
  nowMs: number,
): DedupResult | undefined {
  const { command, idAt, hashAt } = question;
  let entry = sender.at + sender.keysOffset;
  for (let left = sender.keyCount; left > 0; left--, entry += KEY_ENTRY_BYTES) {
    if (!isSameIdAt(sender.bytes, entry, command, idAt)) continue;
    const timeMs = readU48(sender.view, entry + 30);
    if (nowMs - timeMs > KEY_TTL_MS) continue;
    return isSameHash(sender.bytes, entry + 16, command, hashAt)
      ? { is: 'hit', sequence: readU48(sender.view, entry + 24), timeMs }
      : { is: 'conflict' };
  }
  return undefined;
}

/** Whether the ring is full and all of its IDs were accepted at or after the given time. */
export function isRingFullSince(sender: SenderCursor, sinceMs: number): boolean {
  if (sender.ref === 0 || sender.keyCount < KEYS_MAX) return false;
  const oldest = sender.at + sender.keysOffset + sender.keyNext * KEY_ENTRY_BYTES;
  return readU48(sender.view, oldest + 30) >= sinceMs;
}

export function recordKey(
  live: LiveConversation,
  question: KeyQuery,
  accepted: { readonly sequence: number; readonly timeMs: number },
): void {
  const sender = live.sender;
  const count = sender.keyCount;
  if (count === sender.keyCapacity && count < KEYS_MAX) {
    const capacity = count === 0 ? CAPACITY_AT_FIRST : count * 2;
    live.spliceSender(sender.lengthBytes, 0, (capacity - count) * KEY_ENTRY_BYTES);
    sender.keyCapacity = capacity;
  }
  const next = sender.keyNext;
  const entry = sender.at + sender.keysOffset + next * KEY_ENTRY_BYTES;
  const { bytes, view } = sender;
  copyId(question.command, question.idAt, bytes, entry);
  copyHash(question.command, question.hashAt, bytes, entry + 16);
  writeU48(view, entry + 24, accepted.sequence);
  writeU48(view, entry + 30, accepted.timeMs);
  if (count < sender.keyCapacity) sender.keyCount = count + 1;
  sender.keyNext = next + 1 === KEYS_MAX ? 0 : next + 1;
}

function lookupUsedNumber(
  sender: SenderCursor,
  window: number,
  question: WindowQuery,
): DedupResult {
  const entry = findEntry(sender, window, question.clientSeq);
  if (entry >= 0)
    return isSameHash(sender.bytes, entry + 8, question.command, question.hashAt)
      ? {
          is: 'hit',
          sequence: readU48(sender.view, entry + 16),
          timeMs: readU48(sender.view, entry + 22),
        }
      : { is: 'conflict' };
  const isFull = (sender.bytes[window + 33] ?? 0) === WINDOW_ENTRIES_MAX;
  const oldest =
    window + WINDOW_FIXED_BYTES + (sender.bytes[window + 34] ?? 0) * WINDOW_ENTRY_BYTES;
  return isFull && question.clientSeq < readU53(sender.view, oldest)
    ? { is: 'too-old' }
    : { is: 'out-of-order', lastAccepted: readU53(sender.view, window + 16) };
}

function findLiveWindow(
  sender: SenderCursor,
  question: Pick<WindowQuery, 'command' | 'outboxAt' | 'nowMs'>,
): number {
  const window = findWindow(sender, question.command, question.outboxAt);
  return window >= 0 && isIdle(sender, window, question.nowMs) ? -1 : window;
}

/** Returns the memory offset of the outbox's window, or -1. */
function findWindow(sender: SenderCursor, command: Uint8Array, outboxAt: number): number {
  let offset = SENDER_FIXED_BYTES;
  for (let left = sender.windowCount; left > 0; left--) {
    if (isSameIdAt(sender.bytes, sender.at + offset, command, outboxAt)) return sender.at + offset;
    offset += sender.getWindowBytes(offset);
  }
  return -1;
}

function isIdle(sender: SenderCursor, window: number, nowMs: number): boolean {
  return nowMs - readU53(sender.view, window + 24) > WINDOW_IDLE_MS;
}

/** Searches newest first, because almost all retries are recent. */
function findEntry(sender: SenderCursor, window: number, clientSeq: number): number {
  const count = sender.bytes[window + 33] ?? 0;
  const next = sender.bytes[window + 34] ?? 0;
  for (let i = 1; i <= count; i++) {
    const place = next - i < 0 ? next - i + WINDOW_ENTRIES_MAX : next - i;
    const entry = window + WINDOW_FIXED_BYTES + place * WINDOW_ENTRY_BYTES;
    if (readU53(sender.view, entry) === clientSeq) return entry;
  }
  return -1;
}

/**
 * Adds a window, first dropping any that have been idle for 90 days. If all 64 are still in use, evicts the least
 * recently used window.
 */
function addWindow(live: LiveConversation, question: WindowQuery): number {
  const sender = live.sender;
  dropIdle(live, question.nowMs);
  if (sender.windowCount === OUTBOXES_MAX) dropWindow(live, findLongestIdle(sender, question));
  const offset = sender.keysOffset;
  live.spliceSender(offset, 0, WINDOW_FIXED_BYTES + CAPACITY_AT_FIRST * WINDOW_ENTRY_BYTES);
  sender.windowCount += 1;
  const window = sender.at + offset;
  copyId(question.command, question.outboxAt, sender.bytes, window);
  sender.bytes[window + 32] = CAPACITY_AT_FIRST;
  return window;
}

function dropIdle(live: LiveConversation, nowMs: number): void {
  const sender = live.sender;
  let offset = SENDER_FIXED_BYTES;
  for (let left = sender.windowCount; left > 0; left--) {
    if (isIdle(sender, sender.at + offset, nowMs)) dropWindow(live, offset);
    else offset += sender.getWindowBytes(offset);
  }
}

function findLongestIdle(sender: SenderCursor, question: WindowQuery): number {
  const kept = question.keepsScheduleOutbox === true ? decodeUuid(SCHEDULE_OUTBOX_ID) : undefined;
  let offset = SENDER_FIXED_BYTES;
  let found = offset;
  let oldestMs = Number.MAX_SAFE_INTEGER;
  for (let left = sender.windowCount; left > 0; left--) {
    const timeMs = readU53(sender.view, sender.at + offset + 24);
    const isKept = kept !== undefined && isSameIdAt(sender.bytes, sender.at + offset, kept, 0);
    if (timeMs < oldestMs && !isKept) {
      oldestMs = timeMs;
      found = offset;
    }
    offset += sender.getWindowBytes(offset);
  }
  return found;
}

function dropWindow(live: LiveConversation, offset: number): void {
  live.spliceSender(offset, live.sender.getWindowBytes(offset), 0);
  live.sender.windowCount -= 1;
}

function growWindow(live: LiveConversation, window: number): number {
  const sender = live.sender;
  const offset = window - sender.at;
  const capacity = sender.bytes[window + 32] ?? 0;
  live.spliceSender(offset + sender.getWindowBytes(offset), 0, capacity * WINDOW_ENTRY_BYTES);
  const moved = sender.at + offset;
  sender.bytes[moved + 32] = capacity * 2;
  return moved;
}

function isSameHash(a: Uint8Array, aAt: number, b: Uint8Array, bAt: number): boolean {
  for (let i = 0; i < HASH_BYTES; i++) if (a[aAt + i] !== b[bAt + i]) return false;
  return true;
}

function copyHash(from: Uint8Array, fromAt: number, to: Uint8Array, toAt: number): void {
  for (let i = 0; i < HASH_BYTES; i++) to[toAt + i] = from[fromAt + i] ?? 0;
}

function copyId(from: Uint8Array, fromAt: number, to: Uint8Array, toAt: number): void {
  for (let i = 0; i < 16; i++) to[toAt + i] = from[fromAt + i] ?? 0;
}
