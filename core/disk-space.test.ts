import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { toDiskSpace } from './disk-space.ts';

describe('disk space', () => {
  it('is counted in fragments, or in blocks if their size is not reported', () => {
    for (const sizes of [
      { bsize: 1 << 20, frsize: 4096 },
      { bsize: 4096, frsize: 0 },
    ])
      assert.deepEqual(toDiskSpace({ ...sizes, bavail: 1, blocks: 2 }), {
        freeBytes: 4096,
        totalBytes: 8192,
      });
  });
});
