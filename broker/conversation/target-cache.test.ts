import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { TargetCache } from './target-cache.ts';

describe('the target cache', () => {
  for (const [count, bytes] of [
    [5000, 1],
    [300, 60_000],
  ] as const)
    it(`evicts ${count} rows of ${bytes} bytes once unpinned, and keeps a changed row`, () => {
      const cache = new TargetCache();
      const row = new Uint8Array(bytes);
      cache.pin(1);
      for (let sequence = 1; sequence <= count; sequence++) cache.retain(1, sequence, row);
      cache.setOverlay(1, 1, Uint8Array.of(1));
      cache.onFlushed();
      assert.ok(cache.has(1, 2));
      cache.unpin(1);
      assert.deepEqual([cache.has(1, 1), cache.has(1, 2)], [true, false]);
    });

  it('drops the rows of a burst at the next flush, but keeps a few rows', () => {
    for (const count of [100, 4000]) {
      const cache = new TargetCache();
      cache.pin(1);
      for (let sequence = 1; sequence <= count; sequence++)
        cache.retain(1, sequence, Uint8Array.of(1));
      cache.unpin(1);
      cache.onFlushed();
      assert.equal(cache.has(1, 1), count === 100);
    }
  });

  it('does not keep the block of a loaded row alive', () => {
    const cache = new TargetCache();
    cache.load(1, {
      sequence: 1,
      row: Buffer.alloc(65_536).subarray(0, 100),
      overlay: new Uint8Array(0),
    });
    assert.equal(cache.get(1, 1)?.row.buffer.byteLength, 100);
  });
});
