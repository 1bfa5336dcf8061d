/** Makes the random choices for one fuzz input. The same seed and input number always produce the same input. */
import type { Random } from '../../core/clock.ts';
import { seededRandom } from '../../core/testing/seeded-random.ts';

/** Boundary values for lengths, counts and signs. */
const EDGES: readonly number[] = [
  0,
  1,
  2,
  127,
  128,
  255,
  256,
  65_535,
  65_536,
  2 ** 31 - 1,
  2 ** 31,
  2 ** 32 - 1,
];
const CHANGES_MAX = 4;

export class FuzzRandom {
  readonly #random: Random;

  constructor(seed: number, number: number) {
    this.#random = seededRandom(Math.imul(seed, 0x9e3779b1) ^ number);
  }

  /** Returns an integer from 0 to `below` - 1. */
  int(below: number): number {
    return Math.floor(this.#random.unit() * below);
  }

  chance(share: number): boolean {
    return this.#random.unit() < share;
  }

  pick<T>(of: readonly T[]): T {
    return of[this.int(of.length)] as T;
  }

  edgeValue(): number {
    return this.chance(0.5) ? this.pick(EDGES) : this.int(2 ** 32);
  }

  bytes(count: number): Uint8Array {
    return this.#random.bytes(count);
  }

  /** Returns the sample with a few mutations: changed bits or numbers, and removed, repeated or inserted parts. */
  mutate(sample: Uint8Array): Uint8Array {
    let bytes: Buffer = Buffer.from(sample);
    for (let left = 1 + this.int(CHANGES_MAX); left > 0; left--) bytes = this.#change(bytes);
    return Uint8Array.from(bytes);
  }

  #change(bytes: Buffer): Buffer {
    const at = this.int(bytes.length + 1);
    const end = Math.min(bytes.length, at + this.int(16));
    switch (this.int(7)) {
      case 0:
        if (at < bytes.length) bytes[at] = (bytes[at] ?? 0) ^ (1 << this.int(8));
        return bytes;
      case 1:
        if (at < bytes.length) bytes[at] = this.edgeValue();
        return bytes;
      case 2:
        if (at + 4 <= bytes.length) bytes.writeUInt32LE(this.edgeValue(), at);
        return bytes;
      case 3:
        return bytes.subarray(0, at);
      case 4:
        return Buffer.concat([bytes.subarray(0, at), bytes.subarray(end)]);
      case 5:
        return Buffer.concat([bytes.subarray(0, end), bytes.subarray(at)]);
      default:
        return Buffer.concat([
          bytes.subarray(0, at),
          this.bytes(1 + this.int(8)),
          bytes.subarray(at),
        ]);
    }
  }
}
