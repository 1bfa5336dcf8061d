/** Combines all reactions to one message into one Activity row. */
import type { ActivityEntry } from '@parley/sdk';

/** Newest first, like the list itself. Only reactions form groups of more than one. */
export type ActivityGroup = readonly [ActivityEntry, ...ActivityEntry[]];

export function groupActivity(items: readonly ActivityEntry[]): readonly ActivityGroup[] {
  const groups = new Map<string, ActivityGroup>();
  for (const item of items) {
    const key = item.kind === 'reaction' ? `${item.conversationId} ${item.sequence}` : item.key;
    const earlier = groups.get(key);
    groups.set(key, earlier ? [...earlier, item] : [item]);
  }
  return [...groups.values()];
}
