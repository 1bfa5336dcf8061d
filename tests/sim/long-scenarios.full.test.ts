// @covers broker/runtime broker/consensus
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

  if (IS_SOAK)
    for (const [seed, situation] of [
      [2010, 'a leader is deleted from the node lists'],
      [3070, 'one replica has lost its disk and another is down'],
    ] as const)
      it(`passes the availability check when ${situation}`, async () => {
        const { violations } = await new Simulation(
          createLongSwarm({ seed, nodes: 5, minutes: 3 }),
        ).run();
        assert.deepEqual(violations, [], `npm run sim -- --nodes 5 --minutes 3 --seed ${seed}`);
      });

  it('removes an expired message once clocks that all differed are corrected', async () => {
    const { violations } = await new Simulation(
      createLongSwarm({ seed: 201_649, nodes: 3, minutes: 5 }),
    ).run();
    assert.deepEqual(violations, [], 'npm run sim -- --nodes 3 --minutes 5 --seed 201649');
  });
});
