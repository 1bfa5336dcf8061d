/** The unread thread replies of each conversation, which its own counts omit. They are fetched only while the store has subscribers. */
import { resolveNotifyLevel } from '../../../../core/portable/messages/notification-rules.ts';
import type { Client } from '../client-interface.ts';
import { getEngine } from '../client.ts';
import type { ConversationId, Sequence } from '../protocol/contract.ts';
import { ClientError, isPermanentError } from '../protocol/errors.ts';
import { Cell, type Store } from '../store.ts';
import {
  type FollowedThread,
  followedThreads,
  includeAllUnreadThreads,
} from './followed-threads.ts';
import { type ActivityEntry, type Notifications, openNotifications } from './notifications.ts';
import { getThreadKey } from './thread-markers.ts';
import { markThreadRead } from './threads.ts';

export interface UnreadReplies {
  readonly conversationId: ConversationId;
  /** Excludes replies that were also sent to the conversation, because its own count includes them. */
  readonly count: number;
  readonly mentions: number;
  /** The newest reply, and its time. */
  readonly sequence: Sequence;
  readonly timeMs: number;
  /** The most recently active thread. Absent if the replies appear in the timeline, because the history starts after their root. */
  readonly root: Sequence | undefined;
  /** False if the user has turned off all notifications for the conversation. */
  readonly notifies: boolean;
}

type RepliesList = readonly UnreadReplies[];

const RETRY_MS = 15_000;

const stores = new WeakMap<Client, Store<RepliesList>>();

/** Returns the same store on every call for a client. The list is empty until the client has connected. */
export function unreadReplies(client: Client): Store<RepliesList> {
  const store = stores.get(client) ?? createStore(client);
  stores.set(client, store);
  return store;
}

/** Returns the number for a native app's icon. The result is current only while `unreadReplies` has a subscriber. */
export function countBadge(client: Client): number {
  return unreadReplies(client)
    .get()
    .reduce(
      (sum, { count, notifies }) => sum + (notifies ? count : 0),
      client.unread.get().messages,
    );
}

/** The markers are stored until the server has them. In an encrypted conversation, this has no effect while the client is offline. */
export function markRepliesRead(client: Client, id: ConversationId): void {
  for (const { conversationId, root, summary } of followedThreads(client).get().threads ?? []) {
    if (conversationId !== id || !summary.unreadCount) continue;
    const engine = getEngine(client);
    if (engine.mayWrite()) engine.markedUnread.clear(id, root);
    markThreadRead(client.conversation(id), root, summary);
  }
}

function createStore(client: Client): Store<RepliesList> {
  const followed = followedThreads(client);
  includeAllUnreadThreads(client);
  let stops: (() => void)[] = [];
  let cancelRetry: (() => void) | undefined;
  const cell = new Cell<RepliesList>(
    [],
    (a, b) => JSON.stringify(a) === JSON.stringify(b),
    (by) => {
      for (const stop of stops) stop();
      stops = by > 0 ? watch() : [];
    },
  );
  function watch(): (() => void)[] {
    const notifications = openNotifications(client, { host: getEngine(client).host });
    const refresh = (): void => cell.set(listReplies(client, notifications));
    refresh();
    return [
      followed.subscribe(() => {
        refresh();
        scheduleRetry();
      }),
      notifications.activity.subscribe(refresh),
      notifications.settings.subscribe(refresh),
      client.on('changed', refresh),
      () => notifications.close(),
      () => cancelRetry?.(),
    ];
  }
  /** A conversation list shows no error for these counts, so the user would not know to retry. */
  function scheduleRetry(): void {
    cancelRetry?.();
    const { failed } = followed.get();
    if (failed === undefined || isPermanentError(new ClientError(failed, failed))) return;
    const { host } = getEngine(client);
    cancelRetry = host.after(RETRY_MS * (1 + host.random()), () => followed.more());
  }
  return cell;
}

type ThreadCounts = Omit<UnreadReplies, 'notifies'>;

function listReplies(client: Client, { activity, settings }: Notifications): RepliesList {
  const { items } = activity.get();
  const getInfo = (id: ConversationId) => client.conversation(id).info.get();
  const byThread = new Map<string, ActivityEntry[]>();
  for (const item of items) {
    const key = getThreadKey({ ...item, root: item.threadRoot || (item.broadcastRoot ?? 0) });
    byThread.set(key, [...(byThread.get(key) ?? []), item]);
  }
  const { threads = [] } = followedThreads(client).get();
  const found = [
    ...threads.flatMap((each) => countThread(each, byThread.get(getThreadKey(each)) ?? [])),
    ...items.flatMap(({ kind, conversationId, sequence, timeMs, threadRoot = 0 }) => {
      if (kind !== 'mention' || threadRoot === 0) return [];
      // The user cannot follow a thread that starts before their history.
      const { first, readThrough } = getInfo(conversationId);
      return threadRoot < first && sequence > readThrough
        ? { conversationId, count: 1, mentions: 1, sequence, timeMs, root: undefined }
        : [];
    }),
  ];
  const sums = new Map<ConversationId, ThreadCounts>();
  for (const each of found.sort((a, b) => b.timeMs - a.timeMs)) {
    const newer = sums.get(each.conversationId);
    sums.set(each.conversationId, {
      ...(newer ?? each),
      count: each.count + (newer?.count ?? 0),
      mentions: each.mentions + (newer?.mentions ?? 0),
      root: newer?.root ?? each.root,
    });
  }
  const nowMs = getEngine(client).host.nowMs();
  const level = settings.get()?.level ?? 'all';
  return [...sums.values()].map((each) => ({
    ...each,
    notifies: resolveNotifyLevel(getInfo(each.conversationId), level, nowMs) !== 'none',
  }));
}

/** The thread's count is exact. Activity, which is limited to 200 items, shows which of them are mentions or broadcasts. */
function countThread(
  { conversationId, root, lastReply = root, summary }: FollowedThread,
  items: readonly ActivityEntry[],
): ThreadCounts | [] {
  const { unreadCount = 0, readThrough = 0, lastTimeMs: timeMs = 0 } = summary;
  if (unreadCount === 0) return [];
  const unread = items.filter((item) => item.sequence > readThrough);
  const count = unreadCount - unread.filter((item) => item.broadcastRoot === root).length;
  const mentions = unread.filter((item) => item.threadRoot === root && item.kind === 'mention');
  return count > 0
    ? { conversationId, count, mentions: mentions.length, sequence: lastReply, timeMs, root }
    : [];
}
