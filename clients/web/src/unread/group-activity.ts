/** Combines the replies in one thread, and the reactions to one message, into one Activity row. */
import type { ActivityEntry } from '@parley/sdk';

/** Newest first, like the list itself. */
export type ActivityGroup = readonly [ActivityEntry, ...ActivityEntry[]];

export function groupActivity(items: readonly ActivityEntry[]): readonly ActivityGroup[] {
  const groups = new Map<string, ActivityGroup>();
  for (const item of items) {
    const key = getGroupKey(item);
    const earlier = groups.get(key);
    groups.set(key, earlier ? [...earlier, item] : [item]);
  }
  return [...groups.values()];
}

function getGroupKey(item: ActivityEntry): string {
  const root = item.threadRoot || item.broadcastRoot;
  if (item.kind === 'reaction') return `${item.conversationId} ${item.sequence}`;
  return root ? `${item.conversationId}/${root}` : item.key;
}
