/**
 * Reads back the log while it is still being written, for replicas that need entries that are no longer in memory. An
 * entry is only returned once it is known to be committed. Until then, an entry from another leader may replace it, in
 * which case the on-disk log contains both.
 */
import type { Index, ShardId, Term } from '../../core/ids.ts';
import {
  RECORD_KIND,
  type CommittedLog,
  type CommittedRun,
  type Disk,
  type WalRecord,
} from '../contract.ts';
import type { DataKey, DataKeys } from '../key-ring.ts';
import { storageError } from '../storage-error.ts';
import { readRecords } from './frame.ts';
import { FRAME_KIND, decryptFrame, readFrameSize, type DecryptedFrame } from './encrypted-frame.ts';
import {
  SEGMENT_HEADER_BYTES,
  WAL_DIRECTORY,
  decodeSegmentHeader,
  parseSegmentIds,
  segmentPath,
  type SegmentHeader,
} from './segment.ts';
import { corruptFile } from './wal-reader.ts';

interface DiskLogDependencies {
  readonly disk: Disk;
  readonly keys: DataKeys;
}

interface LogPosition {
  readonly term: Term;
  readonly index: Index;
}

/** The read progress for one shard. */
interface ShardProgress {
  /** Entries up to and including this index are skipped. */
  readonly after: number;
  /** The last entry that was returned or skipped. */
  previous: LogPosition;
  /** The last entry that was read. */
  last: LogPosition;
  committed: number;
  /** Entries after `previous` that are not yet known to be committed. */
  pending: WalRecord[];
  hasReturned: boolean;
}

const READ_BYTES: number = 1 << 20;
/** Keep this read small, because segment headers and first frames are small and we may have to read many of them. */
const FIRST_READ_BYTES: number = 1 << 14;
const NOWHERE: LogPosition = { term: 0 as Term, index: 0 as Index };

export class DiskLog implements CommittedLog {
  readonly missing: Set<number> = new Set();
  readonly #deps: DiskLogDependencies;
  readonly #shards = new Map<number, ShardProgress>();
  #segment = 0;
  #key: DataKey | undefined;
  /** The number and offset of the next frame. */
  #frameNumber = 0;
  #offset = 0;
  /** The most recently read bytes of the segment, and their offset. */
  #bytes: Uint8Array = new Uint8Array(0);
  #base = 0;

  private constructor(deps: DiskLogDependencies) {
    this.#deps = deps;
  }

  /**
   * Opens the log at a position early enough to include all committed entries after the given indexes, or at the
   * beginning if there is no such position.
   */
  static async open(
    deps: DiskLogDependencies,
    after: ReadonlyMap<number, number>,
  ): Promise<DiskLog> {
    const log = new DiskLog(deps);
    const ids = parseSegmentIds(deps.disk.list(WAL_DIRECTORY)).reverse();
    for (const [i, id] of ids.entries()) {
      const isOldest = i === ids.length - 1;
      if (await log.#canStartAt(id, after, isOldest)) break;
    }
    return log;
  }

  async next(committed: ReadonlyMap<number, number>): Promise<readonly CommittedRun[] | undefined> {
    const runs = new Map<number, { previous: LogPosition; records: WalRecord[] }>();
    let isEnd = false;
    for (let bytes = 0; bytes < READ_BYTES;) {
      const frame = await this.#nextFrame();
      if (frame === undefined) {
        isEnd = true;
        break;
      }
      bytes += frame.end - frame.at;
      this.#processFrame(frame);
      this.#collectCommitted(runs);
    }
    if (isEnd) {
      // We have now read everything that was durable when the caller looked up the commit indexes.
      for (const [shard, reading] of this.#shards)
        reading.committed = Math.max(reading.committed, committed.get(shard) ?? 0);
      this.#collectCommitted(runs);
      if (runs.size === 0) return undefined;
    }
    return [...runs].map(([shard, run]) => ({ shard: shard as ShardId, ...run }));
  }

  /** Whether reading from this segment covers all requested entries. The oldest segment always qualifies. */
  async #canStartAt(
    id: number,
    after: ReadonlyMap<number, number>,
    isOldest: boolean,
  ): Promise<boolean> {
    const head = await this.#readHeader(id);
    if (head === undefined) throw corruptFile(segmentPath(id), 0, 'the segment is missing');
    this.#enterSegment(head);
    const first = await this.#readFrame(FIRST_READ_BYTES);
    if (first === undefined) throw this.#corruptionError();
    this.#shards.clear();
    for (const [shard, index] of after)
      this.#shards.set(shard, {
        after: index,
        previous: NOWHERE,
        last: NOWHERE,
        committed: 0,
        pending: [],
        hasReturned: false,
      });
    for (const record of getRecords(first)) this.#processCarryOver(record, true);
    const late = [...this.#shards].filter(([, { last, after: wanted }]) => last.index > wanted);
    if (late.length > 0 && !isOldest) return false;
    for (const [shard] of late) this.#markMissing(shard);
    return true;
  }

  /** Returns the next frame, or undefined if it has not been written yet. */
  async #nextFrame(): Promise<DecryptedFrame | undefined> {
    for (;;) {
      const frame = await this.#readFrame(READ_BYTES);
      if (frame !== undefined) return frame;
      const next = await this.#readHeader(this.#segment + 1);
      if (next === undefined) return undefined;
      if (next.previousEndOffset !== this.#offset) {
        // The writer appended another frame between our two reads.
        const late = await this.#readFrame(READ_BYTES);
        if (late === undefined) throw this.#corruptionError();
        return late;
      }
      this.#enterSegment(next);
    }
  }

  async #readFrame(readBytes: number): Promise<DecryptedFrame | undefined> {
    let frame = this.#decryptFrame();
    for (let bytes = readBytes; frame === undefined;) {
      this.#bytes = await this.#deps.disk.load(segmentPath(this.#segment), this.#offset, bytes);
      this.#base = this.#offset;
      frame = this.#decryptFrame();
      const needed = readFrameSize(this.#bytes, 0);
      if (frame === undefined && (needed <= bytes || this.#bytes.length < bytes)) return undefined;
      bytes = needed;
    }
    this.#offset = this.#base + frame.end;
    this.#frameNumber++;
    return frame;
  }

  #decryptFrame(): DecryptedFrame | undefined {
    const key = this.#key;
    if (key === undefined) return undefined;
    const place = { segment: this.#segment, number: this.#frameNumber, key, base: this.#base };
    return decryptFrame(this.#bytes, this.#offset - this.#base, place);
  }

  /** Returns undefined if the segment does not exist. */
  async #readHeader(id: number): Promise<SegmentHeader | undefined> {
    const { disk } = this.#deps;
    const path = segmentPath(id);
    if (disk.getSize(path) === undefined) return undefined;
    const head = decodeSegmentHeader(await disk.load(path, 0, SEGMENT_HEADER_BYTES));
    if (head === undefined) throw corruptFile(path, 0, 'the segment header is damaged');
    return head;
  }

  #enterSegment({ id, keyNumber }: SegmentHeader): void {
    const key = this.#deps.keys.find('wal', keyNumber);
    if (key === undefined)
      throw storageError('key_missing', `data key ${keyNumber} of ${segmentPath(id)} is missing`);
    this.#segment = id;
    this.#key = key;
    this.#frameNumber = 0;
    this.#offset = SEGMENT_HEADER_BYTES;
    this.#bytes = new Uint8Array(0);
    this.#base = this.#offset;
  }

  #processFrame(frame: DecryptedFrame): void {
    const isFirst = frame.number === 0;
    for (const record of getRecords(frame))
      if (isFirst) this.#processCarryOver(record, false);
      else this.#processRecord(record);
  }

  /**
   * Handles a record carried over from earlier segments. A mismatch means that the state was replaced by a transfer
   * from another store between the two segments.
   */
  #processCarryOver({ shard, kind, term, index }: WalRecord, isStart: boolean): void {
    const reading = this.#shards.get(shard);
    if (reading === undefined) return;
    if (kind === RECORD_KIND.hardState) reading.committed = Math.max(reading.committed, index);
    if (kind !== RECORD_KIND.carried) return;
    if (isStart) {
      reading.previous = { term, index };
      reading.last = reading.previous;
    } else if (reading.last.index !== index || reading.last.term !== term) this.#markMissing(shard);
  }

  #processRecord(record: WalRecord): void {
    const { shard, kind, term, index } = record;
    const reading = this.#shards.get(shard);
    if (reading === undefined) return;
    switch (kind) {
      case RECORD_KIND.entry:
      case RECORD_KIND.config:
        if (index !== reading.last.index + 1) return this.#markMissing(shard);
        reading.pending.push(record);
        reading.last = { term, index };
        return;
      case RECORD_KIND.truncate:
        while ((reading.pending.at(-1)?.index ?? 0) > index) reading.pending.pop();
        reading.last = { term, index };
        // The truncated entries were written before the first segment that we read, so we never saw them.
        if (index < reading.previous.index) reading.previous = reading.last;
        return;
      case RECORD_KIND.hardState:
        reading.committed = Math.max(reading.committed, index);
        return;
      case RECORD_KIND.snapshot:
        // The state was replaced. The log that follows is only useful to a reader that needs nothing before it.
        if (index > reading.after || reading.hasReturned) return this.#markMissing(shard);
        reading.previous = { term, index };
        reading.last = reading.previous;
        reading.committed = index;
        reading.pending = [];
        return;
      default:
        return this.#markMissing(shard);
    }
  }

  /** Called between frames, because within a frame the commit index precedes the entries. */
  #collectCommitted(runs: Map<number, { previous: LogPosition; records: WalRecord[] }>): void {
    for (const [shard, reading] of this.#shards) {
      const { pending, committed, after } = reading;
      let count = 0;
      for (const record of pending) {
        if (record.index > committed) break;
        count++;
        if (record.index > after) {
          reading.hasReturned = true;
          const run = runs.get(shard);
          if (run === undefined) runs.set(shard, { previous: reading.previous, records: [record] });
          else run.records.push(record);
        }
        reading.previous = { term: record.term, index: record.index };
      }
      if (count > 0) pending.splice(0, count);
    }
  }

  #markMissing(shard: number): void {
    this.missing.add(shard);
    this.#shards.delete(shard);
  }

  #corruptionError(): Error {
    return corruptFile(
      segmentPath(this.#segment),
      this.#offset,
      'a synced frame cannot be decrypted',
    );
  }
}

function getRecords(frame: DecryptedFrame): Iterable<WalRecord> {
  return frame.kind === FRAME_KIND.data ? readRecords(frame.body) : [];
}
