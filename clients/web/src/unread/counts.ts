/** Computes the unread counts of the sidebar, the tabs and the title. tests/notifications compares them with a model. */
import {
  type ActivityEntry,
  type LocalCount,
  type Notifications,
  notifyLevel,
  type Store,
  type UnreadConversation,
} from '@parley/sdk';
import { groupActivity } from './group-activity.ts';

interface CountOptions {
  readonly isWorkspace: boolean;
  readonly remindersId: string;
  readonly nowMs: number;
}

export interface UnreadCounts {
  /** The counts above zero, by conversation ID. Reminders are counted in `later` instead. */
  readonly rows: ReadonlyMap<string, number>;
  /** The sum of `rows`. */
  readonly chats: number;
  /** The part of `chats` that is not in the user's archive. */
  readonly listed: number;
  /** The part of `listed` that is in DMs and group DMs. */
  readonly dms: number;
  readonly later: number;
}

export function countUnread(
  conversations: readonly UnreadConversation[],
  { isWorkspace, remindersId, nowMs }: CountOptions,
): UnreadCounts {
  const counts = { rows: new Map<string, number>(), chats: 0, listed: 0, dms: 0, later: 0 };
  for (const each of conversations) {
    const countsAll = (isDm(each) || !isWorkspace) && notifyLevel(each, nowMs) === 'all';
    const count = countsAll ? each.unread : each.mentions;
    if (each.id === remindersId) counts.later = each.unread;
    else if (count > 0) {
      counts.rows.set(each.id, count);
      counts.chats += count;
      if (each.archived) continue;
      counts.listed += count;
      if (isDm(each)) counts.dms += count;
    }
  }
  return counts;
}

export function isDm({ kind, groupDm, memberUserIds }: UnreadConversation): boolean {
  return kind === 'direct' || groupDm || memberUserIds !== undefined;
}

export interface EdgeCount {
  readonly count: number;
  /** The index of the counted line that is closest to the visible lines. */
  readonly nearest: number;
}

/** Sums the counts of the lines before `first` and after `last`. */
export function countBeyondEdges(
  lines: readonly { readonly id: string }[],
  rows: UnreadCounts['rows'],
  { first, last }: { readonly first: number; readonly last: number },
): Record<'above' | 'below', EdgeCount> {
  const above = { count: 0, nearest: -1 };
  const below = { count: 0, nearest: -1 };
  if (rows.size > 0)
    lines.forEach(({ id }, index) => {
      const count = rows.get(id);
      if (count === undefined || (first <= index && index <= last)) return;
      const edge = index < first ? above : below;
      if (edge === above || edge.count === 0) edge.nearest = index;
      edge.count += count;
    });
  return { above, below };
}

export function countActivity(items: readonly ActivityEntry[]): number {
  return groupActivity(items.filter(({ isUnread }) => isUnread)).length;
}

/** The title, the app icon and a phone's Back button show this count. */
export function getTitleCount(notifications: Notifications, isWorkspace: boolean): Store<number> {
  return isWorkspace ? notifications.addressedCount : notifications.count;
}

/** Returns the counts that the server cannot know: marked messages, and the mentions and keywords that only a ciphertext has. */
export function selectHeldCounts(
  counts: readonly LocalCount[],
  isEncrypted: (conversationId: string) => boolean,
): readonly LocalCount[] {
  return counts.filter(
    ({ kind, conversationId }) =>
      kind === 'marked' || (kind === 'timeline' && isEncrypted(conversationId)),
  );
}

export function formatCount(count: number): string {
  return count > 999 ? '999+' : String(count);
}
