/**
 * Computes HMAC-SHA256 (RFC 2104) of short texts. `createHmac` spends most of its time on setting up a native object, so
 * this class pads the key once and uses two one-shot hashes.
 */
import { createHmac, hash } from 'node:crypto';
import { invariant } from '../../core/invariant.ts';

const BLOCK_BYTES = 64;
const DIGEST_BYTES = 32;
const TEXT_UNITS_MAX = 64;

export class ShortHmac {
  readonly #key: Uint8Array;
  /** A UTF-16 unit takes at most three bytes in UTF-8. */
  readonly #inner = Buffer.alloc(BLOCK_BYTES + 3 * TEXT_UNITS_MAX, 0x36);
  readonly #outer = Buffer.alloc(BLOCK_BYTES + DIGEST_BYTES, 0x5c);

  constructor(key: Uint8Array) {
    invariant(key.length <= BLOCK_BYTES, 'short-hmac.key-fits-block');
    this.#key = key;
    for (const [i, byte] of key.entries()) {
      this.#inner[i] = byte ^ 0x36;
      this.#outer[i] = byte ^ 0x5c;
    }
  }

  /** Returns the first four bytes as a signed little-endian integer. */
  computeInt32(text: string): number {
    if (text.length > TEXT_UNITS_MAX)
      return createHmac('sha256', this.#key).update(text).digest().readInt32LE(0);
    const [inner, outer] = [this.#inner, this.#outer];
    const end = BLOCK_BYTES + inner.write(text, BLOCK_BYTES);
    // A digest is cheaper to return as a string than as a Buffer.
    outer.write(hash('sha256', inner.subarray(0, end), 'binary'), BLOCK_BYTES, 'binary');
    outer.write(hash('sha256', outer, 'binary'), BLOCK_BYTES, 'binary');
    return outer.readInt32LE(BLOCK_BYTES);
  }
}
