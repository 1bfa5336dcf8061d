import { scaleSoakLoop } from './soak.ts';

/**
 * The seed of all randomized tests. The nightly run sets `TEST_SEED` to a new value and prints it. To reproduce a failure,
 * set the same value. Tests that replay a particular scenario use a literal seed instead.
 */
const SEED_MAX = 1_000_000;
/** Keeps the seed ranges of different runs apart, and derived seeds below 2³¹. */
const SEEDS_PER_RUN = 1000;

export const TEST_SEED: number = Number(process.env['TEST_SEED'] || 1);
if (!Number.isInteger(TEST_SEED) || TEST_SEED < 1 || TEST_SEED > SEED_MAX)
  throw new RangeError(`TEST_SEED is invalid: set it to an integer from 1 to ${SEED_MAX}`);

/** Returns this run's replacement for a seed. By default, that is `base` itself. */
export function deriveSeed(base: number): number {
  return base + (TEST_SEED - 1) * SEEDS_PER_RUN;
}

/** Returns this run's replacements for the seeds 1 to `count`. The soak tier scales `count`. */
export function deriveSeeds(count: number): number[] {
  return Array.from({ length: scaleSoakLoop(count, 'seeds') }, (_, i) => deriveSeed(i + 1));
}

/**
 * Returns the seeds 1 to `count`, followed by this run's replacements. Use it if the test asserts that a fault occurred
 * at least once, which only the fixed seeds guarantee.
 */
export function listFixedAndDerivedSeeds(count: number): number[] {
  const fixed = Array.from({ length: count }, (_, i) => i + 1);
  return [...new Set([...fixed, ...deriveSeeds(count)])];
}
