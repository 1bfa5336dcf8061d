// @gate
// @group broker
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { listFixedAndDerivedSeeds } from '../../../core/testing/test-seed.ts';
import { SCOPES } from './scopes.ts';
import { simulate } from './simulation.ts';
import { searchSmallScope } from './small-scope.ts';

const SEEDS = 200;
const STEPS = 5_000;

describe('consensus simulation', () => {
  it(`holds every invariant over ${SEEDS} seeds, and each healed shard serves requests again`, () => {
    let committed = 0;
    let crashes = 0;
    let elections = 0;
    for (const seed of listFixedAndDerivedSeeds(SEEDS)) {
      try {
        const result = simulate(seed, STEPS);
        committed += result.committed;
        crashes += result.crashes;
        elections += result.elections;
      } catch (thrown) {
        throw new Error(`seed ${seed}: simulate(${seed}, ${STEPS}) in simulation.ts`, {
          cause: thrown,
        });
      }
    }
    // Make sure that the simulation actually exercised these paths.
    assert.ok(committed > 10_000, `${committed} entries committed`);
    assert.ok(crashes > 1_000, `${crashes} crashes`);
    assert.ok(elections > SEEDS * 2, `${elections} elections`);
  });

  it('produces the same history for the same seed', () => {
    assert.deepEqual(simulate(7, STEPS), simulate(7, STEPS));
  });

  for (const scope of SCOPES)
    it(`holds every invariant in all histories with ${scope.replicas} replicas, ${scope.crashes} crashes and ${scope.candidacies} candidacies, up to ${scope.statesMax} states`, () => {
      const { states } = searchSmallScope(scope);
      assert.ok(states > 100, `${states} states`);
    });
});
