import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { GIB, MIB } from '../../core/units.ts';
import { trackPeakLoad } from './peak-heaps.ts';

const CONFIG = {
  memoryBytes: 512 * MIB,
  flushBytesMax: 0,
  stateCacheBytes: 0,
  residentBytesMax: 0,
};

describe('the heaps', () => {
  it('grow further only during heavy writes, and only while the process is small', () => {
    let residentBytes = GIB - 1;
    const poll = trackPeakLoad(CONFIG, 2 * GIB, () => residentBytes);
    assert.deepEqual([poll(16 * MIB), poll(17 * MIB)], [undefined, 300]);
    assert.deepEqual(Array.from({ length: 10 }, () => poll(0)).slice(-2), [300, undefined]);
    residentBytes = GIB;
    assert.equal(poll(17 * MIB), undefined);
  });
});
