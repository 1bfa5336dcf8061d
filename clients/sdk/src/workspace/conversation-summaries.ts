/**
 * Summarizes every conversation in a list, for a sidebar that groups them. A list window holds at most 200 rows and
 * reorders with each message. Summaries cover the whole list and change only when one of their own fields does.
 */
import type { Client } from '../client-interface.ts';
import type { Filter, Info } from '../conversation-interface.ts';
import type { ConversationLog } from '../log/conversation-log.ts';
import { unreadCount } from '../log/unread.ts';
import { ManagedStore } from '../managed-store.ts';
import type { ConversationId } from '../protocol/contract.ts';
import { Cell, isShallowEqual, type Store } from '../store.ts';
import type { LiveListWindow } from '../views/list-window.ts';

export interface ConversationSummary
  extends Pick<Info, 'id' | 'name' | 'pinned' | 'archivedForAll' | 'notify' | 'muteUntilMs'> {
  /** True for a DM, a group DM, or a backend's nameless group of two. */
  readonly isDirect: boolean;
  readonly hasUnread: boolean;
  readonly hasMentions: boolean;
  readonly markedUnread: boolean;
}

type Summaries = readonly ConversationSummary[];

/** Naming a DM loads its users, so only this many of the most recent are named. The users then fit in the cache. */
const NAMED_DIRECT_MAX = 500;

/**
 * Returns the list sorted by name, with unnamed conversations last. The store follows the list while it has
 * subscribers.
 */
export function conversationSummaries(client: Client, filter: Filter = 'all'): Store<Summaries> {
  const collator = new Intl.Collator(undefined, { numeric: true });
  const compare = (a: ConversationSummary, b: ConversationSummary): number =>
    Number(a.name === '') - Number(b.name === '') ||
    collator.compare(a.name, b.name) ||
    (a.id < b.id ? -1 : 1);
  return new ManagedStore(() => {
    const list = client.conversations({ filter }) as LiveListWindow;
    const cell = new Cell<Summaries>([]);
    const refresh = (): void => {
      const held = cell.get();
      const next = merge(held, summarize(client, list.logs.get()));
      if (!isShallowEqual(held, next)) cell.set(next.sort(compare));
    };
    list.show(0, 1);
    list.logs.subscribe(refresh);
    refresh();
    return {
      get: () => cell.get(),
      subscribe: (fn: () => void) => cell.subscribe(fn),
      close: () => list.close(),
    };
  });
}

function summarize(
  client: Client,
  logs: readonly ConversationLog[],
): Map<ConversationId, ConversationSummary> {
  const summaries = new Map<ConversationId, ConversationSummary>();
  let directCount = 0;
  for (const { id, resource, unread } of logs) {
    const { messages, mentions } = unreadCount(unread);
    const isDirect =
      resource.kind !== 'group' ||
      resource.groupDm === true ||
      Boolean(resource.memberUserIds?.length);
    const isNamedDirect = isDirect && ++directCount <= NAMED_DIRECT_MAX;
    summaries.set(id, {
      id,
      name: isNamedDirect ? client.conversation(id).info.get().name : (resource.name ?? ''),
      isDirect,
      pinned: resource.me?.pinned === true,
      archivedForAll: resource.archived === true,
      notify: resource.me?.notify ?? 'all',
      muteUntilMs: resource.me?.muteUntilMs ?? 0,
      hasUnread: messages > 0,
      hasMentions: mentions > 0,
      markedUnread: resource.me?.markedUnread === true,
    });
  }
  return summaries;
}

/** Keeps the previous objects and their order, which makes the next sort nearly free. */
function merge(
  held: Summaries,
  fresh: Map<ConversationId, ConversationSummary>,
): ConversationSummary[] {
  const merged: ConversationSummary[] = [];
  for (const before of held) {
    const now = fresh.get(before.id);
    if (now !== undefined) merged.push(isShallowEqual(before, now) ? before : now);
    fresh.delete(before.id);
  }
  return [...merged, ...fresh.values()];
}
