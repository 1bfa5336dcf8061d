/**
 * The sole owner of a RocksDB database. It counts in-flight calls, waits for them to finish before closing, and rejects
 * calls made before opening or after closing. The first error permanently marks the store as suspect, because the state
 * is unknown after a failed write and we must not serve reads from it.
 */
import { toErrorMessage, type ParleyError } from '../core/errors.ts';
import { invariant } from '../core/invariant.ts';
import type { StateEntry, StateHealth } from './contract.ts';
import { ALREADY_OPEN, type OpenRocks, type Rocks, type RocksOperation } from './rocks.ts';
import type { RocksOptions } from './rocks-database.ts';
import type { RocksRange } from './rocks-reader.ts';
import { getErrno, storageError } from './storage-error.ts';

export class RocksHandle {
  readonly #openRocks: OpenRocks;
  readonly #path: string;
  #rocks: Rocks | undefined;
  #health: StateHealth = 'new';
  #error: ParleyError | undefined;
  #inFlight = 0;
  #onIdle: (() => void) | undefined;
  #closing: Promise<void> | undefined;

  constructor(openRocks: OpenRocks, path: string) {
    this.#openRocks = openRocks;
    this.#path = path;
  }

  get health(): StateHealth {
    return this.#health;
  }

  open(options: RocksOptions): void {
    invariant(this.#health === 'new', 'rocks.opened-once');
    this.#health = 'opening';
    try {
      this.#rocks = this.#openRocks(this.#path, options);
    } catch (thrown) {
      throw this.fail(this.#convertError(thrown));
    }
    this.#health = 'open';
  }

  /** Waits for in-flight calls, then closes the database, even if the store is suspect. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  /**
   * Marks the store as suspect, for example when a value fails its integrity check. Returns the error for the caller to
   * throw.
   */
  fail(error: ParleyError): ParleyError {
    if (this.#error === undefined) {
      this.#error = error;
      if (this.#health !== 'closing' && this.#health !== 'closed') this.#health = 'suspect';
    }
    return this.#error;
  }

  /** Throws unless the store is open. */
  assertOpen(): void {
    this.#requireOpen();
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    const values = await this.#run((rocks) => rocks.getMany(keys));
    invariant(values.length === keys.length, 'rocks.one-value-per-key');
    return values;
  }

  range(range: RocksRange): Promise<StateEntry[]> {
    return this.#run((rocks) => rocks.range(range));
  }

  setView(number: number, isOpen: boolean): Promise<void> {
    return this.#run((rocks) => rocks.setView(number, isOpen));
  }

  write(operations: readonly RocksOperation[], options: { readonly sync: boolean }): Promise<void> {
    return this.#run((rocks) => rocks.write(operations, options));
  }

  flush(): Promise<void> {
    return this.#run((rocks) => rocks.flush());
  }

  /** A failed checkpoint does not affect the store, which stays usable. */
  async checkpoint(path: string): Promise<void> {
    try {
      await this.#trackCall((rocks) => rocks.checkpoint(path));
    } catch (thrown) {
      const why = toErrorMessage(thrown);
      throw storageError(
        'io',
        `cannot create a checkpoint in ${path} (${why}); check the free disk space, then try again`,
        { file: path },
        thrown,
      );
    }
  }

  /** `close` aborts the compaction instead of waiting for it. */
  async compactRange(gte: Uint8Array, lt: Uint8Array): Promise<void> {
    try {
      await this.#requireOpen().compactRange(gte, lt);
    } catch (thrown) {
      // Throws if the store was closed in the meantime.
      this.#requireOpen();
      throw this.fail(this.#convertError(thrown));
    }
  }

  getProperty(name: string): string {
    return this.#requireOpen().getProperty(name);
  }

  async #run<T>(call: (rocks: Rocks) => Promise<T>): Promise<T> {
    // Check this outside the try block, because a store that is not open throws its own error.
    this.#requireOpen();
    try {
      return await this.#trackCall(call);
    } catch (thrown) {
      throw this.fail(this.#convertError(thrown));
    }
  }

  async #trackCall<T>(call: (rocks: Rocks) => Promise<T>): Promise<T> {
    const rocks = this.#requireOpen();
    this.#inFlight++;
    try {
      return await call(rocks);
    } finally {
      this.#inFlight--;
      invariant(this.#inFlight >= 0, 'rocks.in-flight-counted');
      if (this.#inFlight === 0) this.#onIdle?.();
    }
  }

  async #close(): Promise<void> {
    this.#health = 'closing';
    if (this.#inFlight > 0)
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve;
      });
    this.#onIdle = undefined;
    try {
      await this.#rocks?.close();
    } catch (thrown) {
      // If the store is suspect, closing just hits the original error again, and that has already been reported.
      if (this.#error === undefined) throw this.fail(this.#convertError(thrown));
    } finally {
      this.#rocks = undefined;
      this.#health = 'closed';
    }
  }

  #requireOpen(): Rocks {
    if (this.#health === 'open' && this.#rocks !== undefined) return this.#rocks;
    if (this.#error !== undefined) throw this.#error;
    throw storageError('closed', `the state store in ${this.#path} is ${this.#health}`, {
      file: this.#path,
    });
  }

  /**
   * Converts an error from the binding, based on its code or, failing that, on RocksDB's message. The path is stripped
   * from the message first, since it could contain one of the words we are matching on.
   */
  #convertError(thrown: unknown): ParleyError {
    const file = this.#path;
    const text = toErrorMessage(thrown);
    const words = text.replaceAll(file, '');
    const code = getErrno(thrown);
    if (code === ALREADY_OPEN || code === 'ERR_DATABASE_LOCKED') {
      const owner =
        code === ALREADY_OPEN
          ? 'is already in use by this process'
          : 'is in use by another process';
      return storageError(
        'in_use',
        `${file} ${owner}; stop that server first, or choose another data directory`,
        { file },
        thrown,
      );
    }
    if (/No space left|quota exceeded/i.test(words))
      return storageError(
        'disk_full',
        `no space left for the state store in ${file}; free some space and start again`,
        { file },
        thrown,
      );
    // While opening, RocksDB reports every unreadable file as corruption.
    if (/No such file/.test(words) || (/Corruption/.test(words) && !/IO error/.test(words)))
      return storageError(
        'corrupt',
        `the state store in ${file} is damaged (${text}) and cannot be used; remove that directory and restart to rebuild it from the log, or restore a backup if the log does not go back far enough`,
        { file },
        thrown,
      );
    return storageError(
      'io',
      `the state store in ${file} failed (${text}); check the disk, then start again`,
      { file },
      thrown,
    );
  }
}
