/**
 * Computes HMAC-SHA256 (RFC 2104) of short texts. One message can have 16,000 distinct tokens, and a call into
 * node:crypto costs several times as much as hashing one. This class hashes the padded keys once, after which a token
 * takes two runs of the compression function (FIPS 180-4).
 */
import { createHmac } from 'node:crypto';
import { invariant } from '../../../core/invariant.ts';

const BLOCK_BYTES = 64;
const DIGEST_BYTES = 32;
/** A block has room for 55 bytes, and a UTF-16 unit takes at most three bytes in UTF-8. */
const TEXT_UNITS_MAX = 18;

const PRIMES: number[] = [];
for (let n = 2; PRIMES.length < 64; n++)
  if (PRIMES.every((prime) => n % prime !== 0)) PRIMES.push(n);
const INITIAL_STATE = Int32Array.from(
  PRIMES.slice(0, 8),
  (prime) => (Math.sqrt(prime) % 1) * 2 ** 32,
);
const ROUND_CONSTANTS = Int32Array.from(PRIMES, (prime) => (Math.cbrt(prime) % 1) * 2 ** 32);
/** The message schedule. Its first 16 words are the block. */
const WORDS = new Int32Array(64);
const BYTES = Buffer.alloc(BLOCK_BYTES);

export class ShortHmac {
  readonly #key: Uint8Array;
  readonly #inner: Int32Array;
  readonly #outer: Int32Array;

  constructor(key: Uint8Array) {
    invariant(key.length <= BLOCK_BYTES, 'short-hmac.key-fits-block');
    this.#key = key;
    this.#inner = hashPaddedKey(key, 0x36);
    this.#outer = hashPaddedKey(key, 0x5c);
  }

  /** Returns the first four bytes as a signed little-endian integer. */
  computeInt32(text: string): number {
    if (text.length > TEXT_UNITS_MAX)
      return createHmac('sha256', this.#key).update(text).digest().readInt32LE(0);
    const length = BYTES.write(text);
    BYTES[length] = 0x80;
    loadBlock(length + 1);
    WORDS[15] = 8 * (BLOCK_BYTES + length);
    compress(this.#inner);
    WORDS[8] = 0x80 << 24;
    for (let i = 9; i < 15; i++) WORDS[i] = 0;
    WORDS[15] = 8 * (BLOCK_BYTES + DIGEST_BYTES);
    compress(this.#outer);
    BYTES.writeInt32BE(WORDS[0] ?? 0);
    return BYTES.readInt32LE();
  }
}

function hashPaddedKey(key: Uint8Array, pad: number): Int32Array {
  for (let i = 0; i < BLOCK_BYTES; i++) BYTES[i] = (key[i] ?? 0) ^ pad;
  loadBlock(BLOCK_BYTES);
  compress(INITIAL_STATE);
  return WORDS.slice(0, 8);
}

/** Copies the start of BYTES into the block, and clears the rest of the block. */
function loadBlock(length: number): void {
  for (let i = 0; i < 16; i++) WORDS[i] = 0;
  for (let i = 0; i < length; i++)
    WORDS[i >> 2] = (WORDS[i >> 2] ?? 0) | ((BYTES[i] ?? 0) << (24 - 8 * (i & 3)));
}

/** Compresses the block, and replaces its first eight words with the resulting state. */
function compress(state: Int32Array): void {
  expandBlock();
  let a = state[0] as number;
  let b = state[1] as number;
  let c = state[2] as number;
  let d = state[3] as number;
  let e = state[4] as number;
  let f = state[5] as number;
  let g = state[6] as number;
  let h = state[7] as number;
  for (let i = 0; i < 64; i++) {
    const input = ((ROUND_CONSTANTS[i] as number) + (WORDS[i] as number)) | 0;
    const t1 =
      (h + (rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25)) + ((e & f) ^ (~e & g)) + input) | 0;
    const t2 = ((rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22)) + ((a & b) ^ (a & c) ^ (b & c))) | 0;
    h = g;
    g = f;
    f = e;
    e = (d + t1) | 0;
    d = c;
    c = b;
    b = a;
    a = (t1 + t2) | 0;
  }
  const sums = [a, b, c, d, e, f, g, h];
  for (let i = 0; i < 8; i++) WORDS[i] = (state[i] as number) + (sums[i] as number);
}

function expandBlock(): void {
  for (let i = 16; i < 64; i++) {
    const x = WORDS[i - 15] as number;
    const y = WORDS[i - 2] as number;
    const s0 = rotate(x, 7) ^ rotate(x, 18) ^ (x >>> 3);
    const s1 = rotate(y, 17) ^ rotate(y, 19) ^ (y >>> 10);
    WORDS[i] = (WORDS[i - 16] as number) + s0 + (WORDS[i - 7] as number) + s1;
  }
}

function rotate(word: number, bits: number): number {
  return (word >>> bits) | (word << (32 - bits));
}
