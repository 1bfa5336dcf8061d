/**
 * Chooses the rows of the next segment. Replicas have different blocks, so the boundaries depend only on the rows. That
 * way, all replicas produce the same segments and the archive stores one copy.
 */
import { invariant } from '../../../core/invariant.ts';
import { RowView } from '../../../core/commands/row.ts';
import { decodeBlock } from '../../../storage-engine/block.ts';
import type { StateEntry, StateStore } from '../../../storage-engine/contract.ts';
import { blockRange, readBlockKey } from '../../../storage-engine/keys.ts';
import type { BucketView } from '../../conversation/contract.ts';
import { isStub } from './segment.ts';

/** A segment ends with the row that reaches this size. */
const SEGMENT_BYTES: number = 256 * 1024;

export interface SegmentBounds {
  readonly buckets: readonly BucketView[];
  /** Segments end at multiples of this sequence number. */
  readonly segmentRows: number;
  /** The newest row that may be archived. */
  readonly sequenceMax: number;
  /** Only rows older than this may be archived. */
  readonly beforeMs: number;
}

export interface SegmentPlan {
  /** The key of the first block. */
  readonly key: Uint8Array;
  readonly blocks: readonly StateEntry[];
  readonly rows: readonly Uint8Array[];
  /** The rows of the last block that are not part of the segment. */
  readonly remainder: readonly Uint8Array[];
}

/** Plans the segment that starts at this block key. Returns undefined if it is incomplete or too recent. */
export async function planSegment(
  state: StateStore,
  key: Uint8Array,
  { buckets, segmentRows, sequenceMax, beforeMs }: SegmentBounds,
): Promise<SegmentPlan | undefined> {
  const { bucket, conversation, first } = readBlockKey(key);
  if (first > sequenceMax) return undefined;
  const nextBucket = buckets.find(({ firstSequence }) => firstSequence > first);
  const aligned = Math.ceil(first / segmentRows) * segmentRows;
  const last = Math.min(aligned, (nextBucket?.firstSequence ?? Infinity) - 1);
  const entries = await state.range(blockRange(bucket, conversation, first, last + 1));
  const rows: Uint8Array[] = [];
  let bytes = 0;
  for (const [i, { value }] of entries.entries()) {
    // A state transfer may have replaced the blocks since the caller found the key.
    const block = isStub(value) ? undefined : decodeBlock(value);
    if (block?.first !== first + rows.length) return undefined;
    const stored = block.allRows();
    for (const [j, row] of stored.entries()) {
      const { sequence, timeMs } = new RowView(row);
      invariant(sequence === first + rows.length, 'archive.rows-dense', { sequence });
      if (sequence > sequenceMax || timeMs >= beforeMs) return undefined;
      rows.push(row);
      bytes += row.length;
      if (sequence === last || bytes >= SEGMENT_BYTES)
        return { key, blocks: entries.slice(0, i + 1), rows, remainder: stored.slice(j + 1) };
    }
  }
  return undefined;
}
