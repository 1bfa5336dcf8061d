/**
 * Reads the segments in a WAL directory and determines where they end. If a frame fails to decrypt, it is either a torn
 * tail or corrupt. A torn tail is the last frame of the last segment. It was never acknowledged, so it is dropped.
 * Corruption of synced data is reported as an error with the file and offset, and is never repaired silently.
 */
import { isZero } from '../../core/bytes.ts';
import type { ParleyError } from '../../core/errors.ts';
import { invariant } from '../../core/invariant.ts';
import type { Disk, WalRecord } from '../contract.ts';
import type { DataKey, DataKeys } from '../key-ring.ts';
import { storageError } from '../storage-error.ts';
import { readRecords } from './frame.ts';
import {
  FRAME_KIND,
  findFrameAfter,
  decryptFrame,
  type DecryptedFrame,
} from './encrypted-frame.ts';
import {
  SEGMENT_HEADER_BYTES,
  WAL_DIRECTORY,
  decodeSegmentHeader,
  parseSegmentIds,
  segmentPath,
  type SegmentHeader,
} from './segment.ts';

/** How the last segment ended. */
export interface WalEnd {
  readonly endOffset: number;
  readonly frames: number;
  readonly isClosed: boolean;
  readonly tornBytes: number;
}

/** A segment whose header is intact and consistent with its neighbors. */
export interface VerifiedSegment extends SegmentHeader {
  readonly bytes: number;
  /** Where the segment's frames end, if a later segment recorded it. */
  readonly settledEnd: WalEnd | undefined;
}

const WHAT_TO_DO =
  'acknowledged messages may be missing, so the log cannot be used; restore a backup or, if the shard has other replicas, remove this replica and add it again';

export class WalReader {
  readonly #disk: Disk;
  readonly #keys: DataKeys;
  #segments: readonly VerifiedSegment[] = [];

  constructor(disk: Disk, keys: DataKeys) {
    this.#disk = disk;
    this.#keys = keys;
  }

  /** Finds the segments, oldest first, and checks that they form one chain. */
  open(): readonly VerifiedSegment[] {
    const ids = parseSegmentIds(this.#disk.list(WAL_DIRECTORY));
    const heads = ids.map((id) => this.#readHeader(id));
    for (const [i, head] of heads.entries()) {
      const before = heads[i - 1];
      if (before !== undefined && head.id !== before.id + 1)
        throw corruptFile(segmentPath(before.id + 1), 0, 'the segment is missing');
    }
    this.#segments = heads.map((head, i) => {
      const next = heads[i + 1];
      return {
        ...head,
        bytes: this.#disk.getSize(segmentPath(head.id)) ?? 0,
        settledEnd: next === undefined ? undefined : getPreviousEnd(next),
      };
    });
    return this.#segments;
  }

  /** Returns the records that a segment's first frame carries over from earlier segments. */
  readCarryOver(segment: VerifiedSegment): WalRecord[] {
    const bytes = this.#readBytes(segment, getInitialReadSize(segment.bytes));
    const whole =
      this.#decryptFirstFrame(segment, bytes) ??
      this.#decryptFirstFrame(segment, this.#readBytes(segment, segment.bytes));
    if (whole === undefined) throw corruptFrame(segment.id, SEGMENT_HEADER_BYTES);
    return whole.kind === FRAME_KIND.data ? [...readRecords(whole.body)] : [];
  }

  /** Calls `each` with every frame of a segment in order, and returns where and how the segment ended. */
  readSegment(segment: VerifiedSegment, each: (frame: DecryptedFrame) => void): WalEnd {
    const { id, settledEnd } = segment;
    const key = this.#requireKey(segment);
    const bytes = this.#readBytes(segment, settledEnd?.endOffset ?? segment.bytes);
    let at = SEGMENT_HEADER_BYTES;
    let number = 0;
    let isClosed = false;
    while (settledEnd === undefined || number < settledEnd.frames) {
      const frame = decryptFrame(bytes, at, { segment: id, number, key });
      if (frame === undefined) break;
      each(frame);
      isClosed = frame.kind === FRAME_KIND.closed;
      at = frame.end;
      number++;
    }
    if (settledEnd !== undefined) {
      if (number !== settledEnd.frames || at !== settledEnd.endOffset) throw corruptFrame(id, at);
      return settledEnd;
    }
    return {
      endOffset: at,
      frames: number,
      isClosed,
      tornBytes: measureTornTail(bytes, at, number, id),
    };
  }

  /**
   * Makes the recovered data durable, because a killed process may have left its last frame only in the page cache. The
   * frame is rewritten, because after a failed sync the kernel marks its pages clean and a second sync would not write
   * anything. Earlier frames were synced before the last frame was written.
   */
  syncLastSegment(lastFrameOffset: number, endOffset: number): void {
    const last = this.#segments.at(-1);
    if (last === undefined) return;
    const file = this.#disk.open(segmentPath(last.id));
    const frame = new Uint8Array(endOffset - lastFrameOffset);
    const count = file.read(lastFrameOffset, frame);
    invariant(count === frame.length, 'wal-reader.last-frame-readable');
    file.write(lastFrameOffset, [frame]);
    file.sync();
    file.close();
    this.#disk.syncDirectory(WAL_DIRECTORY);
  }

  #readHeader(id: number): SegmentHeader {
    const file = this.#disk.open(segmentPath(id));
    const bytes = new Uint8Array(SEGMENT_HEADER_BYTES);
    const count = file.read(0, bytes);
    file.close();
    const head = decodeSegmentHeader(bytes.subarray(0, count));
    // A segment is only given its final name once its header is durable, so a bad header here cannot be the result of a
    // partially created segment.
    if (head === undefined || head.id !== id)
      throw corruptFile(segmentPath(id), 0, 'the segment header is damaged');
    return head;
  }

  #decryptFirstFrame(segment: VerifiedSegment, bytes: Uint8Array): DecryptedFrame | undefined {
    const key = this.#requireKey(segment);
    return decryptFrame(bytes, SEGMENT_HEADER_BYTES, { segment: segment.id, number: 0, key });
  }

  #requireKey(segment: VerifiedSegment): DataKey {
    const key = this.#keys.find('wal', segment.keyNumber);
    if (key !== undefined) return key;
    throw storageError(
      'key_missing',
      `${segmentPath(segment.id)} was encrypted with data key ${segment.keyNumber}, which is not in keys/; restore that file from a backup of the data directory`,
      { file: segmentPath(segment.id) },
    );
  }

  #readBytes(segment: VerifiedSegment, bytes: number): Uint8Array {
    const file = this.#disk.open(segmentPath(segment.id));
    const content = new Uint8Array(bytes);
    const count = file.read(0, content);
    file.close();
    return content.subarray(0, count);
  }
}

/** Builds an error that says what is wrong with a segment, where the problem is, and what to do about it. */
export function corruptFile(file: string, offset: number, what: string): ParleyError {
  return storageError('corrupt', `${file}: ${what} (offset ${offset}); ${WHAT_TO_DO}`, {
    file,
    offset,
  });
}

function corruptFrame(id: number, offset: number): ParleyError {
  return corruptFile(segmentPath(id), offset, 'a synced frame cannot be decrypted');
}

function getPreviousEnd(next: SegmentHeader): WalEnd {
  const { previousEndOffset, previousFrames } = next;
  invariant(previousEndOffset >= SEGMENT_HEADER_BYTES, 'wal-reader.settled-end-sane');
  return { endOffset: previousEndOffset, frames: previousFrames, isClosed: true, tornBytes: 0 };
}

/** A segment's first frame takes a few hundred bytes per shard, so reading this much is usually enough. */
function getInitialReadSize(segmentBytes: number): number {
  return Math.min(segmentBytes, 1 << 16);
}

/**
 * Returns the size of a torn tail after the last complete frame, or 0 if only zeros follow. A complete frame later in
 * the segment proves that the bad frame had been synced. This function is never called for the first frame.
 * `readCarryOver` rejects a bad first frame, because a segment receives its final name only after that frame is durable.
 */
function measureTornTail(bytes: Uint8Array, at: number, number: number, segment: number): number {
  const rest = bytes.subarray(at);
  invariant(number > 0, 'wal-reader.first-frame-checked');
  if (findFrameAfter(bytes, at - 8, segment) >= 0) throw corruptFrame(segment, at);
  if (isZero(rest)) return 0;
  let end = rest.length;
  while (end > 0 && rest[end - 1] === 0) end--;
  invariant(end > 0, 'wal-reader.torn-bytes-exist');
  return end;
}
