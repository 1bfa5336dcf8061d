/**
 * Zero-fills a file in the background before it is needed. The owner throttles the writes, because log syncs queue
 * behind them. Writing 64 MiB at full speed delayed every acknowledgment by 250 ms, and a file that is not needed for a
 * minute can safely take 30 seconds to prepare.
 */
import type { Disk } from '../contract.ts';
import { isDiskFull, storageError } from '../storage-error.ts';

/** The minimum write size, except for the last chunk. Each chunk costs one sync, regardless of its size. */
const PIECE_BYTES_MIN: number = 256 << 10;
/** The maximum write size. This also caps how much unused write budget can accumulate. */
const PIECE_BYTES_MAX: number = 4 << 20;

export class Preallocator {
  readonly #disk: Disk;
  readonly #path: string;
  readonly #onError: (thrown: unknown) => void;
  #isRunning = false;
  #isAbandoned = false;
  #isClosed = false;
  /** The file's target size, the number of bytes we are allowed to write so far, and the number written or in flight. */
  #bytes = 0;
  #allowedBytes = 0;
  #writtenBytes = 0;
  /** Set while a chunk is waiting to be written. Call it to recheck whether the write is allowed. */
  #wake: (() => void) | undefined;
  #settled: Promise<void> = Promise.resolve();

  /** `failed` is called if the disk fails. A full disk does not count as a failure. In that case, the file is simply not created. */
  constructor(disk: Disk, path: string, failed: (thrown: unknown) => void) {
    this.#disk = disk;
    this.#path = path;
    this.#onError = failed;
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  /** The disk space that the file still needs, in bytes. */
  get leftBytes(): number {
    return this.#isRunning ? this.#bytes - this.#writtenBytes : 0;
  }

  /** Resolves when no preparation is in progress. */
  get settled(): Promise<void> {
    return this.#settled;
  }

  /** Starts preparing the file, unless preparation is already in progress. Nothing is written until `allowUpTo` or `grant` allows it. */
  begin(bytes: number): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#isAbandoned = false;
    this.#bytes = bytes;
    this.#allowedBytes = 0;
    this.#writtenBytes = 0;
    this.#settled = this.#run(bytes)
      .catch(this.#onError)
      .then(() => {
        this.#isRunning = false;
      });
  }

  /** Raises the write budget toward this total size, by at most one chunk at a time. */
  allowUpTo(bytes: number): void {
    const ahead = Math.min(Math.floor(bytes), this.#writtenBytes + PIECE_BYTES_MAX);
    this.#allowedBytes = Math.max(this.#allowedBytes, ahead);
    this.#wake?.();
  }

  /** Adds this many bytes to the write budget. */
  grant(bytes: number): void {
    this.allowUpTo(this.#allowedBytes + bytes);
  }

  /** Abandons the file and frees its space. */
  abandon(): void {
    this.#isAbandoned = true;
    this.#wake?.();
  }

  /** Releases the file handle. The next writer removes the partial file, because a late removal could hit its own. */
  close(): void {
    this.#isClosed = true;
    this.abandon();
  }

  async #run(bytes: number): Promise<void> {
    try {
      await this.#disk.prepare(this.#path, bytes, (left) => this.#nextChunk(left));
    } catch (thrown) {
      if (this.#isClosed) return;
      await this.#disk.discard(`${this.#path}.tmp`);
      // A full disk is tolerable here. Without a spare file, the next segment just grows as it is written, and without
      // a reserve file, we run out of space sooner. Neither affects acknowledged data. Any other error is a disk
      // failure.
      if (!isDiskFull(thrown)) throw thrown;
    }
  }

  /** Waits until the next chunk may be written, and resolves to its size. */
  #nextChunk(left: number): Promise<number> {
    const least = Math.min(left, PIECE_BYTES_MIN);
    return new Promise((give, refuse) => {
      this.#wake = () => {
        const allowed = this.#allowedBytes - this.#writtenBytes;
        if (allowed < least && !this.#isAbandoned) return;
        this.#wake = undefined;
        if (this.#isAbandoned)
          return refuse(
            storageError('disk_full', `stopped preallocating ${this.#path}: disk space is low`),
          );
        const bytes = Math.min(left, allowed, PIECE_BYTES_MAX);
        this.#writtenBytes += bytes;
        give(bytes);
      };
      this.#wake();
    });
  }
}
