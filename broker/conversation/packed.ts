/**
 * Integer encoding for packed units. Sequence numbers, timestamps and indexes are stored in 48 bits ("u48"). A sequence
 * number needs at most 40 bits, and 48 bits is enough for millisecond timestamps until the year 10889.
 */
import { u32At } from '../../core/bytes.ts';
import { invariant } from '../../core/invariant.ts';

export const U48_MAX: number = 2 ** 48 - 1;
const HIGH = 2 ** 32;

/** A region of memory that holds packed bytes, exposed as several views of one buffer. */
export interface Chunk {
  readonly bytes: Uint8Array;
  readonly view: DataView;
}

export function toChunk(bytes: Uint8Array): Chunk {
  return { bytes, view: new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength) };
}

export function readU48(view: DataView, at: number): number {
  return view.getUint32(at, true) + view.getUint16(at + 4, true) * HIGH;
}

export function writeU48(view: DataView, at: number, value: number): void {
  invariant(value >= 0 && value <= U48_MAX, 'packed.u48-range', () => ({ value }));
  view.setUint32(at, value >>> 0, true);
  view.setUint16(at + 4, Math.floor(value / HIGH), true);
}

/** Whether two 16-byte IDs are equal. */
export function isSameIdAt(a: Uint8Array, aAt: number, b: Uint8Array, bAt: number): boolean {
  for (let i = 0; i < 16; i++) if (a[aAt + i] !== b[bAt + i]) return false;
  return true;
}

/** A 16-byte ID stored as four words, so that lookups do not allocate. Each caller reuses one instance. */
export class IdWords {
  k0 = 0;
  k1 = 0;
  k2 = 0;
  k3 = 0;

  read(bytes: Uint8Array, at: number): this {
    this.k0 = u32At(bytes, at);
    this.k1 = u32At(bytes, at + 4);
    this.k2 = u32At(bytes, at + 8);
    this.k3 = u32At(bytes, at + 12);
    return this;
  }

  equals(view: DataView, at: number): boolean {
    return (
      view.getUint32(at + 12, true) === this.k3 &&
      view.getUint32(at + 8, true) === this.k2 &&
      view.getUint32(at + 4, true) === this.k1 &&
      view.getUint32(at, true) === this.k0
    );
  }
}

/** Placeholder chunk that a cursor points to until it is first used. */
export const EMPTY_CHUNK: Chunk = toChunk(new Uint8Array(0));
