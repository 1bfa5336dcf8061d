import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { createBoundedLookup } from './bounded-lookup.ts';

describe('name lookups that hang', () => {
  it('hold one thread for a host, three for a domain and six in all', async () => {
    const time = new VirtualTime();
    let running = 0;
    const lookUp = createBoundedLookup(() => new Promise(() => running++), time);
    const countAfter = (pattern: string): number => {
      for (let i = 0; i < 20; i++) lookUp(pattern.replace('*', `n${i}`)).catch(() => undefined);
      return running;
    };
    assert.deepEqual(['a.slow.test', '*.slow.test', '*.test'].map(countAfter), [1, 3, 6]);
    const waiting = lookUp('last.test');
    time.advanceSync(10_000);
    await assert.rejects(waiting, { code: 'EAI_AGAIN' });
  });
});
