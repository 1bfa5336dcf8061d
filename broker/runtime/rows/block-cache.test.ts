import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { testId } from '../../conversation/test-kit.ts';
import { BlockCache } from './block-cache.ts';
import type { StoredOverlay } from './overlays.ts';

function createOverlays(count: number, bytes: number): Map<number, StoredOverlay> {
  return new Map(
    Array.from({ length: count }, (_, i) => [
      i + 1,
      { changeSequence: i + 1, value: new Uint8Array(bytes) },
    ]),
  );
}

describe('block cache', () => {
  it('counts edited texts toward its limit and evicts the least recently read', () => {
    const cache = new BlockCache(100_000);
    for (let n = 0; n < 50; n++)
      cache.setOverlays(cache.getOrCreate(testId(n)), createOverlays(10, 1000));
    assert.ok(cache.bytes <= 100_000);
    assert.equal(cache.get(testId(0)), undefined);
    assert.equal(cache.get(testId(49))?.overlays?.size, 10);
  });

  it('also counts texts added by a flush and texts that grew', () => {
    const cache = new BlockCache(100_000);
    const kept = cache.getOrCreate(testId(1));
    cache.setOverlays(kept, createOverlays(1, 10));
    const before = cache.bytes;
    cache.updateOverlay(testId(1), 1, { changeSequence: 5, value: new Uint8Array(510) });
    assert.equal(cache.bytes, before + 500);
    cache.updateOverlay(testId(1), 2, { changeSequence: 6, value: new Uint8Array(0) });
    assert.equal(kept.overlays?.get(1)?.changeSequence, 5);
    assert.ok(cache.bytes > before + 500);
    cache.updateOverlay(testId(1), 3, { changeSequence: 7, value: new Uint8Array(200_000) });
    assert.equal(cache.get(testId(1)), undefined);
    assert.equal(cache.bytes, 0);
  });

  it('charges for a conversation even if it has no blocks', () => {
    const cache = new BlockCache(100_000);
    for (let n = 0; n < 10_000; n++) cache.getOrCreate(testId(n));
    assert.ok(cache.bytes <= 100_000);
    assert.equal(cache.get(testId(0)), undefined);
  });

  it('stops caching the overlays of a conversation that outgrows the limit', () => {
    const cache = new BlockCache(10_000_000);
    cache.setOverlays(cache.getOrCreate(testId(1)), createOverlays(1024, 10));
    cache.updateOverlay(testId(1), 1025, { changeSequence: 2000, value: new Uint8Array(10) });
    assert.equal(cache.get(testId(1))?.overlays?.size, undefined);
    assert.equal(cache.bytes, 0);
  });
});
