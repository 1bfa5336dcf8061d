/** The threads that the user follows. The list is fetched only while it has subscribers. */
import type { Client } from '../client-interface.ts';
import { getEngine } from '../client.ts';
import type { ConversationId, Sequence } from '../protocol/contract.ts';
import { getReason } from '../protocol/errors.ts';
import type { Reason } from '../../../../core/portable/reasons.ts';
import { Cell, isShallowEqual, type Store } from '../store.ts';
import type { LiveConversation } from '../views/conversation.ts';
import { withUnreadMark } from '../views/marked-unread.ts';
import {
  countUnread,
  type FollowedThread,
  OlderUnreadThreads,
  toFollowedThreads,
} from './older-unread-threads.ts';
import { getThreadKey, getThreadMarkers, type ThreadMarker } from './thread-markers.ts';
import { markThreadRead } from './threads.ts';
import { ALL_VISIBLE, getVisibility, type Visibility } from './visibility.ts';
import { callMethod } from '../protocol/server-calls.ts';
import type { ListThreadsResponse } from '../protocol/methods.ts';

export type { FollowedThread };

interface FollowedState {
  /** Most recently active first. Up to 100 older unread threads follow the loaded pages. Absent until the first response. */
  readonly threads?: readonly FollowedThread[];
  /** The number of followed threads with unread replies, including threads that are not loaded. */
  readonly unreadThreads: number;
  readonly hasMore: boolean;
  readonly failed?: Reason;
}

export interface FollowedThreads extends Store<FollowedState> {
  /** Loads 30 more threads, or retries after a failure. */
  more(): void;
}

const lists = new WeakMap<Client, FollowedList>();

/** Returns the same store on every call for a client. */
export function followedThreads(client: Client): FollowedThreads {
  return getList(client);
}

/** From now on, the list includes every unread thread. */
export function includeAllUnreadThreads(client: Client): void {
  getList(client).includeAllUnread();
}

function getList(client: Client): FollowedList {
  const list = lists.get(client) ?? new FollowedList(client);
  lists.set(client, list);
  return list;
}

export function refreshFollowedThreads(client: Client): void {
  lists.get(client)?.refresh();
}

class FollowedList implements FollowedThreads {
  readonly #client: Client;
  readonly #state = new Cell<FollowedState>({ unreadThreads: 0, hasMore: false }, Object.is, (by) =>
    this.#watch(by),
  );
  readonly #visibility = new Map<ConversationId, Visibility>();
  /** A user who rejoins one of these conversations still follows its threads. */
  readonly #left = new Set<ConversationId>();
  readonly #older: OlderUnreadThreads;
  /** The markers that this device has queued, by thread, until a load reflects them. */
  readonly #read = new Map<string, Sequence>();
  /** The older threads that an earlier load has compared with the cache. */
  readonly #checked = new WeakSet<FollowedThread>();
  /** The server's state, without this device's markers and unread marks. */
  #loaded: Required<Omit<FollowedState, 'failed'>> | undefined;
  #isPublishing = false;
  #stops: (() => void)[] = [];
  #pageCount = 1;
  #isLive = false;
  #isLoading = false;
  #isStale = false;
  /** False while nothing that could affect the list has happened since the last load began. */
  #mayHaveChanged = true;

  constructor(client: Client) {
    this.#client = client;
    this.#older = new OlderUnreadThreads(client);
  }

  get(): FollowedState {
    return this.#state.get();
  }

  subscribe(fn: () => void): () => void {
    return this.#state.subscribe(fn);
  }

  more(): void {
    if (this.get().failed === undefined) this.#pageCount += 1;
    void this.#refresh();
  }

  refresh(): void {
    void this.#refresh();
  }

  includeAllUnread(): void {
    if (this.#older.wantsAll) return;
    this.#older.wantsAll = true;
    if (this.#isLive) this.#reloadAll();
  }

  #reloadAll(): void {
    this.#older.invalidate();
    void this.#refresh();
  }

  #watch(by: 1 | -1): void {
    for (const stop of this.#stops.splice(0)) stop();
    this.#isLive = false;
    this.#mayHaveChanged = true;
    if (by < 0) return;
    const client = this.#client;
    const markers = getThreadMarkers(getEngine(client));
    // Marking hundreds of threads as read loads the list once, and not after each of them.
    let isDeferred = false;
    const listener = {
      onMarker: this.#onMarker.bind(this),
      onIdle: (): void => {
        if (isDeferred) void this.#refresh();
        isDeferred = false;
      },
    };
    markers.listeners.add(listener);
    for (const [key, { readThrough }] of markers.pending) this.#read.set(key, readThrough);
    const onConnection = (): void => {
      const wasLive = this.#isLive;
      const { phase, unavailable, passive } = client.connection.get();
      this.#isLive = phase === 'live';
      // Only a tab that syncs every conversation itself is certain to see each change.
      this.#mayHaveChanged ||=
        Boolean(unavailable ?? passive) || getEngine(client).tabs?.isFollowing === true;
      if (!wasLive && (this.#mayHaveChanged || this.#isStale || this.get().failed))
        this.#reloadAll();
    };
    this.#stops = [
      client.connection.subscribe(onConnection),
      () => markers.listeners.delete(listener),
      client.on('thread', (thread) => {
        const key = getThreadKey(thread);
        this.#older.invalidate(key);
        if (markers.isSending(key)) isDeferred = true;
        else void this.#refresh();
      }),
      client.on('removed', ({ conversationId }) => {
        this.#left.add(conversationId);
        this.#reloadAll();
      }),
      client.on('changed', ({ conversationId }) => {
        this.#mayHaveChanged = true;
        this.#refreshIfVisibilityChanged(conversationId);
        for (const thread of this.get().threads ?? [])
          if (thread.conversationId === conversationId) void this.#markReadIfLost(thread, false);
      }),
    ];
    onConnection();
  }

  /** Retention and hiding remove messages without a thread event. The badge also counts threads that are not loaded. */
  #refreshIfVisibilityChanged(id: ConversationId): void {
    if (this.#left.has(id) && this.#client.conversation(id).info.get().role !== undefined) {
      this.#left.delete(id);
      return this.#reloadAll();
    }
    const { threads = [], hasMore } = this.get();
    if (!hasMore && !threads.some(({ conversationId }) => conversationId === id)) return;
    const visibility = getVisibility(this.#client.conversation(id));
    if (isShallowEqual(visibility, this.#visibility.get(id) ?? ALL_VISIBLE)) return;
    this.#visibility.set(id, visibility);
    this.#reloadAll();
  }

  /** Changes that arrive during a request cause only one further request. */
  async #refresh(): Promise<void> {
    this.#isStale = true;
    if (this.#isLoading) return;
    this.#isLoading = true;
    while (this.#isStale && this.#isLive) {
      this.#isStale = false;
      this.#mayHaveChanged = false;
      await this.#fetch().catch((error: unknown) =>
        this.#state.set({ ...this.get(), failed: getReason(error) }),
      );
    }
    this.#isLoading = false;
  }

  async #fetch(): Promise<void> {
    const { pending } = getThreadMarkers(getEngine(this.#client));
    const settled = [...this.#read].filter(([key]) => !pending.has(key));
    const pages = new Map<string, FollowedThread>();
    let page: ListThreadsResponse = { threads: [] };
    this.#older.dropChanged();
    for (let i = 0; i === 0 || (i < this.#pageCount && page.nextPageToken); i++) {
      page = await callMethod(this.#client, 'Threads.List', {
        pageToken: page.nextPageToken ?? '',
      });
      this.#mayHaveChanged ||= page.reloadAfterReconnect === true;
      for (const thread of toFollowedThreads(page)) pages.set(getThreadKey(thread), thread);
    }
    const failure = await this.#older.load([...pages.values()], page).then(
      () => ({}),
      (error: unknown) => ({ failed: getReason(error) }),
    );
    const threads = this.#older.list([...pages.values()]);
    const fresh = threads.filter((thread) => !this.#checked.has(thread));
    await Promise.all(fresh.map((thread) => this.#updateCachedRoot(thread)));
    for (const thread of fresh) void this.#markReadIfLost(thread, true);
    if (!this.#isStale) for (const thread of fresh) this.#checked.add(thread);
    for (const [key, marker] of settled) if (this.#read.get(key) === marker) this.#read.delete(key);
    const { unreadThreads = 0, nextPageToken } = page;
    this.#loaded = { threads, unreadThreads, hasMore: Boolean(nextPageToken) };
    this.#publish(failure);
  }

  #publish(failure: Pick<FollowedState, 'failed'>): void {
    if (this.#loaded === undefined) return;
    const { threads: listed, unreadThreads, hasMore } = this.#loaded;
    const threads = listed.map((thread) => this.#withMark(this.#withMarker(thread)));
    const count = unreadThreads + countUnread(threads) - countUnread(listed);
    this.#state.set({ threads, unreadThreads: count, hasMore, ...failure });
  }

  #onMarker(marker: ThreadMarker, change: 'queued' | 'rejected'): void {
    const key = getThreadKey(marker);
    if (change === 'queued') this.#read.set(key, marker.readThrough);
    else this.#read.delete(key);
    // Marking a conversation's threads queues hundreds of markers at once.
    if (this.#isPublishing) return;
    this.#isPublishing = true;
    void Promise.resolve().then(() => {
      this.#isPublishing = false;
      const { failed } = this.get();
      this.#publish(failed === undefined ? {} : { failed });
    });
  }

  #withMarker(thread: FollowedThread): FollowedThread {
    const { unreadCount, lastSequence = Infinity } = thread.summary;
    if (!unreadCount || (this.#read.get(getThreadKey(thread)) ?? 0) < lastSequence) return thread;
    return { ...thread, summary: { ...thread.summary, readThrough: lastSequence, unreadCount: 0 } };
  }

  /**
   * After a key reset, the line that replaces unreadable messages hides the thread, so the user cannot open it there. The
   * marker first reports the replies to their senders. A fetch emits `changed`, so that event must not fetch again.
   */
  async #markReadIfLost(
    { conversationId: id, root, lastReply = root, summary }: FollowedThread,
    mayFetch: boolean,
  ): Promise<void> {
    const conversation = this.#client.conversation(id) as LiveConversation;
    if (!summary.unreadCount || !conversation.info.get().encrypted) return;
    const { history } = conversation.context;
    const isLost = async (from: Sequence): Promise<boolean> => {
      const message = mayFetch
        ? await history.readMessage(id, from)
        : (await history.readMessages(id, { from, through: from, limit: 1, isNewest: true }))[0];
      return message?.content?.sealed?.lost === 'reset';
    };
    // After a failure, the next change or load checks again.
    const lost = await Promise.all([root, lastReply].map(isLost)).catch(() => [false]);
    if (lost.every(Boolean)) markThreadRead(conversation, root, summary);
  }

  #withMark(thread: FollowedThread): FollowedThread {
    const { conversationId, root, summary } = thread;
    const { context } = this.#client.conversation(conversationId) as LiveConversation;
    const mark = context.markedUnread.find(conversationId, root);
    if (mark === undefined) return thread;
    const { unreadCount = 0, readThrough = 0 } = summary;
    const { unread } = withUnreadMark({ unread: unreadCount, readThrough, mentions: 0 }, mark);
    return { ...thread, summary: { ...summary, unreadCount: unread } };
  }

  /**
   * Sync does not report what the user read on another device while this device was offline. An update emits `changed`,
   * so a needless update would make every reconnect load the list.
   */
  async #updateCachedRoot({
    conversationId,
    root,
    summary: thread,
  }: FollowedThread): Promise<void> {
    const { context } = this.#client.conversation(conversationId) as LiveConversation;
    const range = { from: root, through: root, limit: 1, isNewest: true };
    const [cached] = await context.history.readMessages(conversationId, range);
    if (this.#isStale || !cached || JSON.stringify(cached.thread) === JSON.stringify(thread))
      return;
    context.history.push({
      is: 'frame',
      frame: { receipts: { conversationId, thread: { root, thread } } },
    });
  }
}
