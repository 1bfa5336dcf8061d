/** Lists the threads that a member follows: those in the thread index, and the evicted threads that are still unread. */
import { EMPTY } from '../../core/bytes.ts';
import { RowView } from '../../core/commands/row.ts';
import { decodeOverlay } from '../conversation/overlay.ts';
import {
  hasEvictedThreads,
  listFollowedThreads,
  type FollowedThread,
} from '../conversation/thread-index.ts';
import { decodeThread, getFollowerState, type ThreadState } from '../conversation/thread-state.ts';
import { ignoreArchiveError } from '../runtime/archive/archive-error.ts';
import type { CurrentRow } from '../runtime/contract.ts';
import type { StoreReads } from '../runtime/store-reads.ts';
import type { ReadableConversation } from './access.ts';
import { readRow } from './message-reads.ts';

export type Follower = Pick<ReadableConversation, 'raw' | 'slot' | 'first' | 'hidden'>;

/** Omits the threads that the follower cannot open. The replies that the follower has hidden are not unread. */
export async function readFollowedThreads(
  reads: StoreReads,
  follower: Follower,
  index: Uint8Array,
): Promise<FollowedThread[]> {
  const { raw, slot, first, hidden } = follower;
  const evicted = hasEvictedThreads(index) ? await reads.readEvictedThreads(follower) : [];
  // A thread is in both lists if it was evicted after the index was read.
  const byRoot = new Map(
    [...listFollowedThreads(index, slot), ...evicted]
      .filter(({ root }) => root >= first && !hidden.has(root))
      .map((thread) => [thread.root, thread]),
  );
  for (const thread of await listDoubtful(reads, follower, [...byRoot.values()])) {
    const root = await readRow(reads, raw, thread.root).catch(ignoreArchiveError);
    if (getFollowerState(toThreadState(root), slot, hidden).unreadCount === 0)
      byRoot.set(thread.root, { ...thread, hasUnread: false, isMentioned: false });
  }
  return [...byRoot.values()];
}

/** Returns the unread threads that may have a hidden reply. Reads the hidden rows if there are fewer of them than threads. */
async function listDoubtful(
  reads: StoreReads,
  { raw, hidden }: Follower,
  threads: readonly FollowedThread[],
): Promise<FollowedThread[]> {
  const lastHidden = Math.max(0, ...hidden);
  const doubtful = threads.filter(({ root, hasUnread }) => hasUnread && root < lastHidden);
  if (doubtful.length <= hidden.size) return doubtful;
  const roots = new Set<number>();
  for (const sequence of hidden) {
    const current = await readRow(reads, raw, sequence).catch(ignoreArchiveError);
    if (current !== undefined) roots.add(new RowView(current.row).threadRoot);
  }
  return doubtful.filter(({ root }) => roots.has(root));
}

export function toThreadState(root: CurrentRow | undefined): ThreadState {
  return decodeThread(decodeOverlay(root?.overlay ?? EMPTY).thread);
}
