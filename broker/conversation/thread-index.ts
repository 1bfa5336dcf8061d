/**
 * Lists a conversation's most recently active threads with their followers, so that listing a user's threads reads one
 * value per conversation. The index is stored as the overlay of sequence number 0, which no row has. The runtime stores
 * the evicted threads that are still unread (runtime/rows/evicted-threads.ts).
 *
 * This is an on-disk format, covered by golden tests. After a u8 version, each thread has its u53 root, the u53 time of
 * its last reply, and a u32 length in bytes followed by one u32 per follower: twice the slot, plus 1 if the follower has
 * unread replies, plus 2^31 if one of them may mention the follower.
 */
import { ByteReader, ByteWriter, u32At } from '../../core/bytes.ts';
import { invariant } from '../../core/invariant.ts';
import { listFollowers, type ThreadState } from './thread-state.ts';

export const THREAD_INDEX_SEQUENCE = 0;
/** Beyond either limit, the least recently active threads leave the index until they get another reply. */
export const INDEXED_THREADS_MAX = 500;
const INDEXED_FOLLOWERS_MAX = 20_000;

/** The layout is the same. An index becomes `evicting` with its first unread eviction, from level `unreadThreads` on. */
const VERSION = { complete: 1, evicting: 2 } as const;
const FOLLOWER_BYTES = 4;
const MENTIONED = 2 ** 31;

export interface IndexEntry {
  readonly root: number;
  readonly timeMs: number;
  readonly followers: Uint8Array;
}

export interface FollowedThread {
  readonly root: number;
  readonly timeMs: number;
  /** Also true if the follower has hidden the unread replies. */
  readonly hasUnread: boolean;
  /** Also true if the unread mention has been deleted, hidden or removed by an edit. */
  readonly isMentioned: boolean;
}

interface IndexUpdate {
  readonly index: Uint8Array;
  /** Replaces the records of evicted threads, by root. An entry has only unread followers, and none deletes the record. */
  readonly evicted: readonly IndexEntry[];
}

/** Replaces one thread's entry, and drops the roots before `firstKept`. */
export function updateThreadIndex(
  index: Uint8Array,
  { root, state }: { readonly root: number; readonly state: ThreadState },
  { firstKept, keepsUnread }: { readonly firstKept: number; readonly keepsUnread: boolean },
): IndexUpdate {
  const before = decodeEntries(index);
  const entries = before.filter((entry) => entry.root !== root && entry.root >= firstKept);
  const timeMs = state.replies.at(-1)?.timeMs;
  if (timeMs !== undefined) entries.unshift({ root, timeMs, followers: encodeFollowers(state) });
  entries.sort((a, b) => b.timeMs - a.timeMs || b.root - a.root);
  const dropped = entries.splice(countFitting(entries));
  const evicted = keepsUnread
    ? dropped.map(keepUnreadFollowers).filter(({ followers }) => followers.length > 0)
    : [];
  const isEvicting = hasEvictedThreads(index) || evicted.length > 0;
  const isChanged = (entry: IndexEntry): boolean => entry.root === root;
  if (hasEvictedThreads(index) && !before.some(isChanged) && !evicted.some(isChanged))
    evicted.push({ root, timeMs: 0, followers: new Uint8Array(0) });
  const out = new ByteWriter(index.length + 64);
  out.u8(isEvicting ? VERSION.evicting : VERSION.complete);
  for (const entry of entries) out.u53(entry.root).u53(entry.timeMs).bytes(entry.followers);
  return { index: out.finish(), evicted };
}

export function hasEvictedThreads(index: Uint8Array): boolean {
  return index[0] === VERSION.evicting;
}

export function listFollowedThreads(index: Uint8Array, slot: number): FollowedThread[] {
  return decodeEntries(index).flatMap((entry) => findFollowedThread(entry, slot) ?? []);
}

export function findFollowedThread(
  { root, timeMs, followers }: IndexEntry,
  slot: number,
): FollowedThread | undefined {
  for (let at = 0; at < followers.length; at += FOLLOWER_BYTES) {
    const follower = u32At(followers, at);
    if (getSlot(follower) === slot)
      return { root, timeMs, hasUnread: follower % 2 === 1, isMentioned: follower >= MENTIONED };
  }
  return undefined;
}

/** Maps the slot of each follower to `isMentioned`. */
export function decodeFollowers({ followers }: IndexEntry): Map<number, boolean> {
  const slots = new Map<number, boolean>();
  for (let at = 0; at < followers.length; at += FOLLOWER_BYTES) {
    const follower = u32At(followers, at);
    slots.set(getSlot(follower), follower >= MENTIONED);
  }
  return slots;
}

function getSlot(follower: number): number {
  return (follower & ~MENTIONED) >>> 1;
}

function countFitting(entries: readonly IndexEntry[]): number {
  let count = 0;
  let followerCount = 0;
  for (const { followers } of entries) {
    followerCount += followers.length / FOLLOWER_BYTES;
    if (++count === INDEXED_THREADS_MAX || followerCount >= INDEXED_FOLLOWERS_MAX) break;
  }
  return count;
}

function keepUnreadFollowers(entry: IndexEntry): IndexEntry {
  const out = new ByteWriter(64);
  for (let at = 0; at < entry.followers.length; at += FOLLOWER_BYTES) {
    const follower = u32At(entry.followers, at);
    if (follower % 2 === 1) out.u32(follower);
  }
  return { ...entry, followers: out.finish() };
}

function encodeFollowers(state: ThreadState): Uint8Array {
  const last = state.replies.findLast(({ isSilent }) => !isSilent);
  const lastOfOthers = state.replies.findLast(
    ({ isSilent, slot }) => !isSilent && slot !== last?.slot,
  );
  const out = new ByteWriter(64);
  for (const [slot, { readThrough, lastMention = 0 }] of listFollowers(state)) {
    const newest = slot === last?.slot ? lastOfOthers : last;
    const hasUnread = (newest?.sequence ?? 0) > readThrough;
    const isMentioned = hasUnread && lastMention > readThrough;
    out.u32(slot * 2 + Number(hasUnread) + (isMentioned ? MENTIONED : 0));
  }
  return out.finish();
}

function decodeEntries(index: Uint8Array): IndexEntry[] {
  if (index.length === 0) return [];
  const input = new ByteReader(index);
  const version = input.u8();
  const isKnown = version === VERSION.complete || version === VERSION.evicting;
  invariant(isKnown, 'thread-index.version-known', { version });
  const entries: IndexEntry[] = [];
  while (input.remaining > 0)
    entries.push({ root: input.u53(), timeMs: input.u53(), followers: input.bytes() });
  return entries;
}
