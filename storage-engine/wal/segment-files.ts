/**
 * Preallocates two files: a spare that becomes the next segment, and a reserve that is released when the disk is full.
 * The spare is zero-filled so that syncing frames does not have to update file system metadata, which cuts sync time by
 * 40%. Both files are prepared in the background, at a reduced rate while acknowledgments are pending.
 */
import { invariant } from '../../core/invariant.ts';
import type { Disk, DiskFile } from '../contract.ts';
import { isDiskFull } from '../storage-error.ts';
import { Preallocator } from './preallocator.ts';
import { SEGMENT_HEADER_BYTES, WAL_DIRECTORY } from './segment.ts';

/** The spare segment file. Once it has this name, it is zero-filled and durable. */
const SPARE = `${WAL_DIRECTORY}/spare`;
/** The temporary name of a new segment that is created when there is no spare. */
const FRESH = `${WAL_DIRECTORY}/fresh.tmp`;
export const RESERVE: string = `${WAL_DIRECTORY}/reserve`;
const ZERO_SLICE_BYTES: number = 1 << 20;
/** The spare is prepared this many times faster than the current segment fills up. */
const SPARE_LEAD = 2;
/** How much of each file to prepare per tick while the log is idle. This amounts to 40 MiB per second. */
const IDLE_STEP_BYTES: number = 2 << 20;
/** How much of the reserve to prepare per tick while the log is busy. */
const BUSY_STEP_BYTES: number = 128 << 10;
/**
 * Once the disk is low on space, it is not considered recovered until free space reaches this multiple of the low-space
 * threshold.
 */
export const LOW_SPACE_HYSTERESIS = 1.2;
/** If there is no spare at startup, the first segment is smaller, to keep startup fast. */
const FIRST_SEGMENT_BYTES: number = 8 << 20;

/** A segment file and its intended capacity. */
interface SegmentFile {
  readonly file: DiskFile;
  readonly capacityBytes: number;
}

export class SegmentFiles {
  readonly #disk: Disk;
  readonly #segmentBytes: number;
  readonly #reserveBytes: number;
  readonly #freeShareMin: number;
  /** The name of the file that was returned by `take` but has not been renamed by `name` yet. */
  #taken: string | undefined;
  #isStarting = true;
  #discarded: Promise<void> = Promise.resolve();
  #failure: Error | undefined;
  readonly #spare: Preallocator;
  readonly #reserve: Preallocator;

  constructor(
    disk: Disk,
    options: {
      readonly segmentBytes: number;
      readonly reserveBytes: number;
      readonly freeShareMin: number;
    },
  ) {
    this.#disk = disk;
    this.#segmentBytes = options.segmentBytes;
    this.#reserveBytes = options.reserveBytes;
    this.#freeShareMin = options.freeShareMin;
    this.#spare = new Preallocator(disk, SPARE, this.#onError);
    this.#reserve = new Preallocator(disk, RESERVE, this.#onError);
  }

  get isPreparing(): boolean {
    return this.#spare.isRunning || this.#reserve.isRunning;
  }

  /** Resolves once all pending file preparation and removal has finished. */
  get settled(): Promise<void> {
    const all = [this.#spare.settled, this.#reserve.settled, this.#discarded];
    return Promise.all(all).then(() => undefined);
  }

  /** Resolves once all pending removals have finished. */
  get discarded(): Promise<void> {
    return this.#discarded;
  }

  /** Removes a segment that is no longer needed, in the background. */
  discard(path: string): void {
    this.#discarded = this.#disk.discard(path).catch(this.#onError);
  }

  /**
   * Called on every log tick. `filled` is the fraction of the segment that is in use (0 to 1), and `isIdle` is true if
   * there are no acknowledgments waiting on the log. The spare is ready by the time the segment is half full, or
   * earlier if there is idle time. Preparing the reserve is never urgent. Throws if a background error has occurred
   * since the last call.
   */
  preallocate(filled: number, isIdle: boolean): void {
    if (this.#failure !== undefined) throw this.#failure;
    this.#spare.allowUpTo(SPARE_LEAD * filled * this.#segmentBytes);
    if (isIdle) this.#spare.grant(IDLE_STEP_BYTES);
    this.#reserve.grant(isIdle ? IDLE_STEP_BYTES : BUSY_STEP_BYTES);
  }

  /** Called when disk space is low. Frees the space used by files that are still being prepared. */
  abandon(): void {
    this.#spare.abandon();
    this.#reserve.abandon();
  }

  close(): void {
    this.#spare.close();
    this.#reserve.close();
  }

  /** Removes incomplete files left by an earlier process. */
  start(): void {
    this.#disk.makeDirectory(WAL_DIRECTORY);
    for (const name of this.#disk.list(WAL_DIRECTORY))
      if (name.endsWith('.tmp')) this.#disk.remove(`${WAL_DIRECTORY}/${name}`);
    if (!this.#isSpareUsable()) this.#disk.remove(SPARE);
  }

  /** Returns an open file for the next segment: the spare if it is ready, otherwise a new file. */
  take(): SegmentFile {
    invariant(this.#taken === undefined, 'segment-files.named-before-next');
    const isReady = this.#disk.getSize(SPARE) === this.#segmentBytes;
    this.#taken = isReady ? SPARE : FRESH;
    const isFirst = this.#isStarting;
    this.#isStarting = false;
    if (isReady) return { file: this.#disk.open(SPARE), capacityBytes: this.#segmentBytes };
    const capacityBytes = Math.min(this.#segmentBytes, FIRST_SEGMENT_BYTES);
    if (!isFirst || !this.#hasSpaceFor(capacityBytes))
      return { file: this.#createFresh(SEGMENT_HEADER_BYTES), capacityBytes: this.#segmentBytes };
    return { file: this.#createFresh(capacityBytes), capacityBytes };
  }

  /** Durably renames the file returned by `take` and starts preparing the next spare. */
  renameTaken(path: string): void {
    invariant(this.#taken !== undefined, 'segment-files.taken-before-named');
    this.#disk.rename(this.#taken, path);
    this.#disk.syncDirectory(WAL_DIRECTORY);
    this.#taken = undefined;
    this.#prepare(this.#spare, this.#segmentBytes);
  }

  /**
   * Runs an idempotent write. If the disk is full, releases the reserve and retries once. Syncs that durability depends
   * on are never retried.
   */
  withReserve<T>(run: () => T): T {
    try {
      return run();
    } catch (thrown) {
      if (!isDiskFull(thrown) || this.#disk.getSize(RESERVE) === undefined) throw thrown;
      this.#disk.remove(RESERVE);
      return run();
    }
  }

  /** Creates the reserve if it does not exist. Called while there is enough free space. */
  ensureReserve(): void {
    if (this.#reserveBytes === 0 || this.#disk.getSize(RESERVE) === this.#reserveBytes) return;
    this.#prepare(this.#reserve, this.#reserveBytes);
  }

  /**
   * The first segment after startup is zero-filled, because there are no pending acknowledgments to delay yet. Later
   * segments that are created without a spare grow as they are written, as does any segment when the disk is short of
   * space.
   */
  #createFresh(bytes: number): DiskFile {
    return this.withReserve(() => {
      this.#disk.remove(FRESH);
      return this.#create(bytes);
    });
  }

  #create(bytes: number): DiskFile {
    const file = this.#disk.open(FRESH, { create: true });
    const zeros = new Uint8Array(Math.min(bytes, ZERO_SLICE_BYTES));
    for (let at = 0; at < bytes; at += zeros.length)
      file.write(at, [zeros.subarray(0, Math.min(zeros.length, bytes - at))]);
    file.sync();
    return file;
  }

  #isSpareUsable(): boolean {
    if (this.#disk.getSize(SPARE) !== this.#segmentBytes) return false;
    const file = this.#disk.open(SPARE);
    const head = new Uint8Array(SEGMENT_HEADER_BYTES);
    file.read(0, head);
    file.close();
    // The spare may already contain a header if a process died after writing the header but before renaming the file.
    return head.every((byte) => byte === 0);
  }

  /**
   * Preallocated files must not cause the disk to run low on space, because the state store and PostgreSQL also write
   * to it. This check includes the space still needed by other files that are being prepared.
   */
  #hasSpaceFor(bytes: number): boolean {
    const { freeBytes, totalBytes } = this.#disk.getSpace();
    const left = freeBytes - this.#spare.leftBytes - this.#reserve.leftBytes - bytes;
    return left >= totalBytes * this.#freeShareMin * LOW_SPACE_HYSTERESIS;
  }

  #prepare(file: Preallocator, bytes: number): void {
    if (file.isRunning || !this.#hasSpaceFor(bytes)) return;
    file.begin(bytes);
    file.grant(IDLE_STEP_BYTES);
  }

  readonly #onError = (thrown: unknown): void => {
    this.#failure ??= thrown instanceof Error ? thrown : new Error(String(thrown));
  };
}
