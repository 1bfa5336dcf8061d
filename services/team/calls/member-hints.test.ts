import assert from 'node:assert/strict';
import { setImmediate as settle } from 'node:timers/promises';
import { describe, it } from 'mocha';
import type { Timers } from '../../../core/clock.ts';
import { MemberHints } from './member-hints.ts';

describe('hints for the members of a silent call', () => {
  it('combines a burst of changes into one more round, also after a failed round', async () => {
    const due: (() => void)[] = [];
    const hinted: string[] = [];
    const timers = { after: (_: number, fn: () => void) => void due.push(fn) } as unknown as Timers;
    const hints = new MemberHints({ timers, sendHint: ({ userId }) => hinted.push(userId) });
    hints.send('c', () => Promise.reject(new Error('no leader')));
    for (let i = 0; i < 50; i++) hints.send('c', async () => ['ana', 'bo']);
    await settle();
    assert.deepEqual(hinted, []);
    for (let round = 0; round < 3; round++) {
      due.shift()?.();
      await settle();
    }
    assert.deepEqual(hinted, ['ana', 'bo']);
    assert.equal(due.length, 0);
  });
});
