import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { GIB, MIB } from '../../core/units.ts';
import { loadConfig } from './config.ts';
import { divideMemory, getMemoryWarnings } from './memory-budget.ts';

const UNSET = { flushBytesMax: 0, stateCacheBytes: 0, residentBytesMax: 0 };

describe('divideMemory', () => {
  it('scales every share with the budget', () => {
    const small = divideMemory({ ...UNSET, memoryBytes: 512 * MIB });
    const doubled = Object.entries(small).map(([name, value]) => [name, 2 * value]);
    assert.deepEqual(divideMemory({ ...UNSET, memoryBytes: GIB }), Object.fromEntries(doubled));
  });

  it('gives the peak budget to no share that a light load fills', () => {
    const config = { ...UNSET, memoryBytes: 512 * MIB };
    assert.deepEqual(divideMemory(config, 2 * GIB), {
      ...divideMemory(config),
      flushBytesMax: 64 * MIB,
      unflushedBytesMax: 512 * MIB,
      residentBytesMax: 512 * MIB,
    });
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

describe('PARLEY_MEMORY_BYTES', () => {
  const load = (text: string) =>
    loadConfig({ flags: ['--memory-bytes', text], env: {}, workingDir: '/srv', readText: () => '' })
      .config.memoryBytes;

  it('accepts units', () => {
    assert.deepEqual(['512MiB', '2Gi', '1.5 GB', '1g'].map(load), [512 * MIB, 2 * GIB, 1.5e9, 1e9]);
    for (const text of ['512', '1 MB', '1,5GB', 'GB', '-1GB'])
      assert.throws(() => load(text), /bytes\)/);
  });

  it('causes a warning if it exceeds the available memory', () => {
    assert.deepEqual(getMemoryWarnings(GIB, 2 * GIB), []);
    assert.match(getMemoryWarnings(4 * GIB, GIB).join(), /4096 MiB, but only 1024 MiB/);
  });
});
