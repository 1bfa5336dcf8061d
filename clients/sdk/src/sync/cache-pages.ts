/**
 * Limits the size of the message cache. Sizes are tracked per page of 64 sequence numbers. When the cache is full, the
 * oldest pages by server time are evicted, except for pages that are visible in a window or were just read. Evicted
 * pages leave gaps, which are refetched when the user scrolls to them. The outbox, drafts and markers are stored in the
 * other database and are never evicted.
 *
 * Invariant: a page's record is written in the same transaction as its messages, so the sizes are still correct after a
 * crash. The record also has the page's next expiry time, so that expired messages are found without reading the others.
 */
import type { ConversationId, Message, Sequence } from '../protocol/contract.ts';
import type { MessageSizeDelta } from '../log/message-batch.ts';
import type { Span } from '../log/ranges.ts';
import type { CacheTable, StoredPair, StorePut } from '../storage/store-port.ts';

/** The size limit for the whole cache, unless the application sets `cacheBytesMax`. */
export const CACHE_BYTES_MAX = 200_000_000;
/**
 * The fraction of the cache reserved for messages. The rest is used by the conversation list, names and the shelf
 * record, which have their own limits.
 */
const MESSAGES_SHARE = 0.8;
/** Eviction frees space until usage falls to this fraction of the limit, so that the next message does not trigger eviction again. */
const LOW_SHARE = 0.99;
/**
 * The most recently written pages, up to this fraction of the limit, are protected from eviction, because a page that
 * was just read is about to be displayed.
 */
const RECENT_SHARE = 0.05;
/** Enough for two Messages.List responses, each of which may start and end mid-page. */
const RECENT_PAGES_MIN = 4;
const PAGE_ROWS = 64;
/** The maximum number of pages evicted in one transaction. */
const EXCESS_MAX = 32;
const DUE_MAX = 16;
/** JSON cannot hold `Infinity`. */
const NEVER = Number.MAX_SAFE_INTEGER;

export interface PageSpan {
  readonly conversationId: ConversationId;
  readonly span: Span;
}

interface Page {
  readonly conversationId: ConversationId;
  readonly number: number;
  bytes: number;
  /** The time of the page's newest message. */
  timeMs: number;
  /** No message in the page expires earlier. */
  dueMs: number;
}

export class CachePages {
  readonly #bytesMax: number;
  /** Ordered from least to most recently written. */
  readonly #pages = new Map<string, Page>();
  #bytes = 0;

  constructor(cacheBytesMax: number) {
    this.#bytesMax = Math.floor(cacheBytesMax * MESSAGES_SHARE);
  }

  /** Loads the page sizes stored in the cache. */
  load(pairs: readonly StoredPair[]): void {
    this.clear();
    for (const { key, value } of pairs) {
      // Earlier releases store no expiry time, so their pages are due for one scan.
      const {
        bytes,
        timeMs,
        dueMs = 0,
      } = value as { bytes: number; timeMs: number; dueMs?: number };
      const page = { conversationId: String(key[0]), number: Number(key[1]), bytes, timeMs, dueMs };
      this.#pages.set(getPageId(page), page);
      this.#bytes += bytes;
    }
  }

  clear(): void {
    this.#pages.clear();
    this.#bytes = 0;
  }

  get isFull(): boolean {
    return this.#bytes > this.#bytesMax;
  }

  /**
   * Updates page sizes for messages that were written or erased, and returns the page records to write in the same
   * transaction.
   */
  track(messages: Iterable<MessageSizeDelta>): StorePut<CacheTable>[] {
    const touched = new Map<string, Page>();
    for (const { conversationId, sequence, timeMs, bytes, expireTimeMs = NEVER } of messages) {
      const page = this.#getPage(conversationId, sequence);
      page.bytes = Math.max(0, page.bytes + bytes);
      page.timeMs = Math.max(page.timeMs, timeMs);
      page.dueMs = Math.min(page.dueMs, expireTimeMs);
      this.#bytes = Math.max(0, this.#bytes + bytes);
      touched.set(getPageId(page), page);
    }
    for (const [id, page] of touched) {
      this.#pages.delete(id);
      if (page.bytes > 0) this.#pages.set(id, page);
    }
    return [...touched.values()].map((page) => toPut(page));
  }

  /** The earliest time at which a page is due. */
  get nextDueMs(): number {
    let dueMs = NEVER;
    for (const page of this.#pages.values()) dueMs = Math.min(dueMs, page.dueMs);
    return dueMs < NEVER ? dueMs : Infinity;
  }

  /** Returns the newest pages that may have expired messages, as many as fit in one transaction. */
  findDue(nowMs: number): (PageSpan & { readonly isFromEarlierRelease: boolean })[] {
    const due = [...this.#pages.values()].filter(({ dueMs }) => dueMs <= nowMs);
    return due
      .sort((a, b) => b.timeMs - a.timeMs)
      .slice(0, DUE_MAX)
      .map((page) => ({ ...toPageSpan(page), isFromEarlierRelease: page.dueMs === 0 }));
  }

  /** Records the next expiry time of a page that was scanned. Returns the page's record. */
  setDue({ conversationId, span }: PageSpan, dueMs: number): StorePut<CacheTable> {
    const page = this.#getPage(conversationId, span.from);
    page.dueMs = Math.min(dueMs, NEVER);
    return toPut(page);
  }

  /**
   * Returns the pages to evict now, oldest first, or an empty list if the cache is not full. The pages still count
   * toward the size until `untrack` is called.
   */
  findExcess(isShown: (page: PageSpan) => boolean): PageSpan[] {
    if (!this.isFull) return [];
    const recent = this.#getRecentPages();
    const candidates = [...this.#pages.values()].filter((page) => !recent.has(page));
    candidates.sort((a, b) => a.timeMs - b.timeMs);
    const excess: PageSpan[] = [];
    let bytes = this.#bytes;
    for (const page of candidates) {
      if (bytes <= this.#bytesMax * LOW_SHARE || excess.length >= EXCESS_MAX) break;
      const span = toPageSpan(page);
      if (isShown(span)) continue;
      excess.push(span);
      bytes -= page.bytes;
    }
    return excess;
  }

  /** Stops tracking a page. Returns the record that must be written when its messages are removed. */
  untrack({ conversationId, span }: PageSpan): StorePut<CacheTable> {
    const page = this.#getPage(conversationId, span.from);
    this.#pages.delete(getPageId(page));
    this.#bytes -= page.bytes;
    return toPut({ ...page, bytes: 0 });
  }

  #getPage(conversationId: ConversationId, sequence: Sequence): Page {
    const page = {
      conversationId,
      number: Math.floor(sequence / PAGE_ROWS),
      bytes: 0,
      timeMs: 0,
      dueMs: NEVER,
    };
    const held = this.#pages.get(getPageId(page));
    if (held !== undefined) return held;
    this.#pages.set(getPageId(page), page);
    return page;
  }

  #getRecentPages(): ReadonlySet<Page> {
    const recent = new Set<Page>();
    let bytes = 0;
    for (const page of [...this.#pages.values()].reverse()) {
      bytes += page.bytes;
      if (recent.size >= RECENT_PAGES_MIN && bytes > this.#bytesMax * RECENT_SHARE) break;
      recent.add(page);
    }
    return recent;
  }
}

/** Returns the stored size of a message. */
export function getMessageSize(message: Message): number {
  return JSON.stringify(message).length;
}

function getPageId(page: {
  readonly conversationId: ConversationId;
  readonly number: number;
}): string {
  return `${page.conversationId} ${page.number}`;
}

function toPageSpan({ conversationId, number }: Page): PageSpan {
  const from = number * PAGE_ROWS;
  return { conversationId, span: { from, through: from + PAGE_ROWS - 1 } };
}

/** Empty pages are not stored. */
function toPut({ conversationId, number, bytes, timeMs, dueMs }: Page): StorePut<CacheTable> {
  const key = [conversationId, number];
  return bytes > 0
    ? { table: 'pages', key, value: { bytes, timeMs, dueMs } }
    : { table: 'pages', key };
}
