// @requires git-history
/** The lifecycle test with ten restores, each after a fault that its own seed draws. */
import { describe } from 'mocha';
import { deriveSeeds, TEST_SEED } from '../../core/testing/test-seed.ts';
import { testLifecycle } from './lifecycle.ts';
import { listRestoreDrills } from './steps.ts';

describe(`restores after an earlier fault (seed ${TEST_SEED})`, function () {
  const steps = listRestoreDrills(deriveSeeds(10));
  testLifecycle(this, { name: `faults-${TEST_SEED}`, steps, fileStore: 'directory' });
});
