import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ReplicaId } from '../../core/ids.ts';
import type { Configuration } from './message.ts';
import { isQuorum, computeQuorumValue, tallyVotes } from './quorum.ts';

const toIds = (...numbers: number[]): ReplicaId[] => numbers as ReplicaId[];
const createConfig = (
  voters: number[],
  outgoing: number[] = [],
  learners: number[] = [],
): Configuration => ({
  voters: toIds(...voters),
  outgoing: toIds(...outgoing),
  learners: toIds(...learners),
});
const createLookup =
  (values: Record<number, number>) =>
  (id: ReplicaId): number =>
    values[id] ?? 0;

describe('quorum', () => {
  it('is the highest value that more than half of the voters have reached', () => {
    for (let n = 1; n <= 7; n++) {
      const voters = Array.from({ length: n }, (_, i) => i + 1);
      for (let have = 0; have <= n; have++) {
        const reached = computeQuorumValue(createConfig(voters), (id) => (id <= have ? 5 : 2));
        assert.equal(reached, have > n / 2 ? 5 : 2, `${have} of ${n}`);
      }
    }
  });

  it('requires a separate majority in each half of a joint configuration', () => {
    const joint = createConfig([1, 4, 5], [1, 2, 3]);
    assert.equal(computeQuorumValue(joint, createLookup({ 1: 9, 4: 9, 5: 9 })), 0);
    assert.equal(computeQuorumValue(joint, createLookup({ 1: 9, 2: 9, 3: 9 })), 0);
    assert.equal(computeQuorumValue(joint, createLookup({ 1: 9, 2: 8, 5: 7 })), 7);
  });

  it('ignores learners', () => {
    assert.equal(
      isQuorum(createConfig([1, 2, 3], [], [4, 5]), (id) => id === 1 || id > 3),
      false,
    );
    assert.equal(
      isQuorum(createConfig([1, 2, 3], [], [4, 5]), (id) => id < 3),
      true,
    );
  });

  it('decides an election as soon as the missing votes cannot change the result', () => {
    const votes = (entries: [number, boolean][]): Map<ReplicaId, boolean> =>
      new Map(entries as [ReplicaId, boolean][]);
    assert.equal(tallyVotes(createConfig([1, 2, 3]), votes([[1, true]])), 'pending');
    assert.equal(
      tallyVotes(
        createConfig([1, 2, 3]),
        votes([
          [1, true],
          [2, true],
        ]),
      ),
      'won',
    );
    assert.equal(
      tallyVotes(
        createConfig([1, 2, 3]),
        votes([
          [2, false],
          [3, false],
        ]),
      ),
      'lost',
    );
    assert.equal(
      tallyVotes(
        createConfig([1, 2, 3, 4]),
        votes([
          [1, true],
          [2, true],
        ]),
      ),
      'pending',
    );
    assert.equal(
      tallyVotes(
        createConfig([1, 2, 3, 4]),
        votes([
          [3, false],
          [4, false],
        ]),
      ),
      'lost',
    );
    assert.equal(
      tallyVotes(
        createConfig([1], [2]),
        votes([
          [1, true],
          [2, false],
        ]),
      ),
      'lost',
    );
  });

  it('does not exist without voters', () => {
    assert.throws(() => computeQuorumValue(createConfig([]), () => 1), {
      rule: 'quorum.has-voters',
    });
  });
});
