/** Loads the unread threads beyond the loaded pages of the thread list, and reuses them while they have not changed. */
import type { Client } from '../client-interface.ts';
import { getEngine } from '../client.ts';
import type { ConversationId, Sequence } from '../protocol/contract.ts';
import { getReason, isPermanentError } from '../protocol/errors.ts';
import type { ListThreadsResponse } from '../protocol/methods.ts';
import { callMethod } from '../protocol/server-calls.ts';
import type { ThreadSummary } from '../protocol/thread-contract.ts';
import { getThreadKey } from './thread-markers.ts';

/** Pass `root` or `lastReply` to `conversation.quote` to get its text, also in an encrypted conversation. */
export interface FollowedThread {
  readonly conversationId: ConversationId;
  readonly root: Sequence;
  readonly lastReply: Sequence | undefined;
  readonly summary: ThreadSummary;
}

const PAGE_SIZE = 100;
/** A load ends after this many pages. Older threads are loaded when these have been read. */
const PAGES_MAX = 50;

export class OlderUnreadThreads {
  /** False loads one page of unread threads. */
  wantsAll = false;
  readonly #client: Client;
  /** The threads of the last load, including those in the loaded pages. */
  #known = new Map<string, FollowedThread>();
  /** The threads that changed since the last load began, or `all`. */
  #changed: Set<string> | 'all' = 'all';
  /** The number of unread threads that the last complete load did not return. */
  #missing = 0;
  /** Set if a load failed, so that a rate limit cannot keep a long list from ever completing. */
  #resumeToken: string | undefined;
  /** The threads that are marked as unread, but that the user does not follow or cannot open. */
  readonly #unlisted = new Set<string>();

  constructor(client: Client) {
    this.#client = client;
  }

  /** Without a key, every thread may have changed. */
  invalidate(key?: string): void {
    if (key === undefined) this.#changed = 'all';
    else if (this.#changed !== 'all') this.#changed.add(key);
  }

  /** Call this before the pages are requested. */
  dropChanged(): void {
    const changed = this.#changed;
    this.#changed = new Set();
    if (changed !== 'all') {
      for (const key of changed) if (!this.#known.delete(key)) this.#unlisted.delete(key);
      return;
    }
    this.#known.clear();
    this.#unlisted.clear();
    this.#missing = 0;
    this.#resumeToken = undefined;
  }

  /** Returns `listed`, followed by the older threads that are unread or marked as unread. */
  list(listed: readonly FollowedThread[]): FollowedThread[] {
    const { markedUnread } = getEngine(this.#client);
    const keys = new Set(listed.map(getThreadKey));
    const older = [...this.#known.values()].filter(
      (thread) =>
        !keys.has(getThreadKey(thread)) &&
        (thread.summary.unreadCount || markedUnread.find(thread.conversationId, thread.root)),
    );
    const getTime = ({ summary }: FollowedThread): number => summary.lastTimeMs ?? 0;
    return [...listed, ...older.sort((a, b) => getTime(b) - getTime(a))];
  }

  /** `page` is the last of the pages that contain `listed`. After a failure, `list` returns what has been loaded. */
  async load(listed: readonly FollowedThread[], page: ListThreadsResponse): Promise<void> {
    const { unreadThreads = 0, nextPageToken = '' } = page;
    const countMissing = (): number => unreadThreads - countUnread(this.list(listed));
    this.#remember(this.list(listed), true);
    const isDrained = countMissing() > 0 && countUnread(listed) === unreadThreads - countMissing();
    if (this.#resumeToken !== undefined || countMissing() !== this.#missing || isDrained) {
      if (this.#resumeToken === undefined) this.#remember(listed, true);
      this.#resumeToken ??= nextPageToken;
      const pagesMax = this.wantsAll ? PAGES_MAX : 1;
      for (let i = 0; i < pagesMax && this.#resumeToken && countMissing() > 0; i++) {
        const next = await this.#fetchPage(this.#resumeToken);
        this.#remember(toFollowedThreads(next));
        this.#resumeToken = next.nextPageToken ?? '';
      }
      this.#resumeToken = undefined;
      this.#missing = countMissing();
    }
    await this.#loadMarked();
  }

  #remember(threads: readonly FollowedThread[], replaces = false): void {
    if (replaces) this.#known.clear();
    for (const thread of threads) this.#known.set(getThreadKey(thread), thread);
  }

  #fetchPage(pageToken: string): Promise<ListThreadsResponse> {
    const request = { pageToken, pageSize: PAGE_SIZE };
    return callMethod(this.#client, 'Threads.List', { ...request, unreadOnly: true }).catch(
      (error: unknown) => {
        // During a rolling upgrade, a node of 0.7.0 can list only all threads.
        if (getReason(error) !== 'UNKNOWN_FIELD') throw error;
        return callMethod(this.#client, 'Threads.List', request);
      },
    );
  }

  /** The server does not know which threads are marked as unread. */
  async #loadMarked(): Promise<void> {
    const marks = getEngine(this.#client).markedUnread.marks.get();
    for (const { conversationId, threadRoot: root = 0 } of marks) {
      const key = getThreadKey({ conversationId, root });
      if (root === 0 || this.#known.has(key) || this.#unlisted.has(key)) continue;
      const request = { conversationId, root, before: root };
      const page = await callMethod(this.#client, 'Threads.Get', request).catch(
        (error: unknown) => {
          if (!isPermanentError(error)) throw error;
        },
      );
      const summary = page?.root?.thread;
      if (summary?.following && summary.replyCount)
        this.#known.set(key, { conversationId, root, lastReply: summary.lastSequence, summary });
      else this.#unlisted.add(key);
    }
  }
}

export function toFollowedThreads({ threads }: ListThreadsResponse): FollowedThread[] {
  return threads.map(({ conversationId, root: { sequence, thread = {} }, lastReply }) => ({
    conversationId,
    root: sequence,
    lastReply: lastReply?.sequence,
    summary: thread,
  }));
}

export function countUnread(threads: readonly FollowedThread[]): number {
  return threads.filter(({ summary }) => summary.unreadCount).length;
}
