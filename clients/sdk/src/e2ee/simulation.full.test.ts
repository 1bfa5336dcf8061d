// @gate
// @group sdk
/** Checks that authorized users can read each message and no one else can. `npm run worlds` runs more simulations. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { E2eeSimulation, KEY_SEED_STEP } from '../../test/e2ee-simulation.ts';
import { listFixedAndDerivedSeeds } from '../../test/test-seed.ts';
import type { SimulationResult } from '../../test/world/world.ts';

const RUNS = 1;
/** Any new request reorders a simulation, so further seeds run until every outcome has occurred. */
const SEED_MAX = 90;
const EXPECTED = ['opened', 'closed', 'passwordResets', 'survived', 'invalidated'] as const;

describe('simulated encrypted conversations', function () {
  this.timeout(60_000);

  it('let every device decrypt what its account may read, and keep later messages from removed devices and members', async () => {
    const outcomes: SimulationResult[] = [];
    const run = async (seed: number): Promise<void> => {
      const outcome = await new E2eeSimulation({ seed, devices: 5, steps: 40 }).run();
      assert.deepEqual(outcome.faults, [], `seed ${seed}`);
      outcomes.push(outcome);
    };
    const findMissing = (): string[] =>
      EXPECTED.filter((name) => outcomes.every((outcome) => outcome[name] === 0));
    for (const seed of listFixedAndDerivedSeeds(RUNS)) await run(seed);
    for (
      let seed = KEY_SEED_STEP;
      seed <= SEED_MAX && findMissing().length > 0;
      seed += KEY_SEED_STEP
    )
      await run(seed);
    assert.deepEqual(findMissing(), []);
  });
});
