/** Chooses the items of a full Activity list, so that newer items do not push out unread mentions and threads. */

export const ACTIVITY_ITEMS_MAX = 200;
/** A backlog of unread mentions must not hide what just happened. */
const NEWEST_ITEMS = 50;

interface Selectable {
  readonly kind: string;
  readonly conversationId: string;
  readonly timeMs: number;
  readonly threadRoot?: number;
  readonly messageRead?: boolean;
}

/** Lower ranks are kept first. A mention in the timeline comes second because it also has its conversation's badge. */
const RANK = { threadMention: 0, mention: 1, thread: 2, unseen: 3, seenMention: 4, rest: 5 };

/** Returns the items newest first. The user has seen the list up to `seenMs`. */
export function selectActivity<T extends Selectable>(items: readonly T[], seenMs: number): T[] {
  const sorted = [...items].sort((a, b) => b.timeMs - a.timeMs);
  if (sorted.length <= ACTIVITY_ITEMS_MAX) return sorted;
  const known = new Set<string>();
  const getRank = ({ kind, conversationId, timeMs, threadRoot, messageRead }: T): number => {
    if (messageRead) return RANK.rest;
    if (timeMs <= seenMs) return kind === 'mention' ? RANK.seenMention : RANK.rest;
    const key = `${conversationId} ${threadRoot} ${kind}`;
    const isFirst = Boolean(threadRoot) && !known.has(key);
    known.add(key);
    if (kind === 'mention') return isFirst ? RANK.threadMention : RANK.mention;
    return isFirst ? RANK.thread : RANK.unseen;
  };
  const ranked = sorted.map((item) => ({ item, rank: getRank(item) })).slice(NEWEST_ITEMS);
  const older = ranked.sort((a, b) => a.rank - b.rank).slice(0, ACTIVITY_ITEMS_MAX - NEWEST_ITEMS);
  const kept = new Set(older.map(({ item }) => item));
  return sorted.filter((item, i) => i < NEWEST_ITEMS || kept.has(item));
}
