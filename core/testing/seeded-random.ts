import type { Random } from '../clock.ts';

/** A seeded random number generator (xorshift32). The same seed produces the same sequence. */
export function seededRandom(seed: number): Random {
  // Scramble the seed first, because a small seed makes xorshift's first outputs small too.
  let state = Math.imul(seed ^ 0x5bd1e995, 0x9e3779b1) || 1;
  const next = (): number => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return state >>> 0;
  };
  return {
    unit: () => next() / 2 ** 32,
    bytes: (count) => Uint8Array.from({ length: count }, () => next() >>> 24),
  };
}
