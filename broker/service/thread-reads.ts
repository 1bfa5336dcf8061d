/** Implements Threads.Get, the store's part of Threads.List, and the lookup of followers for notifications. */
import { EMPTY } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { splitRawIds } from '../../core/ids.ts';
import { isMessage, RowView } from '../../core/commands/row.ts';
import { compareThreads, type ThreadPosition } from '../../core/paging/thread-order.ts';
import type { Plain } from '../../proto/codec.ts';
import type {
  NoticeFollower,
  NoticeThread,
  ThreadsAnswer,
  ThreadsQuery,
} from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type {
  GetThreadRequest,
  GetThreadResponse,
} from '../../proto/gen/parley/client/v1/threads_pb.ts';
import { FOLLOW } from '../conversation/thread-state.ts';
import { getRowBytes, type CurrentRow } from '../runtime/contract.ts';
import { ignoreArchiveError } from '../runtime/archive/archive-error.ts';
import type { StoreReads } from '../runtime/store-reads.ts';
import { openReadable, type ReadableConversation } from './access.ts';
import { readFollowedThreads, toThreadState, type Follower } from './followed-threads.ts';
import { clampPageSize, PAGE_BYTES_MAX, readMessage, readRow } from './message-reads.ts';
import type { ReadContext, ReadResult, Reads } from './read-context.ts';
import { renderMessage } from './render.ts';

/** Replies that are this close together are fetched with one range read. */
const RANGE_ROWS_MAX = 64;
const REPLIES_AT_ONCE = 50;

export const THREAD_READS = {
  'Threads.Get': getThread,
  'Link.Threads': listThreads,
} satisfies Partial<Reads>;

/** Rejects unless the caller can read the message and it can have replies. */
export async function readThreadRoot(
  context: ReadContext,
  conversationId: string,
  sequence: number,
  field: string,
): Promise<{ readonly at: ReadableConversation; readonly root: CurrentRow }> {
  const at = await openReadable(context, conversationId);
  const root = at && (await readMessage(context.reads, at, sequence));
  if (at === undefined || root === undefined || !isMessage(new RowView(root.row)))
    throw new ParleyError('MESSAGE_UNKNOWN', `${field} is not a message that you can read`);
  if (new RowView(root.row).threadRoot !== 0)
    throw new ParleyError('BAD_FIELD', `${field} is a reply: use the root of its thread`, {
      field,
    });
  return { at, root };
}

async function getThread(
  context: ReadContext,
  request: Plain<GetThreadRequest>,
): Promise<ReadResult<GetThreadResponse>> {
  const { reads } = context;
  const { at, root } = await readThreadRoot(context, request.conversationId, request.root, 'root');
  const sequences = toThreadState(root)
    .replies.map(({ sequence }) => sequence)
    .filter((sequence) => !at.hidden.has(sequence));
  const { split, olderCount, newerCount } = planPage(sequences, request);
  const bytesMax = olderCount > 0 && newerCount > 0 ? PAGE_BYTES_MAX / 2 : PAGE_BYTES_MAX;
  const [older, newer] = await Promise.all([
    readReplies(reads, at.raw, sequences.slice(split - olderCount, split).reverse(), bytesMax),
    readReplies(reads, at.raw, sequences.slice(split, split + newerCount), bytesMax),
  ]);
  const response = {
    root: renderMessage(at, root),
    replies: [...older.reverse(), ...newer].map((row) => renderMessage(at, row)),
    hasOlder: split > older.length,
    hasNewer: split + newer.length < sequences.length,
    asOf: at.head,
  };
  return { response, index: at.index };
}

/** Returns a position in the list of replies, and the number of replies to read on each side of it. */
function planPage(
  sequences: readonly number[],
  { before, after, around, limit }: Plain<GetThreadRequest>,
): { readonly split: number; readonly olderCount: number; readonly newerCount: number } {
  const size = clampPageSize(limit);
  const through = after ?? around ?? (before ?? Infinity) - 1;
  const split = sequences.findLastIndex((sequence) => sequence <= through) + 1;
  if (after !== undefined) return { split, olderCount: 0, newerCount: size };
  if (around === undefined) return { split, olderCount: Math.min(split, size), newerCount: 0 };
  const remaining = sequences.length - split;
  const olderCount = Math.min(split, Math.max(Math.ceil(size / 2), size - remaining));
  return { split, olderCount, newerCount: size - olderCount };
}

/** Reads rows in the given order, ascending or descending, until `bytesMax` is reached. The first row always fits. */
async function readReplies(
  reads: StoreReads,
  raw: Uint8Array,
  sequences: readonly number[],
  bytesMax: number,
): Promise<CurrentRow[]> {
  const found: CurrentRow[] = [];
  let bytes = 0;
  for (let at = 0; at < sequences.length; at += REPLIES_AT_ONCE)
    for (const row of await readScattered(reads, raw, sequences.slice(at, at + REPLIES_AT_ONCE))) {
      bytes += getRowBytes(row);
      if (found.length > 0 && bytes > bytesMax) return found;
      found.push(row);
    }
  return found;
}

/** The ranges are read concurrently, so that replies in different blocks do not wait for the disk in turn. */
async function readScattered(
  reads: StoreReads,
  raw: Uint8Array,
  sequences: readonly number[],
): Promise<CurrentRow[]> {
  const ranges: Promise<CurrentRow[]>[] = [];
  for (let at = 0; at < sequences.length;) {
    const start = sequences[at] ?? 0;
    const near = sequences.slice(at).filter((each) => Math.abs(each - start) < RANGE_ROWS_MAX);
    const [from, through] = [Math.min(...near), Math.max(...near)];
    const range = reads.readRows(raw, { from, through, limit: RANGE_ROWS_MAX, newest: false });
    ranges.push(range.then((rows) => near.flatMap((sequence) => rows[sequence - from] ?? [])));
    at += near.length;
  }
  return (await Promise.all(ranges)).flat();
}

async function listThreads(
  { reads, caller }: ReadContext,
  { shard, conversations, after, limit, unreadOnly }: Plain<ThreadsQuery>,
): Promise<ReadResult<ThreadsAnswer>> {
  const index = await reads.readIndex(shard);
  const followers: Follower[] = [];
  const mentioned = new Set<Uint8Array>();
  await reads.loadConversations(splitRawIds(conversations), (_, view) => {
    if (view === undefined || (view.overlayCount === 0 && !unreadOnly)) return;
    const me = view.me(caller.user);
    if (me === undefined || reads.isQuarantined(view.conversation)) return;
    const [raw, slot] = [view.conversation.slice(), view.findSlot(caller.user)];
    if (me.mentionCount > 0) mentioned.add(raw);
    if (view.overlayCount > 0)
      followers.push({ raw, slot, first: me.historyFrom, hidden: new Set(me.hidden) });
  });
  const indexes = await reads.readThreadIndexes(followers.map(({ raw }) => raw));
  const threads: ThreadPosition[] = [];
  let unreadThreads = 0;
  for (const [i, follower] of followers.entries()) {
    const followed = await readFollowedThreads(reads, follower, indexes[i] ?? EMPTY);
    for (const { root, timeMs, hasUnread, isMentioned } of followed) {
      if (hasUnread) unreadThreads++;
      else if (unreadOnly) continue;
      if (isMentioned) mentioned.add(follower.raw);
      const position = { conversation: follower.raw, root, timeMs };
      if (after === undefined || compareThreads(position, after) > 0) threads.push(position);
    }
  }
  return {
    response: {
      threads: threads.sort(compareThreads).slice(0, limit),
      unreadThreads,
      mentioned: unreadOnly ? Buffer.concat([...mentioned]) : EMPTY,
      // A 0.7.0 gateway otherwise makes its clients reload the list after each reconnect.
      syncsFollows: true,
    },
    index,
  };
}

/** Returns the followers and other readers of the threads that these rows reply in. */
export async function readNoticeThreads(
  reads: StoreReads,
  raw: Uint8Array,
  rows: readonly CurrentRow[],
): Promise<Plain<NoticeThread>[]> {
  const threads: Plain<NoticeThread>[] = [];
  for (const threadRoot of new Set(rows.map(({ row }) => new RowView(row).threadRoot))) {
    if (threadRoot === 0) continue;
    // An unreadable root must not delay the shard's other notifications.
    const state = toThreadState(await readRow(reads, raw, threadRoot).catch(ignoreArchiveError));
    const view = await reads.loadConversation(raw);
    const [followers, readers]: [Plain<NoticeFollower>[], Plain<NoticeFollower>[]] = [[], []];
    for (const { user, follow, readThrough } of state.members.values()) {
      const { historyFrom = Infinity, hidden = [] } = view?.me(user) ?? {};
      if (threadRoot < historyFrom) continue;
      // Hiding the root ends a follow, but the replies that were read stay read.
      const isFollowing = follow === FOLLOW.on && !hidden.includes(threadRoot);
      (isFollowing ? followers : readers).push({ user, readThrough });
    }
    threads.push({ threadRoot, followers, readers });
  }
  return threads;
}
