/**
 * The RocksDB interface that the state store uses. Tests replace it with fakes.
 *
 * Writes come from the thread that opened the database, as transactions that the binding commits on its own thread.
 * Reads run on a second thread (rocks-read-thread.ts), because the binding performs range reads and cache hits on the
 * calling thread.
 */
import type { RocksDatabase, Transaction } from '@harperfast/rocksdb-js';
import type { StateEntry } from './contract.ts';
import { toBuffer, loadBinding, type RocksOptions } from './rocks-database.ts';
import { RocksReader, type RocksRange } from './rocks-reader.ts';

/** An undefined `value` means that the key is deleted. */
export interface RocksOperation {
  readonly key: Buffer;
  readonly value: Buffer | undefined;
}

export interface Rocks {
  /** Returns the values in the order of `keys`, with undefined for absent keys. Reads from a single snapshot. */
  getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]>;
  /** Reads from a single snapshot. */
  range(range: RocksRange): Promise<StateEntry[]>;
  /**
   * Opens or closes a view. Until the view is closed, range reads that specify its number see the data as it was when
   * the view was opened.
   */
  setView(number: number, isOpen: boolean): Promise<void>;
  /** Writes the operations atomically. If `sync` is set, the write is durable when the promise resolves. */
  write(operations: readonly RocksOperation[], options: { readonly sync: boolean }): Promise<void>;
  /** Flushes the in-memory data to table files, so that RocksDB can start a new log. */
  flush(): Promise<void>;
  /** Rewrites every table in the range, including the lowest level, and the values stored outside those tables. */
  compactRange(gte: Uint8Array, lt: Uint8Array): Promise<void>;
  /** Creates a separate database with the current contents, using hard links if the file system supports them. */
  checkpoint(path: string): Promise<void>;
  /** Returns an empty string if RocksDB does not recognize the property. */
  getProperty(name: string): string;
  /** There must not be any calls in flight, except for a compaction, which will reject. */
  close(): Promise<void>;
}

/** Throws the binding's own errors, which RocksHandle interprets. */
export type OpenRocks = (path: string, options: RocksOptions) => Rocks;

/** The error `code` used when the database is already open elsewhere in this process. */
export const ALREADY_OPEN = 'OPEN_IN_THIS_PROCESS';

const OWNER = Buffer.from('owner');

/** How long staging a batch may block the event loop. While the loop is busy, this limit grows up to SLICE_MS_MAX. */
const SLICE_MS = 2;
const SLICE_MS_MAX = 20;

/**
 * Loads the binding in this thread. The main thread calls this once at startup, so that a missing binary is reported
 * before anything else happens.
 */
export function loadRocks(): OpenRocks {
  const openDatabase = loadBinding();
  return (path, options) => {
    const database = openDatabase(path, options);
    // Opening the database a second time in the same process just returns the shared instance, so we use this lock to
    // determine ownership.
    if (database.tryLock(OWNER)) return new NativeRocks(database, new RocksReader(path, options));
    database.close();
    throw Object.assign(new Error(`${path} is open in this process`), { code: ALREADY_OPEN });
  };
}

class NativeRocks implements Rocks {
  readonly #database: RocksDatabase;
  readonly #reader: RocksReader;

  constructor(database: RocksDatabase, reads: RocksReader) {
    this.#database = database;
    this.#reader = reads;
  }

  getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    return this.#reader.getMany(keys);
  }

  range(range: RocksRange): Promise<StateEntry[]> {
    return this.#reader.range(range);
  }

  setView(number: number, isOpen: boolean): Promise<void> {
    return this.#reader.setView(number, isOpen);
  }

  async write(operations: readonly RocksOperation[], { sync }: { sync: boolean }): Promise<void> {
    await this.#database.transaction((transaction) => stageBatch(transaction, operations), {
      disableSnapshot: true,
    });
    if (sync) await this.#database.syncWal();
  }

  flush(): Promise<void> {
    // Without this option, RocksDB would wait until it could flush without delaying writes, which might never happen.
    return this.#database.flush({ allowWriteStall: true });
  }

  compactRange(gte: Uint8Array, lt: Uint8Array): Promise<void> {
    return this.#database.compact({ start: toBuffer(gte), end: toBuffer(lt), bottommost: true });
  }

  async checkpoint(path: string): Promise<void> {
    // Flush explicitly first. Creating a checkpoint also triggers a flush, but that one would wait until it could run
    // without delaying writes.
    await this.flush();
    await this.#database.createCheckpoint(path);
  }

  getProperty(name: string): string {
    return this.#database.getDBProperty(name) ?? '';
  }

  async close(): Promise<void> {
    await this.#reader.close();
    try {
      // Flush explicitly first, because the flush triggered by closing would block the calling thread.
      await this.flush();
    } finally {
      this.#database.close();
    }
  }
}

/**
 * Stages a batch in the transaction. This costs the calling thread a few µs per operation, or tens of ms for a large
 * batch, so the function yields to the event loop between slices. Each slice lasts as long as the preceding event loop
 * iteration, so neither can starve the other.
 */
async function stageBatch(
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
