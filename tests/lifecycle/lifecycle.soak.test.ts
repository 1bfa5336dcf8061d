// @requires minio git-history
/** The long form of the lifecycle test: the seed picks the order of the steps and the processes to kill. */
import { describe } from 'mocha';
import { deriveSeed, TEST_SEED } from '../../core/testing/test-seed.ts';
import { createRandom } from '../system/crashes/nemesis-run.ts';
import { testLifecycle } from './lifecycle.ts';
import { pickOrder } from './steps.ts';

for (const [index, fileStore] of (['directory', 'S3'] as const).entries())
  describe(`the lifecycle of an installation with kills (${fileStore}, seed ${TEST_SEED})`, function () {
    const random = createRandom(deriveSeed(1 + index));
    testLifecycle(this, { name: `seed-${TEST_SEED}`, steps: pickOrder(random), fileStore, random });
  });
