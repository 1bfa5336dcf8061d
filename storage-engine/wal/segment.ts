/**
 * The WAL is stored in segment files, named `wal/<id, 12 digits>.wal` with consecutive IDs. A process only appends to
 * segments that it created itself, using its own data key. Each header links the segment to the previous one and
 * records where that one ended, so any torn tail in the previous segment is permanently excluded.
 *
 * All values in the header are little-endian.
 *
 *   Offset  Type      Field
 *   0       4 bytes   'PWS1'
 *   4       u8        version
 *   8       u64       segment ID
 *   16      u32       data key number
 *   24      u64       creation time in ms
 *   32      u64       end offset of the previous segment
 *   40      u64       number of frames in the previous segment
 *   48      12 bytes  zero
 *   60      u32       CRC-32 of the preceding bytes
 *
 * Frames follow the header. The first frame carries over the state that each shard needs (carried, hardState and
 * snapshot records), so that older segments can be removed.
 */
import { crc32 } from 'node:zlib';
import { readU53, toDataView, writeU53 } from '../../core/bytes.ts';

export const SEGMENT_HEADER_BYTES = 64;
const SEGMENT_VERSION = 1;
export const WAL_DIRECTORY = 'wal';

export interface SegmentHeader {
  readonly id: number;
  readonly keyNumber: number;
  readonly createdMs: number;
  /** The end offset and frame count of the previous segment (id - 1). Both are 0 if there is none. */
  readonly previousEndOffset: number;
  readonly previousFrames: number;
}

const MAGIC = 0x31535750;
const NAME = /^(\d{12})\.wal$/;

export function segmentPath(id: number): string {
  return `${WAL_DIRECTORY}/${String(id).padStart(12, '0')}.wal`;
}

/** Returns the segment IDs in a directory listing, in ascending order. */
export function parseSegmentIds(names: readonly string[]): number[] {
  const ids: number[] = [];
  for (const name of names) {
    const match = NAME.exec(name);
    if (match !== null) ids.push(Number(match[1]));
  }
  return ids.sort((a, b) => a - b);
}

export function encodeSegmentHeader(head: SegmentHeader): Uint8Array {
  const bytes = new Uint8Array(SEGMENT_HEADER_BYTES);
  const view = toDataView(bytes);
  view.setUint32(0, MAGIC, true);
  bytes[4] = SEGMENT_VERSION;
  writeU53(view, 8, head.id);
  view.setUint32(16, head.keyNumber, true);
  writeU53(view, 24, head.createdMs);
  writeU53(view, 32, head.previousEndOffset);
  writeU53(view, 40, head.previousFrames);
  view.setUint32(60, crc32(bytes.subarray(0, 60)), true);
  return bytes;
}

/** Returns the header, or undefined if it is incomplete or damaged. */
export function decodeSegmentHeader(bytes: Uint8Array): SegmentHeader | undefined {
  if (bytes.length < SEGMENT_HEADER_BYTES) return undefined;
  const view = toDataView(bytes);
  const isWhole = view.getUint32(60, true) === crc32(bytes.subarray(0, 60));
  if (!isWhole || view.getUint32(0, true) !== MAGIC || bytes[4] !== SEGMENT_VERSION)
    return undefined;
  return {
    id: readU53(view, 8),
    keyNumber: view.getUint32(16, true),
    createdMs: readU53(view, 24),
    previousEndOffset: readU53(view, 32),
    previousFrames: readU53(view, 40),
  };
}
