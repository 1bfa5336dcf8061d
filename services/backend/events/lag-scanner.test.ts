import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { GroupPosition } from './contract.ts';
import { LagScanner } from './lag-scanner.ts';

const EVENT = { eventId: '', topic: '', type: '', key: '', timeMs: 1000, data: {} };
const at = (position: number, shard = 0) => ({ shard, epoch: 1, position });

describe('the lag scanner', () => {
  let elapsedMs = 0;
  const clock = { nowMs: () => 5000, monotonicMs: () => elapsedMs };
  /** Shard 0 has 16 pages, of which only the last has an event. */
  const read = async ({ shard, position }: GroupPosition) => {
    if (shard > 0) throw new Error('no leader');
    elapsedMs += 100;
    return {
      events: position === 15 ? [EVENT] : [],
      next: at(position + 1),
      hasMore: position < 15,
    };
  };

  it('continues an unfinished scan, and starts again after a commit', async () => {
    const scanner = new LagScanner(clock);
    assert.partialDeepStrictEqual(await scanner.measure('g', [at(0)], read), {
      lagMs: 0,
      incomplete: true,
    });
    assert.partialDeepStrictEqual(await scanner.measure('g', [at(0)], read), {
      lagMs: 4000,
      incomplete: false,
    });
    assert.partialDeepStrictEqual(await scanner.measure('g', [at(16)], read), {
      lagMs: 0,
      incomplete: false,
    });
  });

  it('counts an imported event from its flush, and any other event from its own time', async () => {
    const scanner = new LagScanner({ nowMs: () => 900_000, monotonicMs: () => 0 });
    const measure = async (timeMs: number, flushTimeMs: number) => {
      const page = { events: [{ ...EVENT, timeMs }], next: at(1), hasMore: false };
      const readPage = async () => ({ ...page, findFlushTime: () => flushTimeMs });
      return (await scanner.measure('g', [at(0)], readPage)).lagMs;
    };
    assert.equal(await measure(1000, 800_000), 100_000);
    assert.equal(await measure(1000, 900_000), 1, 'not flushed yet');
    assert.equal(await measure(740_000, 800_000), 160_000);
  });

  it('reports the other shards while one is unavailable', async () => {
    const lag = await new LagScanner(clock).measure('g', [at(0, 1), at(15)], read);
    assert.partialDeepStrictEqual(lag, { lagMs: 4000, incomplete: true });
  });
});
