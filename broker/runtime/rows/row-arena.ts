/**
 * Stores rows without allocating an object per row. Each row is identified by a number that encodes its chunk and its
 * offset in that chunk. With 10^5 conversations, garbage collection of several hundred thousand long-lived views
 * accounted for a quarter of the cost of a send. A chunk is freed when its last row is released and is never
 * overwritten, so views returned to callers stay valid.
 */
import { invariant } from '../../../core/invariant.ts';
import { rowLengthAt } from '../../../core/commands/row.ts';

/** A row that starts at or beyond this offset in its chunk is copied into a chunk of its own. */
const SPAN = 2 ** 17;

export class RowArena {
  readonly #chunks: (Uint8Array | undefined)[] = [];
  /** The number of live rows in each chunk. */
  readonly #live: number[] = [];
  readonly #free: number[] = [];
  readonly #chunkIndexes = new Map<ArrayBufferLike, number>();
  // Consecutive rows are usually in the same chunk.
  #lastBuffer: ArrayBufferLike | undefined;
  #lastIndex = 0;

  /** Returns the row's position. Pass the position to `release` to release the row. */
  add(row: Uint8Array): number {
    const kept = row.byteOffset < SPAN ? row : row.slice();
    invariant(rowLengthAt(kept, 0) === row.length, 'row-arena.length-matches', () => ({
      bytes: row.length,
    }));
    const number = this.#getChunkIndex(kept.buffer);
    this.#live[number] = (this.#live[number] ?? 0) + 1;
    return number * SPAN + kept.byteOffset;
  }

  get(place: number): Uint8Array {
    const chunk = this.#getChunk(place);
    const at = place % SPAN;
    return chunk.subarray(at, at + rowLengthAt(chunk, at));
  }

  getLength(place: number): number {
    return rowLengthAt(this.#getChunk(place), place % SPAN);
  }

  release(place: number): void {
    const number = Math.floor(place / SPAN);
    const live = (this.#live[number] ?? 0) - 1;
    this.#live[number] = live;
    if (live > 0) return;
    const chunk = this.#chunks[number];
    invariant(chunk !== undefined && live === 0, 'row-arena.dropped-once', { place });
    this.#chunkIndexes.delete(chunk.buffer);
    if (this.#lastBuffer === chunk.buffer) this.#lastBuffer = undefined;
    this.#chunks[number] = undefined;
    this.#free.push(number);
  }

  get chunks(): number {
    return this.#chunkIndexes.size;
  }

  #getChunk(place: number): Uint8Array {
    const chunk = this.#chunks[Math.floor(place / SPAN)];
    invariant(chunk !== undefined, 'row-arena.chunk-exists', () => ({ place }));
    return chunk;
  }

  #getChunkIndex(buffer: ArrayBufferLike): number {
    if (buffer === this.#lastBuffer) return this.#lastIndex;
    let number = this.#chunkIndexes.get(buffer);
    if (number === undefined) {
      number = this.#free.pop() ?? this.#chunks.length;
      this.#chunks[number] = new Uint8Array(buffer);
      this.#live[number] = 0;
      this.#chunkIndexes.set(buffer, number);
    }
    this.#lastBuffer = buffer;
    this.#lastIndex = number;
    return number;
  }
}
