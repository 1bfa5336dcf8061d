/**
 * Compresses values that contain many zero bytes, such as units that have empty fields or small counters in wide
 * fields. Zeros make up half of the stored value for a small conversation, and every byte is stored again in each file
 * that RocksDB writes it to. The scheme is Cap'n Proto's packing (see "Packing" in its encoding specification). Layout,
 * little-endian:
 *
 * - offset 0: u8 SPARSE
 * - offset 1: u32 length
 * - offset 5: for each 8 bytes, a tag (bit i is set if byte i is nonzero) followed by the nonzero bytes. Tag 0 is
 *   followed by the number of additional zero words, and tag 255 by the number of words that follow verbatim.
 * - any trailing bytes (fewer than 8), verbatim
 */
import { u32At } from '../core/bytes.ts';
import { invariant } from '../core/invariant.ts';

/** The first byte of a sparse value. Values that are stored unencoded start with a lower version byte. */
export const SPARSE = 0xf0;

const HEAD_BYTES = 5;
const WORD = 8;
const RUN_MAX = 255;

/** Returns the maximum encoded size, assuming a tag and a count for every word. */
function maxEncodedBytes(length: number): number {
  return HEAD_BYTES + length + 2 * Math.ceil(length / WORD);
}

let scratch: Uint8Array = new Uint8Array(maxEncodedBytes(65_536));

/** The result is valid only until the next call. */
export function encodeSparse(value: Uint8Array): Uint8Array {
  invariant((value[0] ?? 0) < SPARSE, 'sparse.version-below', () => ({ version: value[0] ?? 0 }));
  const { length } = value;
  if (maxEncodedBytes(length) > scratch.length)
    scratch = new Uint8Array(2 * maxEncodedBytes(length));
  const out = scratch;
  out[0] = SPARSE;
  out[1] = length;
  out[2] = length >>> 8;
  out[3] = length >>> 16;
  out[4] = length >>> 24;
  const whole = length - (length % WORD);
  let at = HEAD_BYTES;
  let i = 0;
  while (i < whole) {
    const tagAt = at;
    at = putWord(out, tagAt, value, i);
    i += WORD;
    const tag = out[tagAt];
    if (tag !== 0 && tag !== 0xff) continue;
    const run = tag === 0 ? countZeroWords(value, i, whole) : countFullWords(value, i, whole);
    out[at++] = run;
    const end = i + run * WORD;
    if (tag === 0xff) while (i < end) out[at++] = value[i++] ?? 0;
    i = end;
  }
  for (; i < length; i++) out[at++] = value[i] ?? 0;
  return out.subarray(0, at);
}

/** Returns the decoded value in a new buffer. A value that is not sparse is returned as is. */
export function decodeSparse(sparse: Uint8Array): Uint8Array {
  if (sparse[0] !== SPARSE) return sparse;
  const value = new Uint8Array(readDecodedLength(sparse));
  const whole = value.length - (value.length % WORD);
  let at = HEAD_BYTES;
  let i = 0;
  while (i < whole) {
    const tag = sparse[at++] ?? 0;
    for (let left = tag; left !== 0; left &= left - 1)
      value[i + lowestBit(left)] = sparse[at++] ?? 0;
    i += WORD;
    if (tag !== 0 && tag !== 0xff) continue;
    const run = (sparse[at++] ?? 0) * WORD;
    invariant(i + run <= whole, 'sparse.run-within');
    const end = i + run;
    if (tag === 0xff) while (i < end) value[i++] = sparse[at++] ?? 0;
    i = end;
  }
  while (i < value.length) value[i++] = sparse[at++] ?? 0;
  invariant(at === sparse.length, 'sparse.fills-it');
  return value;
}

/** Writes a tag and the nonzero bytes, and returns the end offset. Branch-free, because the bytes are unpredictable. */
function putWord(out: Uint8Array, tagAt: number, value: Uint8Array, i: number): number {
  let at = tagAt + 1;
  let tag = 0;
  for (let bit = 0; bit < WORD; bit++) {
    const byte = value[i + bit] ?? 0;
    const one = byte === 0 ? 0 : 1;
    out[at] = byte;
    at += one;
    tag |= one << bit;
  }
  out[tagAt] = tag;
  return at;
}

function lowestBit(bits: number): number {
  return 31 - Math.clz32(bits & -bits);
}

/** Counts the consecutive all-zero words starting at `from`. */
function countZeroWords(value: Uint8Array, from: number, whole: number): number {
  const end = Math.min(whole, from + RUN_MAX * WORD);
  let at = from;
  while (at < end && value[at] === 0) at++;
  return Math.floor((at - from) / WORD);
}

/** Counts the consecutive words that do not contain a zero byte, starting at `from`. */
function countFullWords(value: Uint8Array, from: number, whole: number): number {
  const end = Math.min(whole, from + RUN_MAX * WORD);
  let at = from;
  while (at < end && value[at] !== 0) at++;
  return Math.floor((at - from) / WORD);
}

/** Reads the decoded length. Rejects a length that is too large for the input, since two bytes can encode at most one run of zeros. */
function readDecodedLength(sparse: Uint8Array): number {
  const length = u32At(sparse, 1);
  const most = (sparse.length - HEAD_BYTES) * ((RUN_MAX + 1) * (WORD / 2)) + WORD;
  invariant(sparse.length >= HEAD_BYTES && length <= most, 'sparse.length-possible', { length });
  return length;
}
