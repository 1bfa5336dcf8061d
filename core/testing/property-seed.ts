/** The test runner loads this file first, so that property tests give the same result for the same commit and seed. */
import * as fc from 'fast-check';
import { TEST_SEED } from './test-seed.ts';

fc.configureGlobal({ seed: TEST_SEED });
