import assert from 'node:assert/strict';
import { it } from 'mocha';
import { ProposalRounds } from './proposal-rounds.ts';

it('limits proposals to one per round only while the thread waits for the CPU', () => {
  let [nowMs, waitedMs] = [0, 0];
  const rounds = new ProposalRounds(
    { nowMs: () => nowMs, monotonicMs: () => nowMs },
    () => waitedMs,
  );
  const proposeAt = (...times: number[]) =>
    times.map((atMs) => {
      nowMs = atMs;
      return rounds.acquire();
    });
  assert.deepEqual(proposeAt(0, 1, 2), [0, 0, 0]);
  waitedMs += 400;
  assert.deepEqual(proposeAt(1201, 1205, 1212, 1213), [0, 7, 0, 11]);
  waitedMs += 20;
  assert.deepEqual(proposeAt(2400, 2401), [0, 0]);
});
