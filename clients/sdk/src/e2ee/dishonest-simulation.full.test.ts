// @gate
// @group sdk
/** To rerun a single seed, use `npm run worlds -- --dishonest --worlds 1 --first SEED --steps 8 --trace`. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { runDishonestSimulations } from '../../test/dishonest-simulation.ts';
import { listFixedAndDerivedSeeds } from '../../test/test-seed.ts';

const SEEDS = 12;
const STEPS = 8;

describe('simulated conversations on a dishonest server', () => {
  it(`leak no plaintext and gain no unseen reader in ${SEEDS} seeds`, async () => {
    const { faults, ...counts } = await runDishonestSimulations(
      listFixedAndDerivedSeeds(SEEDS),
      STEPS,
    );
    assert.deepEqual(faults, []);
    for (const [name, count] of Object.entries(counts))
      assert.ok(count > 0, `no message was ${name}`);
  });

  it('announce a reader who returns in a restart that another device stored in the vault', async () => {
    const { faults, overheard } = await runDishonestSimulations([211_791_634], STEPS);
    assert.deepEqual(faults, []);
    assert.ok(overheard > 0);
  });
});
