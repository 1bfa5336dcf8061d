/**
 * Reads a conversation's rows: the latest from the hot tail, older ones from cached blocks, and the rest from the state
 * store. Sequence numbers are contiguous, so a missing row means that the store is corrupt.
 */
import { EMPTY, readU53, toDataView } from '../../../core/bytes.ts';
import { ParleyError } from '../../../core/errors.ts';
import { invariant } from '../../../core/invariant.ts';
import { BLOCK_ROWS_MAX, decodeBlock, type BlockView } from '../../../storage-engine/block.ts';
import type { StateEntry, StateStore } from '../../../storage-engine/contract.ts';
import { blockKey, blockRange, changeRange, readChangeKey } from '../../../storage-engine/keys.ts';
import type { BucketView, ConversationView } from '../../conversation/contract.ts';
import type { MergeRequest } from '../flush/block-merge.ts';
import type { ReadMeter } from '../read-meter.ts';
import { OVERLAYS_CACHED_MAX, type BlockCache } from './block-cache.ts';
import type { HotTail } from './hot-tail.ts';
import {
  decodeStoredOverlay,
  readOverlayEntry,
  storedOverlayKey,
  storedOverlayRange,
  type Overlays,
  type StoredOverlay,
} from './overlays.ts';
import { SharedLookups } from './shared-lookups.ts';
import { THREAD_INDEX_SEQUENCE, type FollowedThread } from '../../conversation/thread-index.ts';
import { readEvictedThreads, type EvictedThreads, type ThreadFollower } from './evicted-threads.ts';
import type { ArchiveReader } from '../archive/archive-reader.ts';
import { isStub } from '../archive/segment.ts';

/** The maximum number of blocks fetched by one range read. */
const BLOCKS_PER_FETCH_MAX = 64;
/** If a single page spans more than this many blocks of one bucket, we request that the blocks be merged. */
const BLOCKS_PER_PAGE_MERGED = 8;
/** Looking up every possible key of this many rows is cheaper than one seek. */
const LOOKUP_ROWS_MAX = 16;

/**
 * The fields of a conversation view that a read needs. They are copied because a view is only valid for one event loop
 * iteration.
 */
export interface Extent {
  readonly conversation: Uint8Array;
  readonly head: number;
  readonly buckets: readonly BucketView[];
  readonly overlayCount: number;
  /** The meter of the query that reads. */
  readonly meter?: ReadMeter | undefined;
}

export function toExtent(view: ConversationView, meter?: ReadMeter): Extent {
  const { head, buckets, overlayCount } = view;
  return { conversation: view.conversation.slice(), head, buckets, overlayCount, meter };
}

interface BlockReadsOptions {
  readonly state: StateStore;
  readonly hotTail: HotTail;
  readonly cache: BlockCache;
  readonly archive: ArchiveReader;
  /** Requests a merge of small blocks after a page had to read many of them. */
  readonly requestMerge: (request: MergeRequest) => void;
}

export class BlockReads {
  readonly #options: BlockReadsOptions;
  readonly #lookups: SharedLookups;
  blocksRead = 0;

  constructor(options: BlockReadsOptions) {
    this.#options = options;
    this.#lookups = new SharedLookups(options.state);
  }

  get archive(): ArchiveReader {
    return this.#options.archive;
  }

  /** Returns rows [from, through], oldest first. Both endpoints must exist. */
  async readRows(extent: Extent, from: number, through: number): Promise<Uint8Array[]> {
    if (from > through) return [];
    invariant(from >= 1 && through <= extent.head, 'reads.within-head', () => ({ from, through }));
    const rows = new Array<Uint8Array>(through - from + 1);
    let at = this.#fillFromTail(extent, rows, from, through);
    let opened = 0;
    const highest = at;
    while (at >= from) {
      const cached = this.#options.cache.getOrCreate(extent.conversation);
      const block = this.#options.cache.find(cached, at);
      const blocks = block === undefined ? await this.#fetch(extent, at, from) : [block];
      if (block === undefined) {
        const { firstSequence } = findBucket(extent.buckets, highest);
        opened += blocks.filter(({ first }) => first >= firstSequence).length;
      }
      for (const view of blocks)
        for (; at >= from && at >= view.first; at--) rows[at - from] = requireRow(view, at);
    }
    if (opened > BLOCKS_PER_PAGE_MERGED) this.#requestMerge(extent, highest);
    return rows;
  }

  /** Returns rows [from, through] if all of them are in memory. */
  peekRows(extent: Extent, from: number, through: number): Uint8Array[] | undefined {
    const rows = this.peekLatest(extent, from, through);
    return rows.length > through - from ? rows : undefined;
  }

  /** Returns the latest rows in [from, through], stopping at the first row that is not in memory. */
  peekLatest(extent: Extent, from: number, through: number): Uint8Array[] {
    if (from > through) return [];
    const rows = new Array<Uint8Array>(through - from + 1);
    let at = this.#fillFromTail(extent, rows, from, through);
    if (at < from) return rows;
    const cached = this.#options.cache.get(extent.conversation);
    while (cached !== undefined && at >= from) {
      const block = this.#options.cache.find(cached, at);
      if (block === undefined) break;
      for (; at >= from && at >= block.first; at--) rows[at - from] = requireRow(block, at);
    }
    return at < from ? rows : rows.slice(at - from + 1);
  }

  /** All stored overlays of the conversation, if they are in memory. */
  peekOverlays(conversation: Uint8Array): ReadonlyMap<number, StoredOverlay> | undefined {
    return this.#options.cache.get(conversation)?.overlays;
  }

  /**
   * Returns the stored overlays for rows in [from, through]. The result may include overlays for other rows too. The
   * shard's pending overlays take precedence over the stored ones.
   */
  async readOverlays(
    extent: Extent,
    from: number,
    through: number,
  ): Promise<ReadonlyMap<number, StoredOverlay>> {
    const { cache } = this.#options;
    if (extent.overlayCount === 0) return NO_OVERLAYS;
    const cached = cache.getOrCreate(extent.conversation);
    if (cached.overlays !== undefined) return cached.overlays;
    const isWhole = extent.overlayCount <= OVERLAYS_CACHED_MAX;
    const range = isWhole ? [1, extent.head] : [from, through];
    const { generation } = cache;
    const read = await this.#loadOverlays(extent.conversation, range[0] ?? 1, range[1] ?? 1);
    extent.meter?.countDiskRead(read.size);
    if (isWhole && generation === cache.generation) cache.setOverlays(cached, read);
    return read;
  }

  /** Like `readOverlays`, but a few rows do not load all of the conversation's overlays into the cache. */
  async readOverlaysOnce(
    extent: Extent,
    from: number,
    through: number,
  ): Promise<ReadonlyMap<number, StoredOverlay>> {
    if (through - from >= LOOKUP_ROWS_MAX) return this.readOverlays(extent, from, through);
    const keys: Uint8Array[] = [];
    for (let at = from; at <= through; at++) keys.push(storedOverlayKey(extent.conversation, at));
    const overlays = new Map<number, StoredOverlay>();
    const values = await this.#lookups.getMany(keys);
    extent.meter?.countLookups(values);
    for (const [i, bytes] of values.entries())
      if (bytes !== undefined) overlays.set(from + i, decodeStoredOverlay(bytes));
    return overlays;
  }

  /** Returns the current thread indexes of conversations in one shard, without loading their other overlays. */
  async readThreadIndexes(
    conversations: readonly Uint8Array[],
    pending: Overlays,
  ): Promise<Uint8Array[]> {
    // A flush may discard the pending values while the older stored ones are being read.
    const newer = conversations.map((raw) => pending.get(raw, THREAD_INDEX_SEQUENCE));
    const keys = conversations.map((raw) => storedOverlayKey(raw, THREAD_INDEX_SEQUENCE));
    const stored = await this.#options.state.getMany(keys);
    return stored.map(
      (bytes, i) => (newer[i] ?? (bytes && decodeStoredOverlay(bytes)))?.value ?? EMPTY,
    );
  }

  readEvictedThreads(follower: ThreadFollower, pending: EvictedThreads): Promise<FollowedThread[]> {
    return readEvictedThreads(this.#options.state, pending, follower);
  }

  /** Returns at most `limit` stored changes after `above`, in order. */
  async readChanges(
    conversation: Uint8Array,
    above: number,
    limit: number,
  ): Promise<{ readonly target: number; readonly changeSequence: number }[]> {
    const entries = await this.#options.state.range({ ...changeRange(conversation, above), limit });
    return entries.map(({ key, value }) => ({
      changeSequence: readChangeKey(key),
      target: readU53(toDataView(value), 0),
    }));
  }

  /** Fills in the rows that are in the hot tail. Returns the last sequence number that is still missing. */
  #fillFromTail(extent: Extent, rows: Uint8Array[], from: number, through: number): number {
    const { hotTail } = this.#options;
    const tail = hotTail.getTail(extent.conversation);
    if (tail === undefined) return through;
    const first = Math.max(from, tail.first);
    if (through < first) return through;
    const found = hotTail.getRows(extent.conversation, first, through);
    // The tail always extends to the head, so it must contain every row from its first row onward.
    invariant(found.length === through - first + 1, 'reads.tail-reaches-head', { first, through });
    for (let i = 0; i < found.length; i++) rows[first - from + i] = found[i] as Uint8Array;
    return first - 1;
  }

  /**
   * Reads blocks backward like `#readBlocks`, but by key and through several buckets, as long as each has few rows. A
   * quiet conversation would otherwise take a seek for every month. Returns undefined if the first bucket has more rows.
   */
  async #lookUpBlocks(extent: Extent, at: number, from: number): Promise<Uint8Array[] | undefined> {
    const { conversation, buckets } = extent;
    const keys: Uint8Array[] = [];
    for (let next = at; next >= from && keys.length < BLOCKS_PER_FETCH_MAX;) {
      const { bucket, firstSequence } = findBucket(buckets, next);
      if (next - firstSequence >= LOOKUP_ROWS_MAX) break;
      for (; next >= firstSequence; next--) keys.push(blockKey(bucket, conversation, next));
    }
    if (keys.length === 0) return undefined;
    const values = await this.#lookups.getMany(keys);
    extent.meter?.countLookups(values);
    const oldest = values.findIndex((value, i) => value !== undefined && at - i <= from);
    return values.slice(0, oldest + 1 || undefined).filter((value) => value !== undefined);
  }

  /**
   * Reads stored blocks backward, starting with the block that contains `at`. A seek costs several times as much as a
   * further block, so the estimated number of blocks allows for [from, at] crossing a block boundary.
   */
  async #readBlocks(extent: Extent, at: number, from: number): Promise<Uint8Array[]> {
    const { state, cache } = this.#options;
    const { conversation, buckets } = extent;
    const wanted = 1 + Math.ceil((at - from) / cache.getOrCreate(conversation).rowsPerBlock);
    const limit = Math.min(wanted, BLOCKS_PER_FETCH_MAX);
    const { bucket, firstSequence } = findBucket(buckets, at);
    const readFrom = (first: number): Promise<StateEntry[]> => {
      const { gte, lt } = blockRange(bucket, conversation, first, at + 1);
      return state.range({ gte, lt, reverse: true, limit });
    };
    const nearest = Math.max(firstSequence, from - BLOCK_ROWS_MAX + 1);
    let entries = await readFrom(nearest);
    // Only the stub of an archived segment can start earlier and still cover these rows.
    if (entries.length === 0 && nearest > firstSequence) entries = await readFrom(firstSequence);
    extent.meter?.countDiskRead(entries.length);
    return entries.map(({ value }) => value);
  }

  /** Returns and caches the block that contains `at`, followed by some of the earlier blocks. */
  async #fetch(extent: Extent, at: number, from: number): Promise<readonly BlockView[]> {
    const { cache } = this.#options;
    const { generation } = cache;
    let values =
      (await this.#lookUpBlocks(extent, at, from)) ?? (await this.#readBlocks(extent, at, from));
    if (values.some(isStub)) values = await this.archive.resolveBlocks(values, at);
    const blocks = values.map((value) => decodeBlock(value));
    assertContiguous(blocks, at);
    this.blocksRead += blocks.length;
    let rows = 0;
    for (const [i, block] of blocks.entries()) {
      rows += block.rows;
      // Blocks that were read before a rewrite can serve this request but must not be cached.
      if (generation !== cache.generation) continue;
      cache.add(cache.getOrCreate(extent.conversation), block, values[i]?.length ?? 0);
    }
    cache.getOrCreate(extent.conversation).rowsPerBlock = Math.max(
      1,
      Math.floor(rows / blocks.length),
    );
    return blocks;
  }

  async #loadOverlays(
    conversation: Uint8Array,
    from: number,
    through: number,
  ): Promise<Map<number, StoredOverlay>> {
    const range = storedOverlayRange(conversation, from, through);
    const overlays = new Map<number, StoredOverlay>();
    for (const entry of await this.#options.state.range(range)) {
      const overlay = readOverlayEntry(entry);
      overlays.set(overlay.target, overlay);
    }
    return overlays;
  }

  #requestMerge(extent: Extent, through: number): void {
    const { conversation, buckets } = extent;
    const { bucket, firstSequence: from } = findBucket(buckets, through);
    this.#options.requestMerge({ conversation, bucket, from, through });
  }
}

const NO_OVERLAYS: ReadonlyMap<number, StoredOverlay> = new Map();

/**
 * Returns the bucket that contains a row, which is the last bucket that starts at or before the row. After a clock
 * correction, a bucket can appear twice with other buckets in between. Each occurrence has its own first sequence
 * number.
 */
export function findBucket(buckets: readonly BucketView[], sequence: number): BucketView {
  for (let i = buckets.length - 1; i >= 0; i--) {
    const bucket = buckets[i];
    if (bucket !== undefined && bucket.firstSequence <= sequence) return bucket;
  }
  invariant(false, 'reads.bucket-of-row', { sequence });
}

function requireRow(block: BlockView, sequence: number): Uint8Array {
  const row = block.rowAt(sequence);
  invariant(row !== undefined, 'reads.row-in-block', () => ({ sequence, first: block.first }));
  return row;
}

/** Sequence numbers are contiguous, so this check detects any missing block, whatever the cause. */
function assertContiguous(blocks: readonly BlockView[], at: number): void {
  let next = at;
  for (const [i, block] of blocks.entries()) {
    const isNext = i === 0 ? block.first <= at && block.last >= at : block.last === next;
    if (!isNext) break;
    next = block.first - 1;
  }
  if (next < at && next === (blocks.at(-1)?.first ?? 0) - 1) return;
  throw new ParleyError('CORRUPT_ENTRY', 'rows are missing from the state store', {
    problem: 'corrupt',
    sequence: next,
  });
}
