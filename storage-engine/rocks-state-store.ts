/**
 * The StateStore backed by RocksDB. Every value is encrypted on write and verified on every read, so the store never
 * serves a value with a flipped bit (which RocksDB's iterator would return) or a value stored under the wrong key.
 * Opening the store checks two things that RocksDB does not: that there are no gaps in the sequence of batches, and
 * that every required table file exists.
 */
import fs from 'node:fs';
import path from 'node:path';
import { compareBytes, freeBytes } from '../core/bytes.ts';
import { ParleyError } from '../core/errors.ts';
import { invariant } from '../core/invariant.ts';
import {
  FLUSH_EVERY_BATCHES,
  RING_SLOTS,
  findLastLoggedBatch,
  createRingEntry,
  ringRange,
  verifyRing,
} from './batch-ring.ts';
import {
  STATE_RANGE_LIMIT_MAX,
  STATE_RESERVED_PREFIX,
  type StateBatch,
  type StateEntry,
  type StateHealth,
  type StateOpenResult,
  type StateRange,
  type StateStore,
  type StateView,
} from './contract.ts';
import { Decryptor, Encryptor } from './envelope.ts';
import { KEY_DIRECTORY, getKeyFileName, type DataKey, type DataKeys } from './key-ring.ts';
import { checkKey, keyAfter } from './keys.ts';
import { RocksHandle } from './rocks-handle.ts';
import type { OpenRocks, RocksOperation } from './rocks.ts';
import { migrateStateStore } from './state-migration.ts';
import { storageError } from './storage-error.ts';

interface RocksStateStoreOptions {
  /** The result of calling loadRocks on this thread. */
  readonly openRocks: OpenRocks;
  /** Absolute path of the database's own directory. */
  readonly path: string;
  readonly keys: DataKeys;
  /**
   * Creates the data key for the lifetime of this process. Only this store encrypts with that key. Called once, after
   * RocksDB's lock is acquired and its files are verified, so that a failed startup does not leave a key behind.
   */
  readonly createDataKey: () => DataKey;
  readonly cacheBytes: number;
  readonly writeBufferBytes?: number | undefined;
  readonly compactionThreads?: number | undefined;
  /**
   * Called before migrating files written by an older server version. The migration takes as long as reading all of the
   * files.
   */
  readonly onMigrate: () => void;
}

/** Matches the second key in ` 8:516006[1 .. 505]['6A30' seq:1, type:1 .. '6A39' seq:505, type:1] …`. */
const LAST_KEY = /^ \d+:\d+\[.* \.\. '([0-9A-F]+)'/gm;
const CLEAR_KEYS_PER_BATCH = 4096;
/** The number of values to read at a time while migrating an older store. This amounts to a few MiB. */
const READ_AT_ONCE = 1024;
/** The maximum number of batches that can be in progress or queued, whether they come from the flusher, a merge or a clear. */
const WRITES_MAX = 16;
/**
 * If a forced flush has not finished after this many batches, the next batch waits for the flush, because the ring must
 * cover the whole log.
 */
const UNFLUSHED_BATCHES_MAX: number = RING_SLOTS - 1024;

export class RocksStateStore implements StateStore {
  readonly #handle: RocksHandle;
  readonly #options: RocksStateStoreOptions;
  readonly #path: string;
  readonly #decryptor: Decryptor;
  #dataKey: DataKey | undefined;
  /** Set once the store has been opened. */
  #encryptor: Encryptor | undefined;
  #writes: Promise<void> = Promise.resolve();
  #pendingWrites = 0;
  #lastBatch = 0;
  #flushedBatch = 0;
  #lastView = 0;
  #flushing: Promise<void> | undefined;

  constructor(options: RocksStateStoreOptions) {
    this.#options = options;
    this.#path = options.path;
    this.#decryptor = new Decryptor(options.keys);
    this.#handle = new RocksHandle(options.openRocks, options.path);
  }

  get health(): StateHealth {
    return this.#handle.health;
  }

  async open(): Promise<StateOpenResult> {
    try {
      await migrateStateStore(this.#path, {
        onStart: this.#options.onMigrate,
        check: (copy) => this.#readAll(copy),
      });
      return await this.#open();
    } catch (thrown) {
      throw thrown instanceof ParleyError ? this.#handle.fail(thrown) : thrown;
    }
  }

  close(): Promise<void> {
    return this.#handle.close();
  }

  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return (await this.getMany([key]))[0];
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    for (const key of keys) checkKey(key);
    if (keys.length === 0) return [];
    const sealed = await this.#handle.getMany(keys);
    return sealed.map((value, i) =>
      value === undefined ? undefined : this.#decrypt(keys[i] as Uint8Array, value),
    );
  }

  range(range: StateRange): Promise<StateEntry[]> {
    return this.#range(range);
  }

  async openView(): Promise<StateView> {
    const view = ++this.#lastView;
    await this.#handle.setView(view, true);
    return {
      range: (range) => this.#range(range, view),
      close: async () => {
        if (this.health === 'open') await this.#handle.setView(view, false);
      },
    };
  }

  newBatch(): StateBatch {
    this.#handle.assertOpen();
    invariant(this.#encryptor !== undefined, 'state.opened-before-written');
    return new RocksStateBatch(this.#encryptor, (batch, sync) => this.#write(batch, sync));
  }

  async clearRange(gte: Uint8Array, lt: Uint8Array): Promise<number> {
    let cleared = 0;
    let from = gte;
    for (;;) {
      const found = await this.#readEntries({ gte: from, lt, limit: CLEAR_KEYS_PER_BATCH }, false);
      if (found.length === 0) return cleared;
      const batch = this.newBatch();
      for (const { key } of found) batch.del(key);
      await batch.write({ sync: true });
      cleared += found.length;
      from = keyAfter(found.at(-1)?.key ?? from);
    }
  }

  /**
   * Compacts the entire store. This is necessary because large values are stored outside the tables, in files shared by
   * all keys, and a deleted value is only removed from disk once its file does not contain any other values. We compact
   * one table at a time, because each step blocks RocksDB's own compactions.
   */
  async compact(): Promise<void> {
    await this.#handle.flush();
    let gte: Uint8Array = Uint8Array.of(0);
    for (const last of parseLastKeys(this.#handle.getProperty('rocksdb.sstables'))) {
      const lt = keyAfter(last);
      await this.#handle.compactRange(gte, lt);
      gte = lt;
    }
    await this.#handle.compactRange(gte, Uint8Array.of(255));
  }

  /**
   * Creates a copy of the state store at `to`, which must not exist. The copy contains the current data up to a batch
   * boundary and shares this store's files. Opening it is like opening this store after a power failure.
   */
  async checkpoint(to: string): Promise<void> {
    await this.#handle.checkpoint(to);
  }

  async #open(): Promise<StateOpenResult> {
    fs.mkdirSync(this.#path, { recursive: true, mode: 0o700 });
    discardUnfinishedCreation(this.#path);
    const isNew = !fs.existsSync(path.join(this.#path, 'CURRENT'));
    // Read this first, because opening the database replays the logs and then removes them.
    const logged = lastLoggedBatch(this.#path);
    const { cacheBytes, writeBufferBytes, compactionThreads } = this.#options;
    this.#handle.open({ cacheBytes, writeBufferBytes, compactionThreads });
    this.#checkValueFiles();
    const ring = await this.#readEntries({ ...ringRange(), limit: RING_SLOTS }, true);
    this.#lastBatch = verifyRing(ring, this.#path, logged);
    // Opening replays RocksDB's log into a table file, so the log starts out empty.
    this.#flushedBatch = this.#lastBatch;
    this.#encryptor = new Encryptor(this.#getDataKey());
    return { isNew, lastBatch: this.#lastBatch };
  }

  #getDataKey(): DataKey {
    this.#dataKey ??= this.#options.createDataKey();
    return this.#dataKey;
  }

  /** Opens another directory with this store's settings, and decrypts every value in it. */
  async #readAll(directory: string): Promise<void> {
    const createDataKey = (): DataKey => this.#getDataKey();
    const store = new RocksStateStore({ ...this.#options, path: directory, createDataKey });
    try {
      await store.#open();
      const { gte, lt } = ringRange();
      await store.#readRange(Uint8Array.of(0), gte);
      await store.#readRange(lt, Uint8Array.of(255));
    } finally {
      await store.close();
    }
  }

  async #readRange(gte: Uint8Array, lt: Uint8Array): Promise<void> {
    for (let from: Uint8Array | undefined = gte; from !== undefined;) {
      const last: StateEntry | undefined = (
        await this.range({ gte: from, lt, limit: READ_AT_ONCE })
      ).at(-1);
      from = last === undefined ? undefined : keyAfter(last.key);
    }
  }

  async #range(range: StateRange, view?: number): Promise<StateEntry[]> {
    const sealed = await this.#readEntries(range, true, view);
    return sealed.map(({ key, value }) => ({ key, value: this.#decrypt(key, value) }));
  }

  async #readEntries(range: StateRange, values: boolean, view?: number): Promise<StateEntry[]> {
    const { gte, lt, reverse = false, limit = STATE_RANGE_LIMIT_MAX } = range;
    invariant(limit >= 1 && limit <= STATE_RANGE_LIMIT_MAX, 'state.range-limit', { limit });
    invariant(gte.length > 0 && lt.length > 0, 'state.range-bounds');
    if (compareBytes(gte, lt) >= 0) return [];
    return await this.#handle.range({ gte, lt, reverse, limit, values, view });
  }

  #decrypt(key: Uint8Array, sealed: Uint8Array): Uint8Array {
    const value = this.#decryptor.open(key, sealed);
    if (value !== undefined) return value;
    const number = this.#decryptor.findMissingKey(sealed);
    const why =
      number === undefined
        ? 'failed its integrity check and cannot be used; remove that directory'
        : `was encrypted with a missing data key; restore ${KEY_DIRECTORY}/${getKeyFileName({ purpose: 'state', number })} from a backup; if that file never existed, remove that directory`;
    throw this.#handle.fail(
      storageError(
        'corrupt',
        `a value in the state store ${this.#path} ${why} and restart to rebuild it from the log, or restore a backup if the log does not go back far enough`,
        { file: this.#path, prefix: key[0] ?? 0 },
      ),
    );
  }

  /** Batches are numbered and written in call order, one at a time. */
  #write(batch: RocksStateBatch, sync: boolean): Promise<void> {
    this.#handle.assertOpen();
    invariant(this.#pendingWrites < WRITES_MAX, 'state.writes-bounded');
    this.#pendingWrites++;
    const written = this.#writes.then(() => this.#writeNext(batch, sync));
    this.#writes = written.then(
      () => {
        this.#pendingWrites--;
      },
      () => {
        // The store is now suspect, so queued calls are rejected with the same error.
        this.#pendingWrites--;
      },
    );
    return written;
  }

  async #writeNext(batch: RocksStateBatch, sync: boolean): Promise<void> {
    if (this.#lastBatch + 1 - this.#flushedBatch > UNFLUSHED_BATCHES_MAX) await this.#flushing;
    const number = this.#lastBatch + 1;
    const ring = createRingEntry(number);
    const last = { key: Buffer.from(ring.key), value: Buffer.from(ring.value) };
    await this.#handle.write([...batch.sealed, last], { sync });
    for (const { value } of batch.sealed) if (value !== undefined) freeBytes(value);
    this.#lastBatch = number;
    const isDue = number - this.#flushedBatch >= FLUSH_EVERY_BATCHES;
    if (isDue && this.#flushing === undefined) this.#flushing = this.#flush(number);
  }

  async #flush(number: number): Promise<void> {
    try {
      await this.#handle.flush();
      this.#flushedBatch = number;
    } catch (thrown) {
      // The promise is not awaited. The handle records the error, and the next call on the store fails with it.
      if (!(thrown instanceof ParleyError)) throw thrown;
    } finally {
      this.#flushing = undefined;
    }
  }

  /**
   * RocksDB fails to open if a table file is missing, but does not notice a missing value file until it is first read.
   * RocksDB may already be rewriting value files, so a file only counts as missing if RocksDB still lists it.
   */
  #checkValueFiles(): void {
    for (const file of this.#listValueFiles()) {
      const full = path.join(this.#path, file);
      if (fs.existsSync(full) || !this.#listValueFiles().includes(file)) continue;
      throw storageError(
        'corrupt',
        `${full} is missing, so the state store cannot be used; restore the file, or remove ${this.#path} and restart to rebuild it from the log, or restore a backup if the log does not go back far enough`,
        { file: full },
      );
    }
  }

  #listValueFiles(): readonly string[] {
    const list = this.#handle.getProperty('rocksdb.sstables');
    const numbers = list.matchAll(/^blob_file_number: (\d+)/gm);
    return Array.from(numbers, ([, number = '']) => `${number.padStart(6, '0')}.blob`);
  }
}

class RocksStateBatch implements StateBatch {
  readonly #encryptor: Encryptor;
  readonly #write: (batch: RocksStateBatch, sync: boolean) => Promise<void>;
  readonly #encrypted: RocksOperation[] = [];
  #isWritten = false;
  #bytes = 0;

  constructor(sealer: Encryptor, write: (batch: RocksStateBatch, sync: boolean) => Promise<void>) {
    this.#encryptor = sealer;
    this.#write = write;
  }

  get operations(): number {
    return this.#encrypted.length;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get sealed(): readonly RocksOperation[] {
    return this.#encrypted;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    const own = this.#copyKey(key);
    this.#add(own, Buffer.from(this.#encryptor.seal(own, value)));
  }

  del(key: Uint8Array): void {
    this.#add(this.#copyKey(key), undefined);
  }

  write({ sync }: { readonly sync: boolean }): Promise<void> {
    invariant(!this.#isWritten, 'state.batch-used-once');
    this.#isWritten = true;
    return this.#write(this, sync);
  }

  #add(key: Buffer, value: Buffer | undefined): void {
    this.#encrypted.push({ key, value });
    this.#bytes += key.length + (value?.length ?? 0);
  }

  #copyKey(key: Uint8Array): Buffer {
    invariant(!this.#isWritten, 'state.batch-used-once');
    checkKey(key);
    invariant(key[0] !== STATE_RESERVED_PREFIX, 'state.prefix-not-reserved');
    return Buffer.from(key);
  }
}

/** Parses RocksDB's listing of all levels and returns the last keys of the tables on the lowest level, in ascending order. */
function parseLastKeys(list: string): Uint8Array[] {
  const levels = list.split(/^--- level/m).map((level) => [...level.matchAll(LAST_KEY)]);
  const lowest = levels.findLast((tables) => tables.length > 0) ?? [];
  return lowest.map(([, hex = '']) => Buffer.from(hex, 'hex'));
}

function lastLoggedBatch(directory: string): number {
  const logs = fs.readdirSync(directory).filter((name) => /^\d+\.log$/.test(name));
  return Math.max(
    0,
    ...logs.map((log) => findLastLoggedBatch(fs.readFileSync(path.join(directory, log)))),
  );
}

/** RocksDB writes its options file last, and the binding cannot open a database that was killed before then. */
function discardUnfinishedCreation(directory: string): void {
  const names = fs.readdirSync(directory);
  if (names.some((name) => /^OPTIONS-\d+$|\.(sst|blob)$/.test(name))) return;
  const logs = names.filter((name) => name.endsWith('.log'));
  if (logs.some((name) => fs.statSync(path.join(directory, name)).size > 0)) return;
  for (const name of [...logs, ...names.filter((each) => /^(CURRENT$|MANIFEST-)/.test(each))])
    fs.rmSync(path.join(directory, name));
}
