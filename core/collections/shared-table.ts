/**
 * A fixed-size hash table in memory that several threads share. Each key maps to a bucket of eight rows with its own
 * lock. A full bucket evicts the row with the earliest time. Only a key's seeded 53-bit hash is stored, so use the table
 * for limits, never to grant access.
 */
import type { Random } from '../clock.ts';

/** A missing row reads as `{ timeMs: -Infinity, value: 0 }`, and a row with that time is not stored. */
export interface SharedRow {
  timeMs: number;
  value: number;
}

const SEED_BYTES = 8;
const BUCKET_ROWS = 8;
/** The key's hash or 0, the time and the value. */
const ROW_CELLS = 3;
/** The first cell holds the lock. */
const BUCKET_CELLS = 1 + BUCKET_ROWS * ROW_CELLS;
/** A lock is held for a few instructions, so a waiter polls, and the holder never pays for a notification. */
const LOCK_POLL_MS = 0.02;

export function allocateTable(rows: number, random: Pick<Random, 'bytes'>): SharedArrayBuffer {
  const cells = Math.ceil(rows / BUCKET_ROWS) * BUCKET_CELLS;
  const memory = new SharedArrayBuffer(SEED_BYTES + cells * Float64Array.BYTES_PER_ELEMENT);
  new Uint8Array(memory).set(random.bytes(SEED_BYTES));
  return memory;
}

export class SharedTable {
  readonly #seed: Int32Array;
  readonly #cells: Float64Array;
  readonly #locks: Int32Array;
  readonly #row: SharedRow = { timeMs: -Infinity, value: 0 };

  constructor(memory: SharedArrayBuffer) {
    this.#seed = new Int32Array(memory, 0, 2);
    this.#cells = new Float64Array(memory, SEED_BYTES);
    this.#locks = new Int32Array(memory, SEED_BYTES);
  }

  /** Changes the key's row atomically. `change` must be short, and must neither keep the row nor use the table. */
  update<T>(key: string, change: (row: SharedRow) => T): T {
    const cells = this.#cells;
    const row = this.#row;
    const hash = this.#hash(key);
    const bucket = ((hash >>> 0) % (cells.length / BUCKET_CELLS)) * BUCKET_CELLS;
    const lock = 2 * bucket;
    while (Atomics.compareExchange(this.#locks, lock, 0, 1) !== 0)
      Atomics.wait(this.#locks, lock, 1, LOCK_POLL_MS);
    try {
      const at = this.#findRow(bucket, hash);
      const exists = cells[at] === hash;
      row.timeMs = exists ? (cells[at + 1] ?? 0) : -Infinity;
      row.value = exists ? (cells[at + 2] ?? 0) : 0;
      const result = change(row);
      if (row.timeMs > -Infinity) {
        cells[at] = hash;
        cells[at + 1] = row.timeMs;
        cells[at + 2] = row.value;
      } else if (exists) cells[at] = 0;
      return result;
    } finally {
      Atomics.store(this.#locks, lock, 0);
    }
  }

  /** Adds to a count of things in use, and returns the new count. The smallest count is evicted first. */
  add(key: string, change: number): number {
    return this.update(key, (row) => {
      row.value += change;
      row.timeMs = row.value > 0 ? row.value : -Infinity;
      return row.value;
    });
  }

  /** Returns the row with this hash, or else the row to replace. */
  #findRow(bucket: number, hash: number): number {
    const cells = this.#cells;
    let oldest = bucket + 1;
    let oldestMs = Infinity;
    for (let at = bucket + 1; at < bucket + BUCKET_CELLS; at += ROW_CELLS) {
      if (cells[at] === hash) return at;
      const timeMs = cells[at] === 0 ? -Infinity : (cells[at + 1] ?? 0);
      if (timeMs >= oldestMs) continue;
      oldest = at;
      oldestMs = timeMs;
    }
    return oldest;
  }

  #hash(key: string): number {
    let low = this.#seed[0] ?? 0;
    let high = this.#seed[1] ?? 0;
    for (let i = 0; i < key.length; i++) {
      low = Math.imul(low ^ key.charCodeAt(i), 0x85ebca6b);
      low ^= low >>> 15;
      high = Math.imul(high ^ low, 0xc2b2ae35);
      high ^= high >>> 13;
    }
    return (high >>> 11) * 2 ** 32 + (low >>> 0) || 1;
  }
}
