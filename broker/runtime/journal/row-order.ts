/**
 * The rows that a shard has appended since its last flush, in log order. This lets a reader outside the broker resume
 * exactly where it left off, regardless of which replica is the leader or when each replica flushes. Each row takes two
 * or three bytes at the end of a journal record.
 *
 * The data starts with a u32 row count, followed by two varints per row. The first is the difference between the row's
 * log index and that of the previous row (or the record's first entry). The second is the position of the row's
 * conversation in the record's list of conversations.
 */
import { u32At, toDataView } from '../../../core/bytes.ts';
import { invariant } from '../../../core/invariant.ts';

const ROWS_AT_FIRST = 64;
/** After a burst, buffers that have grown beyond this many rows are released. */
const ROWS_KEPT = 4096;
const VARINT_BYTES_MAX = 5;

export class RowOrder {
  #indexes = new Float64Array(ROWS_AT_FIRST);
  #positions = new Int32Array(ROWS_AT_FIRST);
  #sequences = new Float64Array(ROWS_AT_FIRST);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  add(index: number, place: number, sequence: number): void {
    const at = this.#size++;
    if (at === this.#positions.length) this.#resize(at * 2);
    this.#indexes[at] = index;
    this.#positions[at] = place;
    this.#sequences[at] = sequence;
  }

  clear(): void {
    this.#size = 0;
    if (this.#positions.length > ROWS_KEPT) this.#resize(ROWS_AT_FIRST);
  }

  indexAt(row: number): number {
    return this.#indexes[row] ?? 0;
  }
  positionAt(row: number): number {
    return this.#positions[row] ?? 0;
  }
  sequenceAt(row: number): number {
    return this.#sequences[row] ?? 0;
  }

  /** Returns the first row after the index, or `size` if there is none. */
  findFirstAfter(index: number): number {
    let [low, high] = [0, this.#size];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.indexAt(middle) > index) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  /** Returns the sequence number of each conversation's first row after the index, or 0, by the conversation's position. */
  listFirstSequences(after: number, conversations: number): Float64Array {
    const sequences = new Float64Array(conversations);
    for (let row = this.findFirstAfter(after); row < this.#size; row++)
      sequences[this.positionAt(row)] ||= this.sequenceAt(row);
    return sequences;
  }

  encode(firstIndex: number): Uint8Array {
    const bytes = new Uint8Array(4 + this.#size * 2 * VARINT_BYTES_MAX);
    toDataView(bytes).setUint32(0, this.#size, true);
    let at = 4;
    let before = firstIndex;
    for (let row = 0; row < this.#size; row++) {
      const index = this.indexAt(row);
      at = writeVarint(bytes, at, index - before);
      at = writeVarint(bytes, at, this.positionAt(row));
      before = index;
    }
    return bytes.subarray(0, at);
  }

  /**
   * `firstSequences` holds the sequence number of each conversation's first row in this journal record, indexed by the
   * conversation's position.
   */
  static decode(
    bytes: Uint8Array,
    firstIndex: number,
    firstSequences: readonly number[],
  ): RowOrder {
    const order = new RowOrder();
    const next = [...firstSequences];
    const rows = u32At(bytes, 0);
    let at = 4;
    let index = firstIndex;
    const varint = (): number => {
      let value = 0;
      for (let shift = 0; ; shift += 7) {
        const byte = bytes[at++];
        invariant(byte !== undefined, 'journal.order-whole', { rows });
        value += (byte & 127) * 2 ** shift;
        if (byte < 128) return value;
      }
    };
    for (let row = 0; row < rows; row++) {
      index += varint();
      const place = varint();
      const sequence = next[place] ?? 0;
      next[place] = sequence + 1;
      order.add(index, place, sequence);
    }
    return order;
  }

  #resize(rows: number): void {
    const kept = Math.min(rows, this.#size);
    const [indexes, places, sequences] = [this.#indexes, this.#positions, this.#sequences];
    this.#indexes = new Float64Array(rows);
    this.#positions = new Int32Array(rows);
    this.#sequences = new Float64Array(rows);
    this.#indexes.set(indexes.subarray(0, kept));
    this.#positions.set(places.subarray(0, kept));
    this.#sequences.set(sequences.subarray(0, kept));
  }
}

function writeVarint(bytes: Uint8Array, from: number, value: number): number {
  let at = from;
  let rest = value;
  while (rest >= 128) {
    bytes[at++] = (rest % 128) + 128;
    rest = Math.floor(rest / 128);
  }
  bytes[at++] = rest;
  return at;
}
