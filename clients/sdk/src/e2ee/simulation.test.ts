/** Checks that authorized users can read each message and no one else can. `npm run worlds` runs more simulations. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { E2eeSimulation } from '../../test/e2ee-simulation.ts';
import { listFixedAndDerivedSeeds } from '../../test/test-seed.ts';

const RUNS = 3;

describe('simulated encrypted conversations', function () {
  this.timeout(60_000);

  it('let every device decrypt what its account may read, and keep later messages from removed devices and members', async () => {
    let opened = 0;
    let closed = 0;
    for (const seed of listFixedAndDerivedSeeds(RUNS)) {
      const outcome = await new E2eeSimulation({ seed, devices: 5, steps: 40 }).run();
      assert.deepEqual(outcome.faults, [], `seed ${seed}`);
      opened += outcome.opened;
      closed += outcome.closed;
    }
    assert.ok(opened > 0 && closed > 0, `${opened} opened, ${closed} stayed closed`);
  });
});
