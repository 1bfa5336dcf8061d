/**
 * Tracks the ID and result of every send that a shard accepted in the last ten minutes, except for sends that use an
 * outbox. This is needed because a sender's key ring holds only 64 IDs, and a client may retry any number of requests
 * at once (docs/decisions/0050-recent-ids-per-shard.md).
 *
 * Entries are appended to pages and expire a page at a time, so a flush only writes the pages that have new entries.
 * Age is measured in ticks. Applying a log entry advances the tick by at most one, so an outage or a clock jump
 * shortens the window by at most one tick.
 *
 * On-disk page format, version 1, covered by golden tests:
 *
 *   Offset  Type           Field
 *   0       u8             version, followed by three zero bytes
 *   4       u48            tick
 *   10      u48            timestamp at which the tick began
 *   16      32 bytes each  entries: 12-byte keyed digest, 8-byte payload hash, u48 sequence number, u48 timestamp
 */
import { EMPTY, u32At } from '../../core/bytes.ts';
import { COMMAND_OFFSET } from '../../core/commands/command.ts';
import { ID_BYTES } from '../../core/ids.ts';
import { invariant } from '../../core/invariant.ts';
import { hashPayload } from '../../core/commands/payload-hash.ts';
import type { StateUnit } from './contract.ts';
import { toChunk, readU48, writeU48, type Chunk } from './packed.ts';
import { KEY_TTL_MS, type DedupResult, type KeyQuery } from './send-window.ts';

/** These three constants affect the result of `apply`, so changing them requires a new feature level. */
export const RECENT_IDS_MAX: number = 2 ** 20;
export const TICK_MS = 30_000;
/** Ten minutes, plus two extra ticks in case an outage or a clock jump cuts ticks short. */
export const RETAINED_TICKS = 22;

const PAGE_VERSION = 1;
const PAGE_AT = { tick: 4, tickStartMs: 10, entries: 16 } as const;
const PAGE_ENTRIES = 256;
const ENTRY_AT = { hash: 12, sequence: 20, timeMs: 26 } as const;
const ENTRY_BYTES = 32;
const DIGEST_BYTES = 12;
const HASH_BYTES = 8;
/** The hash index doubles whenever it has two entries per bucket. */
const BUCKETS_MIN: number = 2 ** 12;
const BUCKETS_MAX: number = 2 ** 16;

/** An ID to look up or record. */
export interface RecentId extends KeyQuery {
  /** A digest of the conversation, sender and ID. It is keyed, so a client cannot craft IDs that all land in one bucket. */
  readonly digest: Uint8Array;
}

export type RecentIdsPage = Pick<StateUnit, 'page' | 'value'>;

interface Page extends Chunk {
  readonly number: number;
  readonly tick: number;
  readonly tickStartMs: number;
  /** For each entry, the position of the next older entry in its bucket. */
  readonly older: Float64Array;
  count: number;
}

export function toRecentId(hashKey: Uint8Array, question: KeyQuery): RecentId {
  const { command, idAt, hashAt } = question;
  const id = command.subarray(idAt, idAt + ID_BYTES);
  const conversationAndSender = command.subarray(
    COMMAND_OFFSET.key,
    COMMAND_OFFSET.caller + ID_BYTES,
  );
  return { command, idAt, hashAt, digest: hashPayload(hashKey, id, conversationAndSender) };
}

export class RecentIds {
  readonly #countMax: number;
  /** The pages, oldest first and numbered consecutively. The last page belongs to the current tick and may be empty. */
  #pages: Page[] = [];
  /**
   * For each bucket, the position of its newest entry: page number × PAGE_ENTRIES + index, or -1. A chain ends at the
   * first position that falls in a dropped page, so expired entries do not need to be unlinked. Allocated only while
   * the table has entries.
   */
  #newest: Float64Array | undefined;
  /** The numbers of the pages that were changed or dropped since the last flush. */
  readonly #changed = new Set<number>();
  #count = 0;
  #stampMs = 0;

  constructor(countMax: number = RECENT_IDS_MAX) {
    this.#countMax = countMax;
  }

  get isFull(): boolean {
    return this.#count >= this.#countMax;
  }

  /** The last eighth of the capacity is reserved for low-volume senders. */
  get isNearlyFull(): boolean {
    return this.#count >= (this.#countMax * 7) / 8;
  }

  /** The time until the next tick. No IDs can expire before then. */
  get nextTickInMs(): number {
    return (this.#pages.at(-1)?.tickStartMs ?? this.#stampMs) + TICK_MS - this.#stampMs;
  }

  /** Called with each log entry's timestamp before the entry is applied. */
  advance(stampMs: number): void {
    this.#stampMs = stampMs;
    if (this.#count === 0) return;
    const { tick, tickStartMs } = this.#pages[this.#pages.length - 1] as Page;
    if (stampMs - tickStartMs >= TICK_MS) {
      this.#addPage(tick + 1, stampMs);
      this.#dropBefore(tick + 1 - RETAINED_TICKS);
    } else if (tickStartMs - stampMs >= TICK_MS) {
      // The clock moved backward. Restart the tick, because otherwise a full table would stay full until the clock
      // caught up.
      this.#addPage(tick, stampMs);
    }
  }

  /** Returns the earlier result for this ID, or undefined if the ID is new. */
  find({ digest, command, hashAt }: RecentId): DedupResult | undefined {
    const newest = this.#newest;
    let position = newest?.[getBucket(newest, digest, 0)] ?? -1;
    for (;;) {
      const page = this.#getPage(Math.floor(position / PAGE_ENTRIES));
      if (page === undefined) return undefined;
      const index = position % PAGE_ENTRIES;
      const at = getEntryOffset(index);
      position = page.older[index] ?? -1;
      if (!hasBytesAt(page.bytes, at, digest, DIGEST_BYTES)) continue;
      // Ticks rarely advance on an idle shard, but its IDs must still become reusable after a day.
      if (this.#stampMs - page.tickStartMs > KEY_TTL_MS) return undefined;
      if (!hasBytesAt(page.bytes, at + ENTRY_AT.hash, command.subarray(hashAt), HASH_BYTES))
        return { is: 'conflict' };
      const sequence = readU48(page.view, at + ENTRY_AT.sequence);
      return { is: 'hit', sequence, timeMs: readU48(page.view, at + ENTRY_AT.timeMs) };
    }
  }

  add(id: RecentId, accepted: { readonly sequence: number; readonly timeMs: number }): void {
    invariant(!this.isFull, 'recent-ids.within-bound');
    let page = this.#pages.at(-1) ?? this.#addPage(0, this.#stampMs);
    if (page.count === PAGE_ENTRIES) page = this.#addPage(page.tick, page.tickStartMs);
    const at = getEntryOffset(page.count);
    page.bytes.set(id.digest.subarray(0, DIGEST_BYTES), at);
    page.bytes.set(id.command.subarray(id.hashAt, id.hashAt + HASH_BYTES), at + ENTRY_AT.hash);
    writeU48(page.view, at + ENTRY_AT.sequence, accepted.sequence);
    writeU48(page.view, at + ENTRY_AT.timeMs, accepted.timeMs);
    this.#linkNext(page);
    this.#changed.add(page.number);
  }

  /** Restores all stored pages in page number order. Must be called before anything is applied. */
  load(stored: readonly RecentIdsPage[]): void {
    invariant(this.#pages.length === 0, 'recent-ids.loaded-once');
    for (const { page: number, value } of stored) {
      const count = (value.length - PAGE_AT.entries) / ENTRY_BYTES;
      const isKnown = value[0] === PAGE_VERSION && Number.isInteger(count) && count <= PAGE_ENTRIES;
      invariant(isKnown, 'recent-ids.page-known', { number, length: value.length });
      const last = this.#pages.at(-1);
      invariant(last === undefined || number === last.number + 1, 'recent-ids.dense', { number });
      const { view } = toChunk(value);
      const page = createPage(
        number,
        readU48(view, PAGE_AT.tick),
        readU48(view, PAGE_AT.tickStartMs),
      );
      page.bytes.set(value);
      this.#pages.push(page);
      while (page.count < count) this.#linkNext(page);
    }
  }

  /** Returns copies of the pages that changed since the last call. An empty value means that the page should be deleted. */
  takeChanged(): RecentIdsPage[] {
    const changed = [...this.#changed].map((number) => {
      const page = this.#getPage(number);
      return { page: number, value: page?.bytes.slice(0, getEntryOffset(page.count)) ?? EMPTY };
    });
    this.#changed.clear();
    return changed;
  }

  #getPage(number: number): Page | undefined {
    const index = number - (this.#pages[0]?.number ?? 0);
    return index < 0 ? undefined : this.#pages[index];
  }

  #addPage(tick: number, tickStartMs: number): Page {
    const page = createPage((this.#pages.at(-1)?.number ?? -1) + 1, tick, tickStartMs);
    this.#pages.push(page);
    this.#changed.add(page.number);
    return page;
  }

  /** Adds the page's next entry to the count and the hash index. The entry's bytes must already be written. */
  #linkNext(page: Page): void {
    this.#newest ??= new Float64Array(BUCKETS_MIN).fill(-1);
    if (this.#count >= 2 * this.#newest.length && this.#newest.length < BUCKETS_MAX) {
      this.#newest = new Float64Array(2 * this.#newest.length).fill(-1);
      for (const each of this.#pages)
        for (let index = 0; index < each.count; index++) linkEntry(this.#newest, each, index);
    }
    linkEntry(this.#newest, page, page.count);
    page.count += 1;
    this.#count += 1;
  }

  #dropBefore(tick: number): void {
    const firstKept = this.#pages.findIndex((page) => page.tick >= tick);
    for (const { number, count } of this.#pages.splice(0, firstKept)) {
      this.#count -= count;
      this.#changed.add(number);
    }
    if (this.#count > 0) return;
    // An empty table does not store any pages or advance its tick.
    for (const { number } of this.#pages) this.#changed.add(number);
    this.#pages = [];
    this.#newest = undefined;
  }
}

function createPage(number: number, tick: number, tickStartMs: number): Page {
  const { bytes, view } = toChunk(new Uint8Array(getEntryOffset(PAGE_ENTRIES)));
  bytes[0] = PAGE_VERSION;
  writeU48(view, PAGE_AT.tick, tick);
  writeU48(view, PAGE_AT.tickStartMs, tickStartMs);
  const older = new Float64Array(PAGE_ENTRIES);
  return { bytes, view, number, tick, tickStartMs, older, count: 0 };
}

function getEntryOffset(index: number): number {
  return PAGE_AT.entries + index * ENTRY_BYTES;
}

function linkEntry(newest: Float64Array, page: Page, index: number): void {
  const bucket = getBucket(newest, page.bytes, getEntryOffset(index));
  page.older[index] = newest[bucket] ?? -1;
  newest[bucket] = page.number * PAGE_ENTRIES + index;
}

function getBucket(newest: Float64Array, digest: Uint8Array, at: number): number {
  return u32At(digest, at) & (newest.length - 1);
}

function hasBytesAt(bytes: Uint8Array, at: number, expected: Uint8Array, length: number): boolean {
  for (let i = 0; i < length; i++) if (bytes[at + i] !== expected[i]) return false;
  return true;
}
