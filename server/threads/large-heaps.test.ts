import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { GIB, MIB } from '../../core/units.ts';
import {
  getAffordableGrowth,
  LARGE_HEAP_BYTES,
  STEADY_POLLS,
  LargeHeapWatch,
  POLL_MS,
  SMALL_HEAP_BYTES,
  type HeapOwner,
} from './large-heaps.ts';

describe('the watch for large heaps', () => {
  /** Returns the polls, counted from 1, after which the watch reported a change. A negative one reported small heaps. */
  async function poll(sizes: readonly number[], ...others: HeapOwner[]): Promise<number[]> {
    const time = new VirtualTime();
    const reported: number[] = [];
    let polls = 0;
    const watch = new LargeHeapWatch(time, (isLarge) => reported.push(isLarge ? polls : -polls));
    for (const other of others) watch.add(other);
    watch.add({ getHeapStatistics: () => ({ used_heap_size: sizes[polls++] ?? 0 }) });
    for (const _ of sizes) await time.advance(POLL_MS);
    return reported;
  }

  const repeat = (bytes: number, count: number): number[] => Array<number>(count).fill(bytes);

  it('reports once when a heap stays large', async () => {
    assert.deepEqual(await poll(repeat(LARGE_HEAP_BYTES, 3 * STEADY_POLLS)), [STEADY_POLLS]);
  });

  it('ignores a smaller heap, and peaks of garbage', async () => {
    const peak = [...repeat(4 * LARGE_HEAP_BYTES, STEADY_POLLS - 1), LARGE_HEAP_BYTES - 1];
    assert.deepEqual(await poll(repeat(LARGE_HEAP_BYTES - 1, 3 * STEADY_POLLS)), []);
    assert.deepEqual(await poll([...peak, ...peak, ...peak]), []);
  });

  it('reports when the heap has stayed well below that size', async () => {
    const sizes = [LARGE_HEAP_BYTES, SMALL_HEAP_BYTES, SMALL_HEAP_BYTES - 1, LARGE_HEAP_BYTES];
    assert.deepEqual(await poll(sizes.flatMap((bytes) => repeat(bytes, STEADY_POLLS))), [
      STEADY_POLLS,
      -3 * STEADY_POLLS,
      4 * STEADY_POLLS,
    ]);
  });

  it('asks a blocked thread only once, and keeps watching the others', async () => {
    let asked = 0;
    const blocked = {
      getHeapStatistics: () =>
        new Promise<never>(() => {
          asked++;
        }),
    };
    const exited = { getHeapStatistics: () => Promise.reject(new Error('not running')) };
    const reported = await poll(repeat(LARGE_HEAP_BYTES, STEADY_POLLS), blocked, exited);
    assert.deepEqual([reported, asked], [[STEADY_POLLS], 1]);
  });
});

describe('the growth of large heaps', () => {
  it('keeps their garbage within half of the budget, down to a minimum', () => {
    const growths = [256 * MIB, 512 * MIB, GIB, 8 * GIB].map((bytes) =>
      getAffordableGrowth(bytes, 512 * MIB),
    );
    assert.deepEqual(growths, [100, 50, 25, 25]);
    assert.equal(getAffordableGrowth(GIB, 2 * GIB), 100);
  });

  it('depends on all heaps, and not on a dip after a collection', async () => {
    const time = new VirtualTime();
    const watch = new LargeHeapWatch(time, () => undefined);
    const sizes = [300, 100];
    watch.add({ getHeapStatistics: () => ({ used_heap_size: sizes.shift() ?? 100 }) });
    watch.add({ getHeapStatistics: () => ({ used_heap_size: 50 }) });
    const totals: number[] = [];
    for (let i = 0; i <= STEADY_POLLS; i++) {
      await time.advance(POLL_MS);
      totals.push(watch.getTotalBytes());
    }
    assert.deepEqual(totals, [350, 350, 350, 150]);
  });
});
