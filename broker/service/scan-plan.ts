/** Selects the rows that a scan reads. The conversation's buckets bound the times of its rows, so this needs no disk read. */
import type { BucketView } from '../conversation/contract.ts';
import { BUCKET_MS } from '../conversation/header.ts';

interface ScanBounds {
  readonly first: number;
  readonly last: number;
  readonly afterTimeMs: number;
  readonly beforeTimeMs: number;
}

export interface ScanPlan {
  /** The rows to read. There are none if `from` is greater. */
  readonly from: number;
  readonly through: number;
  /** As in ScanAnswer. */
  readonly restLast: number;
  readonly restTimeMs: number;
  /** True if the rest also has rows of the time window, which `restTimeMs` does not cover. */
  readonly isCut: boolean;
}

/** An indexed part has at most this many rows. */
const ROWS_MAX = 64;

/** After a clock correction, the buckets can be in any order. */
export function planScan(
  buckets: readonly BucketView[],
  { first, last, afterTimeMs, beforeTimeMs }: ScanBounds,
): ScanPlan {
  let [from, through, restLast, restTimeMs] = [1, 0, 0, 0];
  let end = last;
  for (let i = buckets.length - 1; i >= 0 && end >= first; i--) {
    const { bucket, firstSequence } = buckets[i] as BucketView;
    if (firstSequence > end) continue;
    const endMs = (bucket + 1) * BUCKET_MS - 1;
    if (bucket * BUCKET_MS <= beforeTimeMs) {
      if (endMs >= afterTimeMs) {
        through ||= restLast || end;
        [from, restLast, restTimeMs] = [Math.max(first, firstSequence), 0, 0];
      } else {
        restLast ||= end;
        restTimeMs = Math.max(restTimeMs, endMs);
      }
    }
    end = firstSequence - 1;
  }
  if (through - from < ROWS_MAX) return { from, through, restLast, restTimeMs, isCut: false };
  const below = through - ROWS_MAX;
  return { from: below + 1, through, restLast: below, restTimeMs, isCut: true };
}
