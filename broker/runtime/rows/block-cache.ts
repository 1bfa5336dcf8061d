/**
 * Caches decoded blocks of conversations that are being read, so that each block is decoded once regardless of how many
 * pages include its rows. The cache has a size limit in bytes and evicts the least recently read conversation first.
 */
import { IdMap } from '../../../core/collections/id-map.ts';
import type { BlockView } from '../../../storage-engine/block.ts';
import type { StoredOverlay } from './overlays.ts';

/** The memory overhead per conversation, and per overlay excluding its value. */
const CONVERSATION_BYTES = 256;
const OVERLAY_BYTES = 384;
/** If a conversation has more overlays than this, they are read by range instead of being cached in full. */
export const OVERLAYS_CACHED_MAX = 1024;

interface CachedBlock {
  readonly view: BlockView;
  readonly bytes: number;
}

interface CachedConversation {
  readonly conversation: Uint8Array;
  /** Sorted by first sequence number. Blocks that have not been read are absent, so there may be gaps. */
  readonly blocks: CachedBlock[];
  /** All stored overlays of the conversation, kept up to date. Undefined if not loaded yet. */
  overlays: Map<number, StoredOverlay> | undefined;
  bytes: number;
  /** Rows per block in the last fetch, used to estimate how many blocks the next fetch needs. */
  rowsPerBlock: number;
  older: CachedConversation | undefined;
  newer: CachedConversation | undefined;
}

export class BlockCache {
  readonly #bytesMax: number;
  readonly #conversations = new IdMap<CachedConversation>();
  #oldest: CachedConversation | undefined;
  #newest: CachedConversation | undefined;
  #bytes = 0;
  /** Incremented when stored rows or overlays change. A read that started earlier must not populate the cache. */
  generation = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get(conversation: Uint8Array): CachedConversation | undefined {
    const cached = this.#conversations.get(conversation);
    if (cached !== undefined && cached !== this.#newest) {
      this.#unlink(cached);
      this.#link(cached);
    }
    return cached;
  }

  getOrCreate(conversation: Uint8Array): CachedConversation {
    const known = this.get(conversation);
    if (known !== undefined) return known;
    const cached: CachedConversation = {
      conversation: conversation.slice(),
      blocks: [],
      overlays: undefined,
      bytes: 0,
      rowsPerBlock: 32,
      older: undefined,
      newer: undefined,
    };
    this.#conversations.set(cached.conversation, cached);
    this.#link(cached);
    this.#charge(cached, CONVERSATION_BYTES);
    return cached;
  }

  /** Caches all stored overlays of the conversation. The flusher reports later ones through `updateOverlay`. */
  setOverlays(cached: CachedConversation, overlays: Map<number, StoredOverlay>): void {
    cached.overlays = overlays;
    let bytes = 0;
    for (const { value } of overlays.values()) bytes += value.length + OVERLAY_BYTES;
    this.#charge(cached, bytes);
  }

  /** Called when an overlay of this conversation is written or overwritten. */
  updateOverlay(conversation: Uint8Array, target: number, overlay: StoredOverlay): void {
    const cached = this.#conversations.get(conversation);
    if (cached?.overlays === undefined) return;
    const before = cached.overlays.get(target);
    cached.overlays.set(target, { changeSequence: overlay.changeSequence, value: overlay.value });
    const grown = overlay.value.length + OVERLAY_BYTES;
    this.#charge(cached, before === undefined ? grown : overlay.value.length - before.value.length);
    if (cached.overlays.size > OVERLAYS_CACHED_MAX) this.invalidate(conversation);
  }

  /** Returns the block that contains the given sequence number. */
  find(cached: CachedConversation, sequence: number): BlockView | undefined {
    const { blocks } = cached;
    const view = blocks[countStartedBy(blocks, sequence) - 1]?.view;
    return view !== undefined && sequence <= view.last ? view : undefined;
  }

  add(cached: CachedConversation, view: BlockView, bytes: number): void {
    const { blocks } = cached;
    const at = countStartedBy(blocks, view.first);
    if (blocks[at - 1]?.view.first === view.first) return;
    blocks.splice(at, 0, { view, bytes });
    this.#charge(cached, bytes);
  }

  /** Invalidates the conversation after its stored rows are rewritten. */
  invalidate(conversation: Uint8Array): void {
    this.generation++;
    const cached = this.#conversations.get(conversation);
    if (cached !== undefined) this.#remove(cached);
  }

  /** Invalidates the matching conversations after their shard's state is replaced. */
  invalidateAll(isMatch: (conversation: Uint8Array) => boolean): void {
    this.generation++;
    for (const cached of [...this.#conversations.values()])
      if (isMatch(cached.conversation)) this.#remove(cached);
  }

  /**
   * Evicts the least recently read conversations, including this one if necessary. In-flight reads that still hold a
   * reference to an evicted conversation are unaffected.
   */
  #charge(cached: CachedConversation, bytes: number): void {
    if (this.#conversations.get(cached.conversation) !== cached) return;
    cached.bytes += bytes;
    this.#bytes += bytes;
    while (this.#bytes > this.#bytesMax && this.#oldest !== undefined) {
      const oldest = this.#oldest;
      this.#remove(oldest);
      if (oldest === cached) return;
    }
  }

  #remove(cached: CachedConversation): void {
    this.#unlink(cached);
    this.#conversations.delete(cached.conversation);
    this.#bytes -= cached.bytes;
  }

  #link(cached: CachedConversation): void {
    cached.older = this.#newest;
    cached.newer = undefined;
    if (this.#newest !== undefined) this.#newest.newer = cached;
    this.#newest = cached;
    this.#oldest ??= cached;
  }

  #unlink(cached: CachedConversation): void {
    if (cached.older === undefined) this.#oldest = cached.newer;
    else cached.older.newer = cached.newer;
    if (cached.newer === undefined) this.#newest = cached.older;
    else cached.newer.older = cached.older;
  }
}

/** Returns how many of the blocks start at or before the sequence number. */
function countStartedBy(blocks: readonly CachedBlock[], sequence: number): number {
  let low = 0;
  let high = blocks.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((blocks[middle]?.view.first ?? 0) <= sequence) low = middle + 1;
    else high = middle;
  }
  return low;
}
