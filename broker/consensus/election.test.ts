import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ReplicaId } from '../../core/ids.ts';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import { Election } from './election.ts';

const countTicksUntilDue = (election: Election): number => {
  let ticks = 1;
  while (!election.tick()) ticks++;
  return ticks;
};

describe('election', () => {
  it('starts at a random point between one and two election timeouts', () => {
    const random = seededRandom(1).unit;
    const due = Array.from({ length: 200 }, () => countTicksUntilDue(new Election(10, random)));
    assert.equal(Math.min(...due), 10);
    assert.equal(Math.max(...due), 19);
    assert.ok(new Set(due).size >= 9);
  });

  it('holds the lease for the minimum timeout after hearing from the leader', () => {
    const election = new Election(10, () => 0.9);
    for (let i = 0; i < 9; i++) election.tick();
    assert.equal(election.isLeaseHeld, true);
    election.tick();
    assert.equal(election.isLeaseHeld, false);
    election.resetElapsed();
    assert.equal(election.isLeaseHeld, true);
  });

  it('starts in rank order after a hint, two ticks apart', () => {
    const due = [0, 1, 2].map((rank) => {
      const election = new Election(10, () => 0);
      election.shortenTimeout(rank);
      return countTicksUntilDue(election);
    });
    assert.deepEqual(due, [1, 3, 5]);
  });

  it('counts only the first response from each voter', () => {
    const voters = [1, 2, 3] as ReplicaId[];
    const election = new Election(10, () => 0);
    election.recordVote(1 as ReplicaId, true);
    election.recordVote(2 as ReplicaId, false);
    election.recordVote(2 as ReplicaId, true);
    assert.equal(election.getOutcome({ voters, outgoing: [], learners: [] }), 'pending');
  });
});
