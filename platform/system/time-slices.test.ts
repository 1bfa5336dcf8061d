import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { MIB } from '../../core/units.ts';
import { runInWorkContext } from '../system/work-context.ts';
import { mapChunks } from './time-slices.ts';

const ITEMS = Array.from({ length: 100 }, (_, i) => i);

/** Each item costs 1 MiB, and the deadline passes after ten items. */
async function runBatch(capacity: number): Promise<{ results: unknown[]; sizes: number[] }> {
  const sizes: number[] = [];
  const pacer = {
    spent: 0,
    capacity,
    pause: async () => undefined,
    checkDeadline: (marginMs = 0) =>
      pacer.spent < 10 * MIB || marginMs < 0 ? undefined : new ParleyError('RATE_LIMITED', 'late'),
  };
  const map = async (chunk: readonly number[]): Promise<readonly unknown[]> => {
    sizes.push(chunk.length);
    pacer.spent += chunk.length * MIB;
    return chunk;
  };
  const results = await runInWorkContext({ owner: 'shop', pacer }, () =>
    mapChunks(ITEMS, map, ({ reason }) => reason),
  );
  return { results, sizes };
}

describe('a batch of expensive items', () => {
  it('runs one item at a time, and finishes if a full budget covers it', async () => {
    const { results, sizes } = await runBatch(100 * MIB);
    assert.deepEqual(results, ITEMS);
    assert.deepEqual(new Set(sizes.slice(1)), new Set([1]));
  });

  it('otherwise keeps its results at the deadline, and rejects the remaining items', async () => {
    const { results } = await runBatch(99 * MIB);
    assert.deepEqual(
      results,
      ITEMS.map((i) => (i < 10 ? i : 'RATE_LIMITED')),
    );
  });
});
