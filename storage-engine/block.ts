/**
 * A block stores 1 to 64 consecutive rows of a conversation under a single key and in a single envelope. This module
 * treats rows as opaque bytes. All values are little-endian.
 *
 *   Offset  Type      Field
 *   0       u8        version
 *   1       u8        codec (0 for none)
 *   2       u16       number of rows
 *   4       u32       total size of the rows
 *   8       u64       first sequence number
 *   16      u32 each  length of each row
 *
 * The concatenated rows follow the lengths.
 */
import { readU53, toDataView, writeU53 } from '../core/bytes.ts';
import type { Sequence } from '../core/ids.ts';
import { invariant } from '../core/invariant.ts';

const BLOCK_VERSION = 1;
export const BLOCK_ROWS_MAX = 64;
/** The maximum size of a multi-row block. A single-row block may be larger. */
export const BLOCK_BYTES_MAX = 65_536;

const HEAD_BYTES = 16;
const CODEC_NONE = 0;

/** A block ready to be stored under blockKey(bucket, conversation, first). */
interface PackedBlock {
  readonly first: Sequence;
  readonly rows: number;
  readonly value: Uint8Array;
}

/** Rows of a decoded block, as views into the value. */
export class BlockView {
  readonly first: Sequence;
  readonly rows: number;
  readonly #value: Uint8Array;
  /** Row i occupies [starts[i], starts[i + 1]). */
  readonly #starts: Uint32Array;

  constructor(value: Uint8Array) {
    const view = toDataView(value);
    invariant(value.length >= HEAD_BYTES, 'block.head-complete', { bytes: value.length });
    invariant(value[0] === BLOCK_VERSION, 'block.version-known', { version: value[0] ?? -1 });
    invariant(value[1] === CODEC_NONE, 'block.codec-known', { codec: value[1] ?? -1 });
    this.rows = view.getUint16(2, true);
    invariant(this.rows >= 1 && this.rows <= BLOCK_ROWS_MAX, 'block.row-count', {
      rows: this.rows,
    });
    this.first = readU53(view, 8) as Sequence;
    invariant(this.first >= 1, 'block.first-sequence');
    this.#value = value;
    this.#starts = new Uint32Array(this.rows + 1);
    let at = HEAD_BYTES + 4 * this.rows;
    for (let i = 0; i < this.rows; i++) {
      this.#starts[i] = at;
      at += view.getUint32(HEAD_BYTES + 4 * i, true);
    }
    this.#starts[this.rows] = at;
    invariant(at === value.length, 'block.rows-fill-it', { at, bytes: value.length });
    invariant(at - HEAD_BYTES - 4 * this.rows === view.getUint32(4, true), 'block.row-bytes-match');
  }

  /** The sequence number of the last row. */
  get last(): Sequence {
    return (this.first + this.rows - 1) as Sequence;
  }

  /** Returns the row at a 0-based index in the block. */
  row(i: number): Uint8Array {
    const start = this.#starts[i];
    const end = this.#starts[i + 1];
    invariant(start !== undefined && end !== undefined, 'block.row-inside', { i });
    return this.#value.subarray(start, end);
  }

  /** Returns all rows in order. */
  allRows(): Uint8Array[] {
    return Array.from({ length: this.rows }, (_, i) => this.row(i));
  }

  /** Returns the row with this sequence number, or undefined if it is not in this block. */
  rowAt(sequence: number): Uint8Array | undefined {
    const i = sequence - this.first;
    return i >= 0 && i < this.rows ? this.row(i) : undefined;
  }
}

export function decodeBlock(value: Uint8Array): BlockView {
  return new BlockView(value);
}

/** Allocates memory for a block. The memory does not need to be zeroed. */
type BlockAllocator = (bytes: number) => Uint8Array;

const allocateBlock: BlockAllocator = (bytes) => new Uint8Array(bytes);

/**
 * Reuses the same buffer for every block. Only for callers that finish with each block before creating the next. With
 * many small blocks, allocating a buffer for each one costs a third as much as encrypting it.
 */
export function createReusingAllocator(): BlockAllocator {
  let space = new Uint8Array(BLOCK_BYTES_MAX);
  return (bytes) => {
    if (bytes > space.length) space = new Uint8Array(2 * bytes);
    return space.subarray(0, bytes);
  };
}

/** Encodes consecutive rows as one block, starting at sequence number `first`. The rows must fit in a block. */
export function encodeBlock(
  first: number,
  rows: readonly Uint8Array[],
  space: BlockAllocator = allocateBlock,
): Uint8Array {
  const count = rows.length;
  invariant(count >= 1 && count <= BLOCK_ROWS_MAX, 'block.row-count', { rows: count });
  let rowBytes = 0;
  for (let i = 0; i < count; i++) rowBytes += rows[i]?.length ?? 0;
  const bodyAt = HEAD_BYTES + 4 * count;
  invariant(count === 1 || bodyAt + rowBytes <= BLOCK_BYTES_MAX, 'block.fits', { rowBytes });
  const value = space(bodyAt + rowBytes);
  const view = toDataView(value);
  value[0] = BLOCK_VERSION;
  value[1] = CODEC_NONE;
  view.setUint16(2, count, true);
  view.setUint32(4, rowBytes, true);
  writeU53(view, 8, first);
  let at = bodyAt;
  for (let i = 0; i < count; i++) {
    const row = rows[i] as Uint8Array;
    view.setUint32(HEAD_BYTES + 4 * i, row.length, true);
    value.set(row, at);
    at += row.length;
  }
  return value;
}

/** Lazily packs consecutive rows into as few blocks as the limits allow, starting at sequence number `first`. */
export function* packBlocks(
  first: number,
  rows: readonly Uint8Array[],
  space: BlockAllocator = allocateBlock,
): Generator<PackedBlock, void> {
  let from = 0;
  while (from < rows.length) {
    let to = from;
    let bytes = HEAD_BYTES;
    while (to < rows.length && to - from < BLOCK_ROWS_MAX) {
      bytes += 4 + (rows[to]?.length ?? 0);
      if (bytes > BLOCK_BYTES_MAX && to > from) break;
      to++;
    }
    const part = to - from === rows.length ? rows : rows.slice(from, to);
    const value = encodeBlock(first + from, part, space);
    yield { first: (first + from) as Sequence, rows: part.length, value };
    from = to;
  }
}

/**
 * Repacks consecutive blocks (encoded values, oldest first) into new blocks that contain the same rows. The caller must
 * write the new blocks and, in the same batch, delete any old keys whose first sequence number does not match a new
 * block.
 */
export function mergeBlocks(values: readonly Uint8Array[]): PackedBlock[] {
  const rows: Uint8Array[] = [];
  let first = 0;
  for (const value of values) {
    const block = decodeBlock(value);
    if (rows.length === 0) first = block.first;
    invariant(block.first === first + rows.length, 'block.rows-dense', { first: block.first });
    rows.push(...block.allRows());
  }
  return [...packBlocks(first, rows)];
}
