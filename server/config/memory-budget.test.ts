import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { GIB, MIB } from '../../core/units.ts';
import { loadConfig } from './config.ts';
import { divideMemory } from './memory-budget.ts';

const UNSET = { flushBytesMax: 0, stateCacheBytes: 0, residentBytesMax: 0 };

describe('divideMemory', () => {
  it('scales every share with the budget', () => {
    const small = divideMemory({ ...UNSET, memoryBytes: 512 * MIB });
    const doubled = Object.entries(small).map(([name, value]) => [name, 2 * value]);
    assert.deepEqual(divideMemory({ ...UNSET, memoryBytes: GIB }), Object.fromEntries(doubled));
  });

  it('is never given a size that was meant in MiB', () => {
    const env = { PARLEY_FLUSH_BYTES_MAX: '256' };
    assert.throws(
      () => loadConfig({ flags: [], env, workingDir: '/srv', readText: () => '' }),
      /PARLEY_FLUSH_BYTES_MAX is in bytes, and must be 0 or at least 65536/,
    );
  });

  it('bounds crash recovery however large the budget is', () => {
    assert.equal(divideMemory({ ...UNSET, memoryBytes: 1024 * GIB }).flushBytesMax, 256 * MIB);
  });

  it('keeps the meaning of the individual settings', () => {
    const given = { flushBytesMax: MIB, stateCacheBytes: 3 * MIB, residentBytesMax: 5 * MIB };
    const shares = divideMemory({ ...given, memoryBytes: GIB });
    assert.deepEqual(shares, { ...shares, ...given, unflushedBytesMax: 2 * MIB });
  });
});
