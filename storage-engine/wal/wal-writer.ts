/**
 * Writes WAL frames to segments created by this process, syncing each frame before writing the next. It runs on the
 * sync thread or inside the simulator. Any write or sync error is fatal because there is no way to know how much data
 * was affected, so the writer rejects all further calls and the process must exit.
 */
import { EMPTY, freeBytes } from '../../core/bytes.ts';
import type { Clock } from '../../core/clock.ts';
import { invariant } from '../../core/invariant.ts';
import type { Disk, DiskFile, WalSegment, WalTail } from '../contract.ts';
import type { DataKey } from '../key-ring.ts';
import {
  FRAME_KIND,
  FrameEncryptor,
  ENCRYPTED_HEADER_BYTES,
  type FrameKind,
} from './encrypted-frame.ts';
import { SEGMENT_HEADER_BYTES, encodeSegmentHeader, segmentPath } from './segment.ts';
import { LOW_SPACE_HYSTERESIS, SegmentFiles } from './segment-files.ts';
import { ShardTracker, encodeCarryOver } from './shard-tracker.ts';

export interface WalOptions {
  readonly segmentBytes: number;
  /** A non-empty segment is closed once it reaches this age, so that deleted data is eventually removed from the disk. */
  readonly rollMs: number;
  /** Flushed segments are retained up to this size and age, so that a state store can be rebuilt from them. */
  readonly retentionBytes: number;
  readonly retentionMs: number;
  /** The size of the reserve file, which is released when the disk is full so that votes and trims can continue. 0 disables the reserve. */
  readonly reserveBytes: number;
  /**
   * The disk is considered low on space when the free fraction (0 to 1) drops below this value. Sends are then
   * rejected, but votes and trims continue.
   */
  readonly freeShareMin: number;
}

export const WAL_OPTIONS: WalOptions = {
  segmentBytes: 64 << 20,
  rollMs: 3_600_000,
  retentionBytes: 1 << 30,
  retentionMs: 24 * 3_600_000,
  reserveBytes: 256 << 20,
  freeShareMin: 0.05,
};

interface WalWriterOptions {
  readonly disk: Disk;
  /** A key that is generated each time the process starts. Only this writer may use it, because its nonces start from 0. */
  readonly key: DataKey;
  /** The WAL's tail, as found by recovery. */
  readonly tail: WalTail;
  readonly clock: Clock;
  readonly options: WalOptions;
}

type WriterState = 'new' | 'open' | 'failed' | 'closed';

export class WalWriter {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #options: WalOptions;
  readonly #files: SegmentFiles;
  readonly #encryptor: FrameEncryptor;
  readonly #keyNumber: number;
  readonly #tracker: ShardTracker;
  /** Closed segments, oldest first. */
  #segments: WalSegment[];
  #state: WriterState = 'new';
  #file: DiskFile | undefined;
  #id: number;
  #createdMs = 0;
  #startedMs = 0;
  /** The offset of the next frame. Everything before it is synced, except between a write and its sync. */
  #offset: number;
  #frameNumber: number;
  #capacityBytes = 0;
  #hasUnsynced = false;
  /**
   * True if frames have been written since the last mark frame, in which case the log does not show yet that the latest
   * frame was synced.
   */
  #isUnmarked = false;
  #hasData = false;
  #isLowOnSpace = false;
  /** The argument passed to the last `trim` call. */
  #flushed: ReadonlyMap<number, number> | undefined;

  constructor(options: WalWriterOptions) {
    this.#disk = options.disk;
    this.#clock = options.clock;
    this.#options = options.options;
    this.#encryptor = new FrameEncryptor(options.key);
    this.#keyNumber = options.key.number;
    this.#tracker = new ShardTracker(options.tail.carried);
    this.#segments = [...options.tail.segments];
    this.#id = options.tail.segment;
    this.#offset = options.tail.endOffset;
    this.#frameNumber = options.tail.frames;
    this.#files = new SegmentFiles(options.disk, options.options);
  }

  /** Creates the first segment for this process. The segment is durable by the time this returns. */
  start(): void {
    invariant(this.#state === 'new', 'wal-writer.started-once');
    this.#state = 'open';
    this.#guard(() => {
      this.#files.start();
      this.#beginSegment();
    });
    this.checkSpace();
  }

  /** True while the disk's free space is low (see `freeShareMin`). */
  get isLow(): boolean {
    return this.#isLowOnSpace;
  }

  /** True if a file is being preallocated and needs further calls to `preallocate`. */
  get isPreparing(): boolean {
    return this.#files.isPreparing;
  }

  /** Resolves once all pending file preparation and removal has finished. */
  get settled(): Promise<void> {
    return this.#files.settled;
  }

  /** Resolves once all pending segment removals have finished. */
  get discarded(): Promise<void> {
    return this.#files.discarded;
  }

  /** Writes one frame and makes it durable. */
  append(body: Uint8Array): void {
    this.write(body);
    this.sync();
  }

  /** Writes one frame (see frame.ts) without making it durable. Call `sync` before writing the next frame. */
  write(body: Uint8Array): void {
    this.#assertOpen();
    this.#guard(() => {
      const end = this.#offset + ENCRYPTED_HEADER_BYTES + body.length;
      // Roll over before tracking this frame's records, because the new segment must only carry over state from earlier
      // segments.
      if (end > this.#capacityBytes && this.#hasData) this.#roll();
      // Validate before writing, because an invalid record must never reach the disk.
      this.#tracker.applyFrame(body);
      this.#writeFrame(FRAME_KIND.data, body);
    });
    this.#hasData = true;
    this.#isUnmarked = true;
  }

  sync(): void {
    this.#assertOpen();
    this.#guard(() => this.#syncFrame());
  }

  /**
   * Called about every 50 ms to prepare files ahead of time. Preparation is faster if `isIdle` is true. Throws any
   * background error that occurred since the last call.
   */
  preallocate(isIdle: boolean): void {
    this.#assertOpen();
    const filled = this.#offset / Math.max(this.#capacityBytes, this.#offset);
    this.#guard(() => this.#files.preallocate(filled, isIdle));
  }

  /**
   * Called about every 50 ms while idle. Marks the last frame as synced, and rolls over to a new segment if the current
   * one is too old.
   */
  tick(): void {
    this.#assertOpen();
    this.#guard(() => {
      if (this.#isUnmarked) this.#writeMarker(FRAME_KIND.mark);
      const isOld = this.#clock.monotonicMs() - this.#startedMs >= this.#options.rollMs;
      if (isOld && this.#hasData) this.#roll();
    });
  }

  /** Removes segments that are past retention and no longer needed by any shard. Returns the number of segments removed. */
  trim(flushed: ReadonlyMap<number, number>): number {
    this.#assertOpen();
    this.#flushed = flushed;
    const retentionBytes = this.#isLowOnSpace ? 0 : this.#options.retentionBytes;
    const oldest = this.#clock.nowMs() - this.#options.retentionMs;
    const flushedCount = this.#segments.findIndex(
      ({ last }) => !last.every(([shard, index]) => (flushed.get(shard) ?? 0) >= index),
    );
    const candidates = this.#segments.slice(
      0,
      flushedCount < 0 ? this.#segments.length : flushedCount,
    );
    let bytes = candidates.reduce((sum, segment) => sum + segment.bytes, 0);
    let removed = 0;
    for (const segment of candidates) {
      if (bytes <= retentionBytes && segment.createdMs >= oldest) break;
      this.#files.discard(segmentPath(segment.id));
      bytes -= segment.bytes;
      removed++;
    }
    this.#segments.splice(0, removed);
    return removed;
  }

  /** Checks the disk's free space and runs the last trim again. Returns true if `isLow` changed. */
  checkSpace(): boolean {
    this.#assertOpen();
    const { freeBytes, totalBytes } = this.#guard(() => this.#disk.getSpace());
    const share = totalBytes === 0 ? 1 : freeBytes / totalBytes;
    const low = this.#options.freeShareMin;
    const isLow = share < (this.#isLowOnSpace ? low * LOW_SPACE_HYSTERESIS : low);
    if (isLow) this.#files.abandon();
    else this.#files.ensureReserve();
    const changed = isLow !== this.#isLowOnSpace;
    this.#isLowOnSpace = isLow;
    // If disk space is low, segments that were only retained for a rebuild are removed immediately. Always trim old
    // segments here, because trims are normally triggered by flushes, and there are no flushes without sends (for
    // example, while sends are being rejected).
    if (this.#flushed !== undefined) this.trim(this.#flushed);
    return changed;
  }

  /** Records a clean shutdown at the end of the log. Idempotent. After a failure, it only closes the file. */
  close(): void {
    this.#files.close();
    if (this.#state !== 'open') return;
    this.#guard(() => {
      if (this.#hasUnsynced) this.#syncFrame();
      this.#writeMarker(FRAME_KIND.closed);
      this.#file?.truncate(this.#offset);
      this.#file?.close();
    });
    this.#file = undefined;
    this.#state = 'closed';
  }

  #writeMarker(kind: FrameKind): void {
    this.#writeFrame(kind, EMPTY);
    this.#syncFrame();
    this.#isUnmarked = false;
  }

  #writeFrame(kind: FrameKind, body: Uint8Array): void {
    invariant(!this.#hasUnsynced, 'wal-writer.synced-before-next');
    const file = this.#file;
    invariant(file !== undefined, 'wal-writer.segment-open');
    const place = {
      kind,
      segment: this.#id,
      number: this.#frameNumber,
      syncedOffset: this.#offset,
    };
    const parts = this.#encryptor.encrypt(place, body);
    // A retry writes the same bytes at the same offset. They were encrypted only once, so the nonce is not reused.
    this.#files.withReserve(() => file.write(this.#offset, parts));
    freeBytes(parts[1]);
    this.#hasUnsynced = true;
    this.#offset += ENCRYPTED_HEADER_BYTES + body.length;
    this.#frameNumber++;
  }

  #syncFrame(): void {
    this.#file?.sync();
    this.#hasUnsynced = false;
  }

  #roll(): void {
    invariant(!this.#hasUnsynced, 'wal-writer.rolls-synced');
    this.#file?.close();
    this.#file = undefined;
    this.#segments.push({
      id: this.#id,
      bytes: this.#offset,
      createdMs: this.#createdMs,
      last: this.#tracker.getLastIndexes(),
    });
    this.#beginSegment();
  }

  /**
   * Starts the next segment, whose header records where the previous segment ended. The file is given its final name
   * only once the header and first frame are durable, so a partially created segment is never visible.
   */
  #beginSegment(): void {
    const previous = { id: this.#id, endOffset: this.#offset, frames: this.#frameNumber };
    this.#id++;
    this.#createdMs = this.#clock.nowMs();
    this.#startedMs = this.#clock.monotonicMs();
    const { file, capacityBytes } = this.#files.take();
    this.#file = file;
    this.#capacityBytes = capacityBytes;
    const head = encodeSegmentHeader({
      id: this.#id,
      keyNumber: this.#keyNumber,
      createdMs: this.#createdMs,
      previousEndOffset: previous.endOffset,
      previousFrames: previous.frames,
    });
    file.write(0, [head]);
    this.#offset = SEGMENT_HEADER_BYTES;
    this.#frameNumber = 0;
    const body = encodeCarryOver(this.#tracker.getCarryOver());
    if (body === undefined) this.#writeFrame(FRAME_KIND.mark, EMPTY);
    else this.#writeFrame(FRAME_KIND.data, body);
    this.#syncFrame();
    this.#files.renameTaken(segmentPath(this.#id));
    this.#hasData = false;
    this.#isUnmarked = false;
    if (previous.id > 0) this.#truncateSegment(previous.id, previous.endOffset);
  }

  /** Truncates any zeros or torn data past the end of the segment. The end offset is recorded in the next segment's header. */
  #truncateSegment(id: number, endOffset: number): void {
    const path = segmentPath(id);
    if ((this.#disk.getSize(path) ?? 0) <= endOffset) return;
    const file = this.#disk.open(path);
    file.truncate(endOffset);
    file.close();
  }

  #guard<T>(run: () => T): T {
    try {
      return run();
    } catch (thrown) {
      this.#state = 'failed';
      throw thrown;
    }
  }

  #assertOpen(): void {
    invariant(this.#state !== 'failed', 'wal-writer.never-after-an-error');
    invariant(this.#state === 'open', 'wal-writer.open');
  }
}
