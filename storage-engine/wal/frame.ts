/**
 * The binary format of WAL records and the frames that contain them. A frame buffer is an ArrayBuffer that the store
 * loop fills and posts to the sync thread, which later hands it back. Its records are then read in place.
 *
 * All values are little-endian. A buffer starts with an 8-byte header: the u32 number of bytes used (including the
 * header) and the u32 record count. The records follow, aligned to 8 bytes:
 *
 *   Offset  Type      Field
 *   0       u32       payload length
 *   4       u8        version
 *   5       u8        kind
 *   6       u16       shard
 *   8       u64       index
 *   16      u64       term
 *   24      variable  payload, zero-padded to a multiple of 8 bytes
 */
import type { Index, ShardId, Term } from '../../core/ids.ts';
import { invariant } from '../../core/invariant.ts';
import { RECORD_KIND, type RecordKind, type WalRecord } from '../contract.ts';

export const FRAME_HEADER_BYTES = 8;
export const RECORD_HEADER_BYTES = 24;
const RECORD_VERSION = 1;
/** The initial capacity of a frame buffer. It doubles when a record does not fit. */
export const FRAME_CAPACITY_MIN: number = 1 << 18;
/** Buffers larger than this are not reused for the next frame. */
const FRAME_KEPT_BYTES_MAX: number = 1 << 22;
/** The maximum frame size. A store rejects commands with OVERLOADED long before reaching it. */
export const FRAME_BYTES_MAX: number = 1 << 28;

const U32 = 2 ** 32;
const KIND_MAX = RECORD_KIND.carried;

/** Fills frame buffers. Owns the buffer between `begin` and `take`. */
export class FrameWriter {
  #buffer: ArrayBuffer;
  #bytes: Uint8Array;
  #u32: Uint32Array;
  #used = FRAME_HEADER_BYTES;
  #records = 0;
  #spare: ArrayBuffer | undefined;

  constructor(capacity: number = FRAME_CAPACITY_MIN) {
    invariant(capacity >= 64 && capacity % 8 === 0, 'frame.capacity-aligned', { capacity });
    this.#buffer = new ArrayBuffer(capacity);
    this.#bytes = new Uint8Array(this.#buffer);
    this.#u32 = new Uint32Array(this.#buffer);
  }

  get records(): number {
    return this.#records;
  }

  /** The size of the frame so far in bytes, including its header. */
  get bytes(): number {
    return this.#used;
  }

  /** Appends a record, copies its payload, and returns the payload's offset in the buffer. */
  add(kind: RecordKind, shard: number, position: RecordPosition, payload: Uint8Array): number {
    const at = this.reserve(kind, shard, position, payload.length);
    this.#bytes.set(payload, at);
    return at;
  }

  /**
   * Appends a record and returns the offset of its payload, which the caller must write into `view(at, length)` before
   * calling `take`. The caller must write every byte, because the buffer still contains data from an earlier frame.
   */
  reserve(kind: RecordKind, shard: number, position: RecordPosition, length: number): number {
    const at = this.#used;
    const end = at + RECORD_HEADER_BYTES + alignTo8(length);
    if (end > this.#buffer.byteLength) this.#grow(end);
    const i = at >>> 2;
    this.#u32[i] = length;
    this.#u32[i + 1] = RECORD_VERSION | (kind << 8) | (shard << 16);
    this.#u32[i + 2] = position.index >>> 0;
    this.#u32[i + 3] = Math.floor(position.index / U32);
    this.#u32[i + 4] = position.term >>> 0;
    this.#u32[i + 5] = Math.floor(position.term / U32);
    // The padding is encrypted with the frame, so it must not contain an older frame's data.
    for (let k = at + RECORD_HEADER_BYTES + length; k < end; k++) this.#bytes[k] = 0;
    this.#used = end;
    this.#records++;
    return at + RECORD_HEADER_BYTES;
  }

  /** Returns a view of the buffer being filled. It is valid until the next call that may grow the buffer. */
  view(offset: number, length: number): Uint8Array {
    return this.#bytes.subarray(offset, offset + length);
  }

  /** Finishes the frame and transfers ownership of its buffer. The writer continues with a spare or a new buffer. */
  take(): ArrayBuffer {
    invariant(this.#records > 0, 'frame.not-empty');
    this.#u32[0] = this.#used;
    this.#u32[1] = this.#records;
    const full = this.#buffer;
    this.#reset(this.#spare ?? new ArrayBuffer(FRAME_CAPACITY_MIN));
    this.#spare = undefined;
    return full;
  }

  /**
   * Recycles a buffer that is no longer being read. If there is already a spare, we keep the larger of the two, because
   * otherwise every frame would have to grow from the minimum size and reallocate under load.
   */
  recycle(buffer: ArrayBuffer): void {
    const { byteLength } = buffer;
    if (byteLength < FRAME_CAPACITY_MIN || byteLength > FRAME_KEPT_BYTES_MAX) return;
    if (byteLength >= (this.#spare?.byteLength ?? 0)) this.#spare = buffer;
  }

  #reset(buffer: ArrayBuffer): void {
    this.#buffer = buffer;
    this.#bytes = new Uint8Array(buffer);
    this.#u32 = new Uint32Array(buffer);
    this.#used = FRAME_HEADER_BYTES;
    this.#records = 0;
  }

  #grow(needed: number): void {
    invariant(needed <= FRAME_BYTES_MAX, 'frame.bounded', { needed });
    let capacity = this.#buffer.byteLength;
    while (capacity < needed) capacity *= 2;
    const old = this.#bytes.subarray(0, this.#used);
    const records = this.#records;
    const used = this.#used;
    this.#reset(new ArrayBuffer(capacity));
    this.#bytes.set(old);
    this.#used = used;
    this.#records = records;
  }
}

/** A record's position in its shard's log. */
interface RecordPosition {
  readonly term: number;
  readonly index: number;
}

/** Returns the number of bytes used in a frame buffer, including its header. */
export function getFrameSize(frame: ArrayBuffer): number {
  return new Uint32Array(frame, 0, 1)[0] ?? 0;
}

/** Returns the used part of the buffer, which is what gets written to disk. */
export function getFrameBody(frame: ArrayBuffer): Uint8Array {
  return new Uint8Array(frame, 0, getFrameSize(frame));
}

/** Yields the records of a frame body in order, as views into it. The body must be 8-byte aligned. */
export function* readRecords(body: Uint8Array): Generator<WalRecord, void, undefined> {
  const view = new DataView(body.buffer, body.byteOffset, body.byteLength);
  const used = view.getUint32(0, true);
  const records = view.getUint32(4, true);
  invariant(used === body.byteLength, 'frame.length-matches', { used, have: body.byteLength });
  let at = FRAME_HEADER_BYTES;
  for (let i = 0; i < records; i++) {
    invariant(at + RECORD_HEADER_BYTES <= used, 'frame.record-head-inside', { at, used });
    const length = view.getUint32(at, true);
    const end = at + RECORD_HEADER_BYTES + alignTo8(length);
    invariant(end <= used, 'frame.record-inside', { at, length, used });
    yield readRecord(body, view, at, length);
    at = end;
  }
  invariant(at === used, 'frame.records-fill-it', { at, used });
}

/** Rounds up to a multiple of 8. */
export function alignTo8(bytes: number): number {
  return (bytes + 7) & ~7;
}

/** Reads the record whose header is at `at`. The caller has checked that it fits. */
export function readRecord(
  body: Uint8Array,
  view: DataView,
  at: number,
  length: number,
): WalRecord {
  const version = view.getUint8(at + 4);
  const kind = view.getUint8(at + 5);
  invariant(version === RECORD_VERSION, 'frame.record-version-known', { version });
  invariant(kind >= 1 && kind <= KIND_MAX, 'frame.record-kind-known', { kind });
  const start = at + RECORD_HEADER_BYTES;
  return {
    kind: kind as RecordKind,
    shard: view.getUint16(at + 6, true) as ShardId,
    index: readU64(view, at + 8) as Index,
    term: readU64(view, at + 16) as Term,
    payload: body.subarray(start, start + length),
  };
}

function readU64(view: DataView, at: number): number {
  const value = view.getUint32(at, true) + view.getUint32(at + 4, true) * U32;
  invariant(Number.isSafeInteger(value), 'frame.number-safe');
  return value;
}
