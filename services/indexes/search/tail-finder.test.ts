import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { TAIL_ROWS_MAX } from '../../../api/routines/search-parts.ts';
import { ParleyError } from '../../../core/errors.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { TailFinder } from './tail-finder.ts';

/** Each state is a conversation's number of unindexed rows, or its fault. Returns the lengths of the ranges. */
async function findTail(...states: readonly (number | ParleyError | 'unavailable' | 'silent')[]) {
  const timers = new VirtualTime();
  const finder = new TailFinder(
    {
      timers,
      coverage: { listPositions: async () => [], readProgress: async () => new Map() },
      broker: {
        getShardCount: () => 1,
        isUnavailable: ([n = 0]) => states[n] === 'unavailable',
        readChanged: () => assert.fail('a few conversations are checked directly'),
        readTail: async ([n = 0]) => {
          const last = states[n];
          if (last instanceof ParleyError) throw last;
          if (typeof last !== 'number') return new Promise(() => undefined);
          return {
            ranges: [{ first: 1, last, firstTimeMs: 0, lastTimeMs: 9 - n }],
            incomplete: false,
          };
        },
      },
    },
    { user: new Uint8Array(16), epoch: 1, mayPreview: false },
  );
  const conversations = Buffer.concat(states.map((_, n) => new Uint8Array(16).fill(n)));
  const found = finder.find({ conversations, fromTimeMs: 0, untilTimeMs: 0 });
  for (let n = 0; n < 2; n++) await timers.advance(5_000);
  const { ranges, isIncomplete } = await found;
  return [ranges.map(({ first, last }) => last - first + 1), isIncomplete];
}

describe('the unindexed tail', () => {
  it('shortens only the busiest conversations, and reports that', async () => {
    const half = TAIL_ROWS_MAX / 2;
    assert.deepEqual(await findTail(half, half), [[half, half], false]);
    assert.deepEqual(await findTail(8000, 6000, 2), [[half - 1, half - 1, 2], true]);
  });

  it('is incomplete if a shard fails, but not if the user has left a conversation', async () => {
    for (const fault of ['unavailable', 'silent', new ParleyError('OVERLOADED', 'busy')] as const)
      assert.deepEqual(await findTail(fault, 3), [[3], true]);
    assert.deepEqual(await findTail(new ParleyError('NOT_A_MEMBER', 'left'), 3), [[3], false]);
  });
});
