/**
 * RocksDB as the state store asks it. Tests put doubles in its place.
 *
 * It is written from the thread that opened it, by transactions that the binding commits on a thread of
 * its own. It is read on a second thread (rocks-read-thread.ts): the binding's ranges, and whatever is
 * in its cache, are read on the calling thread.
 */
import type { RocksDatabase, Transaction } from '@harperfast/rocksdb-js';
import type { StateEntry } from './contract.ts';
import { bufferOf, loadBinding, type RocksOptions } from './rocks-database.ts';
import { RocksReads, type RocksRange } from './rocks-reads.ts';

/** A deletion has no value. */
export interface RocksOperation {
  readonly key: Buffer;
  readonly value: Buffer | undefined;
}

export interface Rocks {
  /** In the order of the keys; undefined for absent ones. One snapshot. */
  getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]>;
  /** One snapshot. */
  range(range: RocksRange): Promise<StateEntry[]>;
  /** Ranges that name the number see what is stored when it is opened, until it is closed. */
  setView(number: number, isOpen: boolean): Promise<void>;
  /** All or nothing. With `sync` it is durable when the promise resolves. */
  write(operations: readonly RocksOperation[], options: { readonly sync: boolean }): Promise<void>;
  /** Writes what is in memory into files, so that the log begins anew. */
  flush(): Promise<void>;
  /** Rewrites every table of the range, the lowest level included, and the values that lie beside them. */
  compactRange(gte: Uint8Array, lt: Uint8Array): Promise<void>;
  /** A database of its own with what is in this one now, by hard links where the file system has them. */
  checkpoint(path: string): Promise<void>;
  /** Empty if RocksDB does not know it. */
  property(name: string): string;
  /** Nothing may be in flight but a compaction, which rejects. */
  close(): Promise<void>;
}

/** Throws the binding's own errors; RocksHandle says what they mean. */
export type OpenRocks = (path: string, options: RocksOptions) => Rocks;

/** `code` of the error with which a second owner in the same process is refused. */
export const OPEN_HERE = 'OPEN_IN_THIS_PROCESS';

const OWNER = Buffer.from('owner');

/** How long handing over a batch may hold the loop, and the most that this grows to while the loop is busy. */
const SLICE_MS = 2;
const SLICE_MS_MAX = 20;

/**
 * Loads the binding in this thread. Main calls it once at start, so that a machine without a binary is
 * told so before anything else happens.
 */
export function loadRocks(): OpenRocks {
  const openDatabase = loadBinding();
  return (path, options) => {
    const database = openDatabase(path, options);
    // Another opening in this process has only got a share: it takes this lock to own the database.
    if (database.tryLock(OWNER)) return new BoundRocks(database, new RocksReads(path, options));
    database.close();
    throw Object.assign(new Error(`${path} is open in this process`), { code: OPEN_HERE });
  };
}

class BoundRocks implements Rocks {
  readonly #database: RocksDatabase;
  readonly #reads: RocksReads;

  constructor(database: RocksDatabase, reads: RocksReads) {
    this.#database = database;
    this.#reads = reads;
  }

  getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return this.#reads.getMany(keys);
  }

  range(range: RocksRange): Promise<StateEntry[]> {
    return this.#reads.range(range);
  }

  setView(number: number, isOpen: boolean): Promise<void> {
    return this.#reads.setView(number, isOpen);
  }

  async write(operations: readonly RocksOperation[], { sync }: { sync: boolean }): Promise<void> {
    await this.#database.transaction((transaction) => stage(transaction, operations), {
      disableSnapshot: true,
    });
    if (sync) await this.#database.syncWal();
  }

  flush(): Promise<void> {
    // Without this option RocksDB would wait until the flush delays no write, which may be for ever.
    return this.#database.flush({ allowWriteStall: true });
  }

  compactRange(gte: Uint8Array, lt: Uint8Array): Promise<void> {
    return this.#database.compact({ start: bufferOf(gte), end: bufferOf(lt), bottommost: true });
  }

  async checkpoint(path: string): Promise<void> {
    // It flushes by itself too, but would wait until that delays no write.
    await this.flush();
    await this.#database.createCheckpoint(path);
  }

  property(name: string): string {
    return this.#database.getDBProperty(name) ?? '';
  }

  async close(): Promise<void> {
    await this.#reads.close();
    try {
      // Closing flushes as well, but on the calling thread.
      await this.flush();
    } finally {
      this.#database.close();
    }
  }
}

/**
 * Hands a batch over, which takes the calling thread some µs an operation, and tens of ms for a large one. So
 * its loop runs in between. The next slice is as long as that turn of the loop was: neither can starve the
 * other.
 */
async function stage(
  transaction: Transaction,
  operations: readonly RocksOperation[],
): Promise<void> {
  let untilMs = performance.now() + SLICE_MS;
  for (const { key, value } of operations) {
    if (value === undefined) transaction.removeSync(key);
    else transaction.putSync(key, value);
    const endedMs = performance.now();
    if (endedMs < untilMs) continue;
    await new Promise(setImmediate);
    const begunMs = performance.now();
    untilMs = begunMs + Math.min(Math.max(begunMs - endedMs, SLICE_MS), SLICE_MS_MAX);
  }
}
