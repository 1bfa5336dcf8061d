/** Notices when a thread's heap has become large, and when all heaps are small again (docs/decisions/0175). */
import type { Timers } from '../../core/clock.ts';
import { MIB } from '../../core/units.ts';

/** A worker thread, or `node:v8` for the main thread. */
export interface HeapOwner {
  getHeapStatistics(): HeapSize | Promise<HeapSize>;
}

interface HeapSize {
  readonly used_heap_size: number;
}

interface Heap {
  /** The latest sizes, oldest first. */
  sizes: number[];
  isPending: boolean;
}

/** V8 marks a smaller heap well within its schedule. */
export const LARGE_HEAP_BYTES = 128 * MIB;
export const SMALL_HEAP_BYTES = 96 * MIB;
export const POLL_MS = 5000;
/** A size counts once it has lasted this many polls, so a brief peak of garbage does not. */
export const STEADY_POLLS = 3;

/** More frequent collections would cost more CPU time than the memory is worth. */
const GROWTH_PERCENT_MIN = 25;
const GROWTH_STEP_PERCENT = 5;

/** The heap growth, in percent, at which the garbage in heaps of this total size fills half of the memory budget. */
export function getAffordableGrowth(heapBytes: number, memoryBytes: number): number {
  const steps = Math.round((50 * memoryBytes) / heapBytes / GROWTH_STEP_PERCENT);
  return Math.max(GROWTH_PERCENT_MIN, steps * GROWTH_STEP_PERCENT);
}

export class LargeHeapWatch {
  readonly #onChange: (isLarge: boolean) => void;
  readonly #heaps = new Map<HeapOwner, Heap>();
  #isLarge = false;

  constructor(timers: Timers, onChange: (isLarge: boolean) => void) {
    this.#onChange = onChange;
    timers.every(POLL_MS, () => {
      for (const [owner, heap] of this.#heaps) if (!heap.isPending) void this.#measure(owner, heap);
    });
  }

  add(owner: HeapOwner): void {
    this.#heaps.set(owner, { sizes: Array<number>(STEADY_POLLS).fill(0), isPending: false });
  }

  /** The sum of each heap's largest recent size. */
  getTotalBytes(): number {
    return [...this.#heaps.values()].reduce((sum, { sizes }) => sum + Math.max(...sizes), 0);
  }

  async #measure(owner: HeapOwner, heap: Heap): Promise<void> {
    heap.isPending = true;
    let bytes = 0;
    try {
      bytes = (await owner.getHeapStatistics()).used_heap_size;
    } catch {
      // The thread is starting or has exited.
    }
    heap.isPending = false;
    heap.sizes = [...heap.sizes.slice(1), bytes];
    const isLarge = [...this.#heaps.values()].some(({ sizes }) =>
      this.#isLarge
        ? Math.max(...sizes) >= SMALL_HEAP_BYTES
        : Math.min(...sizes) >= LARGE_HEAP_BYTES,
    );
    if (isLarge === this.#isLarge) return;
    this.#isLarge = isLarge;
    this.#onChange(isLarge);
  }
}
