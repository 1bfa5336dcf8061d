import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { coalesce } from './coalesce.ts';

describe('coalesce', () => {
  it('answers the calls during a run with one later run, even if the first fails', async () => {
    let runs = 0;
    let later: Promise<number>[] = [];
    const read: () => Promise<number> = coalesce(async () => {
      if (++runs > 1) return runs;
      later = [read(), read(), read()];
      throw new TypeError('unavailable');
    });
    await assert.rejects(read(), /unavailable/);
    assert.deepEqual(await Promise.all(later), [2, 2, 2]);
  });
});
