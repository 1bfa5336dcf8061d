/**
 * Little-endian readers and writers for the broker's binary formats (commands, rows, facts). Integers wider than 32
 * bits are stored as two u32 words and are at most 2^53 - 1 ("u53").
 */
import { invariant } from './invariant.ts';

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const HIGH = 2 ** 32;

export const EMPTY: Uint8Array = new Uint8Array(0);

export const POOL_BYTES = 32_768;
let pool = new ArrayBuffer(0);
let pooledBytes = 0;

/**
 * Returns zero-filled bytes from a shared chunk, which is several times cheaper than allocating a buffer. Use it only for
 * short-lived data that stays on this thread, because each result keeps its whole chunk alive.
 */
export function allocateTransient(length: number): Uint8Array {
  if (length > POOL_BYTES / 4) return new Uint8Array(length);
  if (pooledBytes + length > pool.byteLength) {
    pool = new ArrayBuffer(POOL_BYTES);
    pooledBytes = 0;
  }
  const bytes = new Uint8Array(pool, pooledBytes, length);
  pooledBytes += (length + 7) & ~7;
  return bytes;
}

/**
 * Frees a large buffer at once instead of at the next garbage collection, after which `bytes` is empty. The caller must
 * be its only owner. Views into a larger buffer are left alone.
 */
export function freeBytes(bytes: Uint8Array): void {
  if (bytes.length < POOL_BYTES / 4) return;
  const { buffer } = bytes;
  if (buffer instanceof ArrayBuffer && buffer.byteLength === bytes.length) buffer.transfer(0);
}

export function utf8(text: string): Uint8Array {
  return encoder.encode(text);
}

/** Decodes UTF-8. Throws TypeError on malformed input. */
export function text(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}

/** Returns undefined if the text is not valid JSON. */
export function tryParseJson(json: string): unknown {
  try {
    return JSON.parse(json);
  } catch {
    return undefined;
  }
}

export function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

/** Compares two arrays byte by byte and returns a negative number, 0 or a positive number. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const shared = Math.min(a.length, b.length);
  for (let i = 0; i < shared; i++) {
    const difference = (a[i] ?? 0) - (b[i] ?? 0);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

/** Encodes bytes as lowercase hex. Used to build map keys from raw IDs in places where an arena would be overkill. */
export function hex(bytes: Uint8Array): string {
  if (bytes.length * 2 === ID_DIGITS.length) return encodeIdAsHex(bytes);
  let out = '';
  for (const byte of bytes) out += HEX[byte] ?? '';
  return out;
}
const HEX: readonly string[] = Array.from({ length: 256 }, (_, i) =>
  i.toString(16).padStart(2, '0'),
);

const HEX_DIGITS = encoder.encode('0123456789abcdef');
const ID_DIGITS: number[] = Array.from({ length: 32 }, () => 0);

/** Concatenation would allocate a string per byte, and a map key would keep most of them alive. */
function encodeIdAsHex(id: Uint8Array): string {
  for (let i = 0; i < id.length; i++) {
    const byte = id[i] ?? 0;
    ID_DIGITS[2 * i] = HEX_DIGITS[byte >>> 4] ?? 0;
    ID_DIGITS[2 * i + 1] = HEX_DIGITS[byte & 15] ?? 0;
  }
  return String.fromCharCode.apply(null, ID_DIGITS);
}

export function isZero(bytes: Uint8Array): boolean {
  for (let i = 0; i < bytes.length; i++) if (bytes[i] !== 0) return false;
  return true;
}

export function readU53(view: DataView, at: number): number {
  return view.getUint32(at, true) + view.getUint32(at + 4, true) * HIGH;
}

// Equivalent read functions for byte arrays that do not have a DataView. Reads past the end return zeros.

export function u16At(bytes: Uint8Array, at: number): number {
  return (bytes[at] ?? 0) | ((bytes[at + 1] ?? 0) << 8);
}

export function u32At(bytes: Uint8Array, at: number): number {
  return (u16At(bytes, at) | (u16At(bytes, at + 2) << 16)) >>> 0;
}

export function u53At(bytes: Uint8Array, at: number): number {
  return u32At(bytes, at) + u32At(bytes, at + 4) * HIGH;
}

// Creating a DataView costs more than all the writes of a command. Writes past the end are ignored.

export function setU16At(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
}

export function setU32At(bytes: Uint8Array, at: number, value: number): void {
  setU16At(bytes, at, value & 0xffff);
  setU16At(bytes, at + 2, value >>> 16);
}

export function setU53At(bytes: Uint8Array, at: number, value: number): void {
  setU32At(bytes, at, value >>> 0);
  setU32At(bytes, at + 4, Math.floor(value / HIGH));
}

export function writeU53(view: DataView, at: number, value: number): void {
  view.setUint32(at, value >>> 0, true);
  view.setUint32(at + 4, Math.floor(value / HIGH), true);
}

export function toDataView(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/**
 * Writes to a buffer that grows as needed. `finish` returns a view of the written bytes, after which the writer must
 * not be used.
 */
export class ByteWriter {
  #bytes: Uint8Array;
  #view: DataView;
  #offset = 0;

  /** If given a buffer instead of a size, writes into that buffer until it is full. */
  constructor(room: number | Uint8Array = 256) {
    this.#bytes = typeof room === 'number' ? new Uint8Array(room) : room;
    this.#view = toDataView(this.#bytes);
  }

  get length(): number {
    return this.#offset;
  }

  u8(value: number): this {
    const at = this.#reserve(1);
    this.#view.setUint8(at, value);
    return this;
  }

  u16(value: number): this {
    const at = this.#reserve(2);
    this.#view.setUint16(at, value, true);
    return this;
  }

  u32(value: number): this {
    const at = this.#reserve(4);
    this.#view.setUint32(at, value, true);
    return this;
  }

  u53(value: number): this {
    invariant(value >= 0 && value <= Number.MAX_SAFE_INTEGER, 'bytes.u53-range', { value });
    const at = this.#reserve(8);
    writeU53(this.#view, at, value);
    return this;
  }

  /** Writes bytes without a length prefix, for when the reader knows the length. */
  raw(bytes: Uint8Array): this {
    const at = this.#reserve(bytes.length);
    this.#bytes.set(bytes, at);
    return this;
  }

  /** Writes a u32 length followed by the bytes. */
  bytes(bytes: Uint8Array): this {
    return this.u32(bytes.length).raw(bytes);
  }

  text(value: string): this {
    return this.bytes(utf8(value));
  }

  finish(): Uint8Array {
    return this.#bytes.subarray(0, this.#offset);
  }

  /** May replace the buffer, so call this before accessing the view. */
  #reserve(count: number): number {
    const at = this.#offset;
    this.#offset = at + count;
    if (this.#offset > this.#bytes.length) {
      const grown = new Uint8Array(Math.max(this.#offset, this.#bytes.length * 2));
      grown.set(this.#bytes);
      this.#bytes = grown;
      this.#view = toDataView(grown);
    }
    return at;
  }
}

/** Reads data written by ByteWriter. Returned bytes are views of the input, never copies. */
export class ByteReader {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  #offset: number;

  constructor(bytes: Uint8Array, at = 0) {
    this.#bytes = bytes;
    this.#view = toDataView(bytes);
    this.#offset = at;
  }

  get position(): number {
    return this.#offset;
  }

  get remaining(): number {
    return this.#bytes.length - this.#offset;
  }

  u8(): number {
    return this.#view.getUint8(this.#advance(1));
  }

  u16(): number {
    return this.#view.getUint16(this.#advance(2), true);
  }

  u32(): number {
    return this.#view.getUint32(this.#advance(4), true);
  }

  u53(): number {
    return readU53(this.#view, this.#advance(8));
  }

  raw(count: number): Uint8Array {
    const at = this.#advance(count);
    return this.#bytes.subarray(at, at + count);
  }

  bytes(): Uint8Array {
    return this.raw(this.u32());
  }

  text(): string {
    return text(this.bytes());
  }

  rest(): Uint8Array {
    return this.raw(this.remaining);
  }

  /**
   * Reads `count` items, each at least `bytesEach` bytes long. If that many items cannot fit in the remaining input,
   * the call fails before allocating any memory.
   */
  list<T>(count: number, bytesEach: number, read: () => T): T[] {
    const { remaining } = this;
    invariant(count * bytesEach <= remaining, 'bytes.list-fits', () => ({ count, remaining }));
    return Array.from({ length: count }, read);
  }

  #advance(count: number): number {
    const at = this.#offset;
    invariant(at + count <= this.#bytes.length, 'bytes.read-past-end', () => ({
      at,
      count,
      length: this.#bytes.length,
    }));
    this.#offset = at + count;
    return at;
  }
}
