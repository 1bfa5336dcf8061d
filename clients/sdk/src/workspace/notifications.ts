/** Applies the user's notification settings on this device: alerts, the badge count and the Activity list. */
import type { Client, Events } from '../client-interface.ts';
import { getEngine } from '../client.ts';
import type { Info } from '../conversation-interface.ts';
import { type HostPort, platformHost } from '../host.ts';
import { isHidden } from '../log/hidden-messages.ts';
import { NOTHING_UNREAD, unreadCount } from '../log/unread.ts';
import type { MessageRow } from '../message-interface.ts';
import type { ConversationId, Sequence, UserId } from '../protocol/contract.ts';
import {
  findMention,
  isDirectMessage,
  isReadOnScreen,
  type NotifyLevel,
  resolveNotifyLevel,
  shouldNotify,
} from '../../../../core/portable/messages/notification-rules.ts';
import {
  ACTIVITY_ITEMS_MAX,
  selectActivity,
} from '../../../../core/portable/messages/activity-selection.ts';
import { isQuietTime } from '../../../../core/portable/messages/quiet-time.ts';
import { callSafely, Cell, type Store } from '../store.ts';
import { type ActivityItem, ActivityLoader, getActivityKey } from './activity-loader.ts';
import {
  DEFAULT_SETTINGS,
  type NotificationSettings,
  type NotificationSettingsStore,
  SyncedSettings,
} from './notification-settings.ts';
import { type UnreadConversation, unreadConversations } from './unread-conversations.ts';
import { getVisibility } from './visibility.ts';

export interface ActivityEntry extends ActivityItem {
  readonly key: string;
  readonly isUnread: boolean;
}

export interface Activity {
  /** After a failure, loading is retried automatically. */
  readonly state: 'loading' | 'ready' | 'failed';
  /** At most 200, newest first. A full list keeps unread mentions and threads before other items. */
  readonly items: readonly ActivityEntry[];
}

/** A message that the user wants to be notified of. */
export interface MessageAlert {
  readonly conversationId: ConversationId;
  readonly sequence: Sequence;
  readonly userId: UserId;
  /** Set if the message appears only in a thread. */
  readonly threadRoot?: Sequence;
  /** Absent in a large group that is not open, where the client does not receive message bodies. */
  readonly row?: MessageRow;
  /** True during quiet hours. */
  readonly isQuiet: boolean;
}

/** Unread messages that the server's counts omit. */
export interface LocalCount {
  readonly conversationId: ConversationId;
  /** `timeline` is a keyword, `@here`, a broadcast reply or encrypted mentions that the server cannot see, and ends when `sequence` is read. */
  readonly kind: 'timeline' | 'thread' | 'marked';
  readonly sequence: Sequence;
  readonly count: number;
}

export interface Notifications {
  readonly settings: NotificationSettingsStore;
  readonly activity: Store<Activity>;
  /** The number of unread messages that match the settings, for a page title or an app icon. */
  readonly count: Store<number>;
  /** Like `count`, but in groups and channels only the messages that address the user count, even at the level `all`. */
  readonly addressedCount: Store<number>;
  /** Returns the parts of a count that the badge in a push omits. */
  listLocalCounts(of: 'count' | 'addressedCount'): readonly LocalCount[];
  /** Marks the current items as read on all of the user's devices. */
  markActivityRead(): Promise<void>;
  close(): void;
}

export interface NotificationsOptions {
  readonly onAlert?: (alert: MessageAlert) => void;
  readonly host?: HostPort;
}

const LIVE_KEYS_MAX = 1_000;

export function openNotifications(
  client: Client,
  options: NotificationsOptions = {},
): Notifications {
  const notifications = new LiveNotifications(client, options);
  notifications.start();
  return notifications;
}

class LiveNotifications implements Notifications {
  readonly settings: SyncedSettings;
  readonly activity = new Cell<Activity>(
    { state: 'loading', items: [] },
    (a, b) => JSON.stringify(a) === JSON.stringify(b),
  );
  readonly count = new Cell(0);
  readonly addressedCount = new Cell(0);
  readonly #client: Client;
  readonly #host: HostPort;
  readonly #options: NotificationsOptions;
  readonly #loader: ActivityLoader;
  /** The items that arrived while this client was connected. Only these count for `@here`. */
  readonly #liveKeys = new Set<string>();
  /** The server can list a message as Activity after the message has alerted as an ordinary one. */
  readonly #alertedKeys = new Set<string>();
  #stops: (() => void)[] = [];
  #loadedFor: string | undefined;
  #wasFull = false;

  constructor(client: Client, options: NotificationsOptions) {
    this.#client = client;
    this.#options = options;
    this.#host = options.host ?? platformHost();
    this.settings = new SyncedSettings(client, this.#host);
    this.#loader = new ActivityLoader({
      client,
      host: this.#host,
      getKeywords: () => this.#getSettings().keywords,
      listRecent: () => {
        const list = client.conversations({ filter: 'all' });
        list.close();
        return list.get().rows.map(({ id }) => id);
      },
      onChange: () => this.#publish(),
      onLiveItem: (item) => !this.#isMessageRead(item) && this.#alert(item, true),
    });
  }

  start(): void {
    const client = this.#client;
    const stores = [
      unreadConversations(client),
      this.settings,
      client.unread,
      client.people.contacts,
      client.features,
    ];
    this.#stops = [
      ...stores.map((store) => store.subscribe(() => this.#publish())),
      this.settings.start(() => {
        if (this.#loader.state === 'loading') this.#loader.state = 'failed';
        this.#publish();
      }),
      client.on('message', (event) => void this.#onMessage(event)),
      client.on('changed', ({ conversationId }) =>
        this.#loader.onConversationChange(conversationId),
      ),
      client.on('erased', (erased) => this.#loader.onErased(erased)),
      client.on('thread', ({ conversationId }) => this.#loader.onThreadChange(conversationId)),
      client.on('removed', ({ conversationId }) => {
        this.#loader.onRemoved(conversationId);
        this.#publish();
      }),
    ];
    this.#publish();
  }

  close(): void {
    for (const stop of this.#stops.splice(0)) stop();
    this.#loader.stop();
  }

  listLocalCounts(of: 'count' | 'addressedCount'): readonly LocalCount[] {
    const groupLevel = of === 'count' ? 'all' : 'mentions';
    const counts = this.#listAdded(this.activity.get().items, groupLevel).map(
      ({ conversationId, sequence, threadRoot }): LocalCount => ({
        conversationId,
        kind: threadRoot ? 'thread' : 'timeline',
        sequence,
        count: 1,
      }),
    );
    for (const each of unreadConversations(this.#client).get()) {
      const level = this.#getCountLevel(each, groupLevel);
      if (level === 'none' || (!each.markedUnread && each.mentions === 0)) continue;
      const conversationId = each.id;
      const { encrypted, head, unreadFrom = head } = this.#getInfo(conversationId);
      const log = getEngine(this.#client).getLog(conversationId);
      const { messages, mentions } = unreadCount(log?.unread ?? NOTHING_UNREAD);
      const marked = level === 'all' ? each.unread - messages : each.mentions - mentions;
      if (each.markedUnread)
        counts.push({ conversationId, kind: 'marked', sequence: unreadFrom, count: marked });
      if (!encrypted || level !== 'mentions' || log === undefined) continue;
      const listed = (log.resource.listedMentions ?? []).filter(
        (sequence) => sequence > log.unread.readThrough && !isHidden(log.resource, sequence),
      );
      const count = mentions - listed.length;
      counts.push({ conversationId, kind: 'timeline', sequence: head, count });
    }
    return counts.filter(({ count }) => count > 0);
  }

  async markActivityRead(): Promise<void> {
    const newest = this.activity.get().items.find(({ isUnread }) => isUnread);
    if (newest !== undefined) await this.settings.update({ activityReadTimeMs: newest.timeMs });
  }

  async #onMessage({ conversationId, row, isFollowing }: Events['message']): Promise<void> {
    const { sequence = 0, sender: userId, content } = row;
    const threadRoot = content?.threadBroadcast === true ? 0 : (row.threadRoot ?? 0);
    const { keywords } = this.#getSettings();
    const mention = findMention(
      content?.text ?? {},
      this.#client.me.get().userId,
      keywords,
      threadRoot > 0,
    );
    const isAddressed = mention !== undefined || (await isFollowing?.()) === true;
    this.#alert(
      { conversationId, sequence, userId, row, ...(threadRoot > 0 && { threadRoot }) },
      isAddressed,
    );
  }

  #alert(alert: Omit<MessageAlert, 'isQuiet'>, isAddressed: boolean): void {
    const key = getActivityKey(alert);
    if (this.#stops.length === 0 || this.#liveKeys.has(key)) return;
    if (isAddressed) rememberKey(this.#liveKeys, key);
    if (this.#alertedKeys.has(key)) return;
    const level = this.#getLevel(alert.conversationId);
    const settings = this.#getSettings();
    const nowMs = this.#host.nowMs();
    if (!shouldNotify(level, { isAddressed, isThreadOnly: Boolean(alert.threadRoot) })) return;
    rememberKey(this.#alertedKeys, key);
    if (nowMs < settings.snoozeUntilMs || this.#isBlocked(alert.userId)) return;
    callSafely(() => this.#options.onAlert?.({ ...alert, isQuiet: isQuietTime(settings, nowMs) }));
  }

  #publish(): void {
    this.#reloadIfOutdated();
    const { activityReadTimeMs } = this.#getSettings();
    const visible = this.#loader
      .getItems()
      .filter(({ conversationId, sequence, userId }) => {
        const { role, onServer, first } = this.#getInfo(conversationId);
        return onServer && role !== undefined && sequence >= first && !this.#isBlocked(userId);
      })
      .map((item) => ({ ...item, item, messageRead: this.#isMessageRead(item) }));
    const selected = selectActivity(visible, activityReadTimeMs);
    const items = selected.map(({ item, messageRead }) => {
      const key = getActivityKey(item);
      const isAddressed = item.kind !== 'here' || this.#liveKeys.has(key);
      const isUnread = isAddressed && item.timeMs > activityReadTimeMs && !messageRead;
      return { ...item, key, isUnread };
    });
    this.#refillIfRead(selected.filter(({ messageRead }) => !messageRead).length);
    this.activity.set({ state: this.#loader.state, items });
    this.count.set(this.#countUnread(items, 'all'));
    this.addressedCount.set(this.#countUnread(items, 'mentions'));
  }

  /** A list that is full of unread messages may omit older ones, which take the place of those that are read. */
  #refillIfRead(unread: number): void {
    if (unread >= ACTIVITY_ITEMS_MAX * 0.75) this.#wasFull = true;
    if (!this.#wasFull || unread >= ACTIVITY_ITEMS_MAX / 2) return;
    this.#wasFull = false;
    this.#loader.reload();
  }

  #countUnread(items: readonly ActivityEntry[], groupLevel: NotifyLevel): number {
    let count = this.#listAdded(items, groupLevel).length;
    for (const each of unreadConversations(this.#client).get())
      count += { all: each.unread, mentions: each.mentions, none: 0 }[
        this.#getCountLevel(each, groupLevel)
      ];
    return count;
  }

  #listAdded(items: readonly ActivityEntry[], groupLevel: NotifyLevel): ActivityEntry[] {
    return items.filter(
      (item) =>
        item.isUnread &&
        this.#addsToCount(
          item,
          this.#getCountLevel(this.#getInfo(item.conversationId), groupLevel),
        ),
    );
  }

  /** `groupLevel` replaces the level `all` in groups and channels. */
  #getCountLevel(conversation: Info | UnreadConversation, groupLevel: NotifyLevel): NotifyLevel {
    const level = resolveNotifyLevel(conversation, this.#getSettings().level, this.#host.nowMs());
    return level === 'all' && !isDirectMessage(conversation) ? groupLevel : level;
  }

  #reloadIfOutdated(): void {
    const keywords = this.settings.get()?.keywords;
    if (keywords === undefined || this.#client.features.get()?.has('activity') !== true) return;
    const blocked = [...this.#client.people.contacts.get().keys()].filter((id) =>
      this.#isBlocked(id),
    );
    const inputs = JSON.stringify([keywords, blocked]);
    if (inputs === this.#loadedFor) return;
    this.#loadedFor = inputs;
    // The server must have the new keywords before it lists their matches.
    void this.settings.whenSaved().then(() => this.#loader.reload());
  }

  /** Whether the item notifies the user but is missing from its conversation's own counts. */
  #addsToCount({ kind, threadRoot = 0 }: ActivityItem, level: NotifyLevel): boolean {
    if (kind === 'reaction' || level === 'none') return false;
    return threadRoot > 0 || (level === 'mentions' && kind !== 'mention');
  }

  #isMessageRead({
    conversationId,
    kind,
    sequence,
    threadRoot = 0,
    messageRead = false,
  }: ActivityItem): boolean {
    if (messageRead || kind === 'reaction') return messageRead;
    const timeline = this.#getInfo(conversationId).readThrough;
    const { first, hidden = [] } = getVisibility(this.#client.conversation(conversationId));
    const canOpenThread = threadRoot >= Math.max(1, first) && !hidden.includes(threadRoot);
    return isReadOnScreen(sequence, canOpenThread, { timeline });
  }

  #isBlocked(userId: UserId): boolean {
    return this.#client.people.contacts.get().get(userId) === 'blocked';
  }

  #getLevel(id: ConversationId): NotifyLevel {
    return resolveNotifyLevel(this.#getInfo(id), this.#getSettings().level, this.#host.nowMs());
  }

  #getInfo(id: ConversationId): Info {
    return this.#client.conversation(id).info.get();
  }

  #getSettings(): NotificationSettings {
    return this.settings.get() ?? DEFAULT_SETTINGS;
  }
}

function rememberKey(keys: Set<string>, key: string): void {
  const [oldest = ''] = keys.add(key);
  if (keys.size > LIVE_KEYS_MAX) keys.delete(oldest);
}
