/** Regression tests: long cluster simulations in which `npm run sim -- --hours` once found a problem. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { IS_SOAK } from '../../core/testing/soak.ts';
import { createLongSwarm } from './long-scenarios.ts';
import { Simulation } from './simulation.ts';

describe('a long-running cluster', () => {
  if (IS_SOAK)
    it('holds every invariant when a user deletes an expired message', async () => {
      const { violations } = await new Simulation(
        createLongSwarm({ seed: 100_032, nodes: 3, minutes: 20 }),
      ).run();
      assert.deepEqual(violations, [], 'npm run sim -- --nodes 3 --minutes 20 --seed 100032');
    });

  it('removes an expired message once clocks that all differed are corrected', async () => {
    const { violations } = await new Simulation(
      createLongSwarm({ seed: 201_649, nodes: 3, minutes: 5 }),
    ).run();
    assert.deepEqual(violations, [], 'npm run sim -- --nodes 3 --minutes 5 --seed 201649');
  });
});
