/**
 * The simulator's StateStore. A StateMedium is the underlying disk and outlives the process. After a power failure, any
 * subset of the unsynced batches may survive, in order, as can happen with RocksDB when its log has a hole. On open,
 * this store verifies the ring buffer of recent batches, just like the real store.
 */
import type { Random } from '../core/clock.ts';
import { compareBytes } from '../core/bytes.ts';
import type { ParleyError } from '../core/errors.ts';
import { invariant } from '../core/invariant.ts';
import { RING_SLOTS, createRingEntry, ringRange, verifyRing } from './batch-ring.ts';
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
import { checkKey, keyAfter } from './keys.ts';
import { storageError } from './storage-error.ts';

/** Fault injection hooks for a simulated store. A hook may throw to fail the call, which marks the store as suspect. */
interface StateFaults {
  beforeRead?(): void;
  beforeWrite?(batch: number): void;
}

type Operation = { readonly key: string; readonly value: Uint8Array | undefined };
type PendingBatch = { readonly operations: readonly Operation[] };
type Snapshot = {
  readonly names: readonly string[];
  readonly contents: ReadonlyMap<string, Uint8Array>;
};

const CLEAR_KEYS_PER_BATCH = 4096;

/** The storage medium: the durable data, plus the batches written since the last sync. */
export class StateMedium {
  readonly #durable = new Map<string, Uint8Array>();
  #pending: PendingBatch[] = [];
  #exists = false;
  #generation = 0;
  readonly #corrupted = new Set<string>();
  faults: StateFaults = {};

  get exists(): boolean {
    return this.#exists;
  }

  /** The crash count. A store opened before the last crash is unusable. */
  get life(): number {
    return this.#generation;
  }

  create(): void {
    this.#exists = true;
  }

  /** Returns all data visible to a process. The store sorts it later. */
  getContents(): Map<string, Uint8Array> {
    const contents = new Map(this.#durable);
    for (const batch of this.#pending) applyBatch(contents, batch);
    return contents;
  }

  append(batch: PendingBatch): void {
    if (this.#corrupted.size > 0)
      for (const { key } of batch.operations) this.#corrupted.delete(key);
    this.#pending.push(batch);
  }

  /** There is a single log, so a sync covers all earlier batches. */
  sync(): void {
    for (const batch of this.#pending) applyBatch(this.#durable, batch);
    this.#pending = [];
  }

  /** Simulates a power failure. Each unsynced batch is kept or lost independently, and the surviving batches stay in order. */
  crash(random: Random): void {
    this.#generation++;
    for (const batch of this.#pending) if (random.unit() < 0.5) applyBatch(this.#durable, batch);
    this.#pending = [];
  }

  /** Simulates a process crash without a power failure. */
  kill(): void {
    this.#generation++;
  }

  /** Corrupts a value, so that reading it marks the store as suspect. A later put replaces the corrupt value. */
  corrupt(key: Uint8Array): void {
    this.#corrupted.add(encodeKey(key));
  }

  /** True if the value stored under this key fails its integrity check. */
  isCorrupted(key: Uint8Array): boolean {
    return this.#corrupted.size > 0 && this.#corrupted.has(encodeKey(key));
  }
}

interface MemoryStateStoreOptions {
  readonly medium: StateMedium;
  /** Runs the callback in a later event loop iteration, when a read or write of the medium completes. */
  readonly defer?: (run: () => void) => void;
}

export class MemoryStateStore implements StateStore {
  readonly #medium: StateMedium;
  readonly #defer: (run: () => void) => void;
  readonly #generation: number;
  #contents = new Map<string, Uint8Array>();
  #sorted: string[] = [];
  /** Keys added since the last sort. Some may already be in the sorted list. */
  #added: string[] = [];
  #health: StateHealth = 'new';
  #error: ParleyError | undefined;
  #writes: Promise<void> = Promise.resolve();
  #lastBatch = 0;

  constructor(options: MemoryStateStoreOptions) {
    this.#medium = options.medium;
    this.#defer = options.defer ?? queueMicrotask;
    this.#generation = options.medium.life;
  }

  get health(): StateHealth {
    return this.#health;
  }

  async open(): Promise<StateOpenResult> {
    invariant(this.#health === 'new', 'memory-state.opened-once');
    this.#health = 'opening';
    await this.#nextTick();
    const isNew = !this.#medium.exists;
    this.#medium.create();
    this.#contents = this.#medium.getContents();
    this.#sorted = [...this.#contents.keys()].sort();
    this.#health = 'open';
    const { gte, lt } = ringRange();
    const ring = this.#select({ gte, lt, limit: RING_SLOTS });
    try {
      this.#lastBatch = verifyRing(ring, 'memory');
    } catch (thrown) {
      throw this.#fail(thrown);
    }
    // Like RocksDB, flush the recovered log to a synced table before serving any requests.
    this.#medium.sync();
    return { isNew, lastBatch: this.#lastBatch };
  }

  async close(): Promise<void> {
    if (this.#health === 'closed') return;
    this.#health = 'closing';
    await this.#writes;
    this.#health = 'closed';
  }

  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return (await this.getMany([key]))[0];
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    for (const key of keys) checkKey(key);
    this.#assertOpen();
    const found = keys.map((key) => this.#contents.get(encodeKey(key)));
    await this.#simulateRead();
    return found.map((value, i) =>
      value === undefined ? undefined : this.#verifyValue(keys[i] as Uint8Array, value),
    );
  }

  range(range: StateRange): Promise<StateEntry[]> {
    return this.#range(range);
  }

  async openView(): Promise<StateView> {
    this.#assertOpen();
    const moment = { names: this.#getSortedKeys(), contents: new Map(this.#contents) };
    await this.#nextTick();
    return { range: (range) => this.#range(range, moment), close: () => Promise.resolve() };
  }

  newBatch(): StateBatch {
    this.#assertOpen();
    return new MemoryStateBatch((operations, sync) => this.#write(operations, sync));
  }

  async clearRange(gte: Uint8Array, lt: Uint8Array): Promise<number> {
    let cleared = 0;
    let from = gte;
    for (;;) {
      this.#assertOpen();
      const found = this.#select({ gte: from, lt, limit: CLEAR_KEYS_PER_BATCH });
      if (found.length === 0) return cleared;
      const batch = this.newBatch();
      for (const { key } of found) batch.del(key);
      await batch.write({ sync: true });
      cleared += found.length;
      from = keyAfter(found.at(-1)?.key ?? from);
    }
  }

  async compact(): Promise<void> {
    this.#assertOpen();
    await this.#nextTick();
  }

  #write(operations: readonly Operation[], sync: boolean): Promise<void> {
    const written = this.#writes.then(() => this.#writeNext(operations, sync));
    this.#writes = written.catch(() => undefined);
    return written;
  }

  async #writeNext(operations: readonly Operation[], sync: boolean): Promise<void> {
    this.#assertOpen();
    const number = this.#lastBatch + 1;
    const ring = createRingEntry(number);
    const batch = { operations: [...operations, { key: encodeKey(ring.key), value: ring.value }] };
    // The batch reaches the medium before it is durable, so a crash between here and the end of the event loop
    // iteration may lose it.
    this.#medium.append(batch);
    await this.#nextTick();
    this.#assertAlive();
    this.#attempt(() => this.#medium.faults.beforeWrite?.(number));
    if (sync) this.#medium.sync();
    this.#lastBatch = number;
    for (const { key, value } of batch.operations) {
      if (value === undefined) this.#contents.delete(key);
      else {
        if (!this.#contents.has(key)) this.#added.push(key);
        this.#contents.set(key, value);
      }
    }
  }

  async #range(range: StateRange, moment?: Snapshot): Promise<StateEntry[]> {
    this.#assertOpen();
    const found = this.#select(range, moment);
    await this.#simulateRead();
    return found.map(({ key, value }) => ({ key, value: this.#verifyValue(key, value) }));
  }

  #select(range: StateRange, moment?: Snapshot): StateEntry[] {
    const limit = range.limit ?? STATE_RANGE_LIMIT_MAX;
    invariant(limit >= 1 && limit <= STATE_RANGE_LIMIT_MAX, 'state.range-limit', { limit });
    invariant(range.gte.length > 0 && range.lt.length > 0, 'state.range-bounds');
    if (compareBytes(range.gte, range.lt) >= 0) return [];
    const { names, contents } = moment ?? {
      names: this.#getSortedKeys(),
      contents: this.#contents,
    };
    const from = lowerBound(names, encodeKey(range.gte));
    const to = lowerBound(names, encodeKey(range.lt));
    const found: StateEntry[] = [];
    for (let i = 0; i < to - from && found.length < limit; i++) {
      const name = names[range.reverse === true ? to - 1 - i : from + i] ?? '';
      const value = contents.get(name);
      // The key may have been deleted since the names were sorted.
      if (value !== undefined) found.push({ key: Buffer.from(name, 'latin1'), value });
    }
    return found;
  }

  #getSortedKeys(): readonly string[] {
    if (this.#added.length > 0) {
      this.#sorted = mergeSorted(this.#sorted, this.#added.sort(), this.#contents);
      this.#added = [];
    }
    return this.#sorted;
  }

  /** Returns a copy, so that a caller who modifies the value does not change the store. */
  #verifyValue(key: Uint8Array, value: Uint8Array): Uint8Array {
    if (!this.#medium.isCorrupted(key)) return value.slice();
    throw this.#fail(
      storageError(
        'corrupt',
        'a value in the state store failed its integrity check and cannot be used',
      ),
    );
  }

  async #simulateRead(): Promise<void> {
    await this.#nextTick();
    this.#assertAlive();
    this.#attempt(() => this.#medium.faults.beforeRead?.());
  }

  #nextTick(): Promise<void> {
    return new Promise((resolve) => this.#defer(resolve));
  }

  #attempt(run: () => void): void {
    try {
      run();
    } catch (thrown) {
      throw this.#fail(storageError('io', 'the state store failed', {}, thrown));
    }
  }

  #fail(thrown: unknown): ParleyError {
    this.#error ??= thrown as ParleyError;
    if (this.#health === 'open') this.#health = 'suspect';
    return this.#error;
  }

  #assertOpen(): void {
    this.#assertAlive();
    if (this.#error !== undefined) throw this.#error;
    if (this.#health !== 'open' && this.#health !== 'closing')
      throw storageError('closed', `the state store is ${this.#health}`);
  }

  #assertAlive(): void {
    if (this.#generation !== this.#medium.life)
      throw storageError('closed', 'this process has crashed');
  }
}

class MemoryStateBatch implements StateBatch {
  readonly #write: (operations: readonly Operation[], sync: boolean) => Promise<void>;
  readonly #list: Operation[] = [];
  #isWritten = false;
  #bytes = 0;

  constructor(write: (operations: readonly Operation[], sync: boolean) => Promise<void>) {
    this.#write = write;
  }

  get operations(): number {
    return this.#list.length;
  }

  get bytes(): number {
    return this.#bytes;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.#add(key, value.slice());
    this.#bytes += value.length;
  }

  del(key: Uint8Array): void {
    this.#add(key, undefined);
  }

  write(options: { readonly sync: boolean }): Promise<void> {
    invariant(!this.#isWritten, 'state.batch-used-once');
    this.#isWritten = true;
    return this.#write(this.#list, options.sync);
  }

  #add(key: Uint8Array, value: Uint8Array | undefined): void {
    invariant(!this.#isWritten, 'state.batch-used-once');
    checkKey(key);
    invariant(key[0] !== STATE_RESERVED_PREFIX, 'state.prefix-not-reserved');
    this.#list.push({ key: encodeKey(key), value });
    this.#bytes += key.length;
  }
}

/** Encodes a key as a string with one character per byte, which sorts in the same order as the bytes. */
function encodeKey(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.length).toString('latin1');
}

function applyBatch(contents: Map<string, Uint8Array>, batch: PendingBatch): void {
  for (const { key, value } of batch.operations) {
    if (value === undefined) contents.delete(key);
    else contents.set(key, value);
  }
}

/** Merges two sorted lists, dropping duplicates and keys that no longer exist. */
function mergeSorted(
  a: readonly string[],
  b: readonly string[],
  present: ReadonlyMap<string, unknown>,
): string[] {
  const out: string[] = [];
  let i = 0;
  let k = 0;
  while (i < a.length || k < b.length) {
    const left = a[i];
    const right = b[k];
    const isLeft = right === undefined || (left !== undefined && left <= right);
    const next = (isLeft ? left : right) ?? '';
    if (isLeft) i++;
    else k++;
    if (next !== out.at(-1) && present.has(next)) out.push(next);
  }
  return out;
}

function lowerBound(names: readonly string[], name: string): number {
  let low = 0;
  let high = names.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((names[middle] ?? '') < name) low = middle + 1;
    else high = middle;
  }
  return low;
}
