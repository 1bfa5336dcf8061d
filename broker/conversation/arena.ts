/**
 * An allocator for packed units. Blocks are grouped by size class inside ArrayBuffers that never move, and are
 * identified by a number (a ref). A resident conversation is a few refs instead of a tree of objects, so a full garbage
 * collection over a million conversations takes 4 ms instead of 500 ms (docs/decisions/0020-off-heap-arenas.md).
 *
 * A ref is class × 2^25 + slot, and 0 means none. Blocks larger than the largest class get their own buffers (pages of
 * large groups with many mentions, senders with many outboxes). They are rare, so using objects for them is acceptable.
 */
import { invariant } from '../../core/invariant.ts';
import { toChunk, type Chunk } from './packed.ts';

const CLASS_BITS = 25;
const SLOT_MASK: number = 2 ** CLASS_BITS - 1;
/** Every shard has an arena, and a unit that grows leaves a chunk in each size class that it passes through. */
const CHUNK_BYTES = 16 * 1024;
const LARGE_CLASS = 60;
/** Size classes range from 64 bytes to 16 KiB, with four classes per power of two, so at most 20% of a block is wasted. */
const SIZES: readonly number[] = buildSizeClasses(64, 16_384);

interface SizeClass {
  readonly bytes: number;
  /** The number of slots per chunk is a power of two. */
  readonly shift: number;
  readonly chunks: Chunk[];
  readonly free: number[];
  next: number;
}

export class Arena {
  readonly #classes: readonly SizeClass[] = SIZES.map((bytes) => ({
    bytes,
    shift: Math.floor(Math.log2(CHUNK_BYTES / bytes)),
    chunks: [],
    free: [],
    next: 0,
  }));
  readonly #large: (Chunk | undefined)[] = [];
  readonly #largeFree: number[] = [];
  #usedBytes = 0;

  /** The total size of allocated blocks, in bytes. */
  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** Allocates an uninitialized block of at least `bytes` bytes. */
  allocate(bytes: number): number {
    const number = findSizeClass(bytes);
    if (number === undefined) return this.#allocateLarge(bytes);
    const sized = this.#getClass(number);
    const slot = sized.free.pop() ?? sized.next++;
    invariant(slot <= SLOT_MASK, 'arena.slots-within', { slot, bytes });
    const chunk = slot >>> sized.shift;
    if (chunk === sized.chunks.length)
      sized.chunks.push(toChunk(new Uint8Array(sized.bytes << sized.shift)));
    this.#usedBytes += sized.bytes;
    return (number + 1) * 2 ** CLASS_BITS + slot;
  }

  free(ref: number): void {
    this.#usedBytes -= this.getCapacity(ref);
    const number = ref >>> CLASS_BITS;
    const slot = ref & SLOT_MASK;
    if (number !== LARGE_CLASS) {
      this.#getClass(number - 1).free.push(slot);
      return;
    }
    this.#large[slot] = undefined;
    this.#largeFree.push(slot);
  }

  getChunk(ref: number): Chunk {
    const number = ref >>> CLASS_BITS;
    const slot = ref & SLOT_MASK;
    const sized = this.#classes[number - 1];
    const chunk = sized === undefined ? this.#large[slot] : sized.chunks[slot >>> sized.shift];
    invariant(chunk !== undefined, 'arena.ref-valid', () => ({ ref }));
    return chunk;
  }

  getOffset(ref: number): number {
    const sized = this.#classes[(ref >>> CLASS_BITS) - 1];
    if (sized === undefined) return 0;
    return (ref & SLOT_MASK & ((1 << sized.shift) - 1)) * sized.bytes;
  }

  /** Returns the block's capacity in bytes. */
  getCapacity(ref: number): number {
    const sized = this.#classes[(ref >>> CLASS_BITS) - 1];
    return sized === undefined ? this.getChunk(ref).bytes.length : sized.bytes;
  }

  #getClass(number: number): SizeClass {
    const sized = this.#classes[number];
    invariant(sized !== undefined, 'arena.class-known', { number });
    return sized;
  }

  #allocateLarge(bytes: number): number {
    const rounded = (Math.ceil(bytes * 1.25) + 15) & ~15;
    const slot = this.#largeFree.pop() ?? this.#large.length;
    this.#large[slot] = toChunk(new Uint8Array(rounded));
    this.#usedBytes += rounded;
    return LARGE_CLASS * 2 ** CLASS_BITS + slot;
  }
}

function buildSizeClasses(smallest: number, largest: number): number[] {
  const sizes: number[] = [];
  for (let size = smallest; size < largest; size *= 2)
    for (let step = 4; step < 8; step++) sizes.push((size * step) / 4);
  sizes.push(largest);
  return sizes;
}

/** Returns the index of the smallest size class that can hold `bytes`, or undefined if none is large enough. */
function findSizeClass(bytes: number): number | undefined {
  const largest = SIZES[SIZES.length - 1] ?? 0;
  if (bytes > largest) return undefined;
  if (bytes <= 64) return 0;
  const doubling = 31 - Math.clz32(bytes - 1);
  const base = 2 ** doubling;
  const step = Math.ceil(((bytes - base) * 4) / base);
  return (doubling - 6) * 4 + step;
}
