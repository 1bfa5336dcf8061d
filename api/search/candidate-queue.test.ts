import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { comparePositions, type SearchPosition } from '../routines/search-parts.ts';
import { CandidateQueue } from './candidate-queue.ts';

describe('the candidate queue', () => {
  it('behaves like a sorted list', async () => {
    const conversation = fc.nat(2).map((byte) => Uint8Array.of(byte));
    const position = fc
      .tuple(fc.nat(50), conversation, fc.nat(3))
      .map(([timeMs, id, sequence]) => ({ timeMs, conversation: id, sequence }));
    const steps = fc.array(fc.tuple(fc.array(position), fc.nat(8)), { maxLength: 30, size: 'max' });
    await fc.assert(
      fc.property(steps, (all) => {
        const queue = new CandidateQueue<SearchPosition>();
        let sorted: SearchPosition[] = [];
        for (const [messages, removals] of all) {
          queue.add(messages);
          sorted = sorted.concat(messages).sort(comparePositions);
          for (let i = 0; i < removals; i++) {
            assert.deepEqual(queue.newest, sorted.pop());
            queue.removeNewest();
          }
        }
        assert.deepEqual(queue.removeAll().sort(comparePositions), sorted);
        assert.equal(queue.newest, undefined);
      }),
    );
  });
});
