// @gate
/** A short version of `npm run sim`, with enough simulation runs to catch regressions. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { deriveSeed } from '../../core/testing/test-seed.ts';
import { SimRandom } from './sim-random.ts';
import { createSwarm } from './swarm.ts';
import { Simulation, type Outcome } from './simulation.ts';

const RUNS = 10;
const ACTS = 60;
const AT_ONCE = 10;
/**
 * Seeds of longer runs that have found bugs in the past: edits that were assigned two sequence numbers, a redelivered
 * commit that undid an edit, a wait that never ended, and a join that was undone by an older removal.
 */
const PINNED: readonly number[] = [
  10050, 10188, 10309, 10784, 10970, 11091, 20007, 20313, 22562, 23074, 50321, 50507, 51562,
];
const PINNED_ACTS = 150;

function run(seed: number): Promise<Outcome> {
  return new Simulation(createSwarm(seed, new SimRandom(seed).fork('swarm'), ACTS)).run();
}

describe('a simulation run (R016, R138, R139, R141, R144, S1, S5, S7)', () => {
  it('produces the same history for the same seed and a different one for another seed', async () => {
    // With seed 2, an application releases the data it was viewing.
    const digests = new Set<string>();
    for (const seed of [2, 7]) {
      const [first, again] = [await run(seed), await run(seed)];
      assert.equal(first.digest, again.digest);
      assert.deepEqual(first.counts, again.counts);
      digests.add(first.digest);
    }
    assert.equal(digests.size, 2);
  });

  it('holds every invariant in the runs that once violated one', async () => {
    for (const seed of PINNED) {
      // Disable the publishing service, because it would change the history that exposed the bug.
      const swarm = createSwarm(seed, new SimRandom(seed).fork('swarm'), PINNED_ACTS, 1);
      const { violations } = await new Simulation({ ...swarm, publishBursts: 0 }).run();
      assert.deepEqual(violations, [], `npm run sim -- --seed ${seed} --nodes 1`);
    }
  });

  for (let from = deriveSeed(1); from <= deriveSeed(RUNS); from += AT_ONCE)
    it(`holds every invariant under swarms of faults: seeds ${from} to ${from + AT_ONCE - 1}`, async () => {
      for (let seed = from; seed < from + AT_ONCE; seed++) {
        const { violations } = await run(seed);
        assert.deepEqual(violations, [], `npm run sim -- --seed ${seed} --acts ${ACTS}`);
      }
    });
});
