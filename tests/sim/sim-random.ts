/**
 * A seeded random number generator with the few helpers that the simulation needs. Forked generators are independent of
 * each other.
 */
import type { Random } from '../../core/clock.ts';
import { seededRandom } from '../../core/testing/seeded-random.ts';

export class SimRandom implements Random {
  readonly #seed: number;
  readonly #random: Random;

  constructor(seed: number) {
    this.#seed = seed;
    this.#random = seededRandom(seed);
  }

  /** Creates a separate named stream of random numbers, so that changing how one stream is used does not affect the others. */
  fork(name: string): SimRandom {
    let hash = this.#seed | 0;
    for (let i = 0; i < name.length; i++) hash = Math.imul(hash ^ name.charCodeAt(i), 0x01000193);
    return new SimRandom(hash ^ 0x9e3779b9);
  }

  unit(): number {
    return this.#random.unit();
  }

  bytes(count: number): Uint8Array {
    return this.#random.bytes(count);
  }

  /** Returns an integer x with low ≤ x ≤ high. */
  between(low: number, high: number): number {
    return low + Math.floor(this.unit() * (high - low + 1));
  }

  chance(probability: number): boolean {
    return this.unit() < probability;
  }

  pick<T>(items: readonly T[]): T {
    const item = items[Math.floor(this.unit() * items.length)];
    if (item === undefined) throw new RangeError('nothing to pick from');
    return item;
  }

  /** Returns a delay that is usually near the low end, with a long tail. */
  delay(lowMs: number, highMs: number): number {
    const u = this.unit();
    return lowMs + (highMs - lowMs) * u * u * u;
  }

  uuid(): Uint8Array {
    const raw = this.bytes(16);
    raw[6] = ((raw[6] ?? 0) & 15) | 0x40;
    raw[8] = ((raw[8] ?? 0) & 63) | 0x80;
    return raw;
  }
}
