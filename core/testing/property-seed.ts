/** The test runner loads this file first, so that property tests give the same result every time they run on the same commit. */
import fc from 'fast-check';

fc.configureGlobal({ seed: Number(process.env['PROPERTY_SEED'] ?? 1) });
