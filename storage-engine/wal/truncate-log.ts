/**
 * Truncates a log that is not being written to, as if the power had failed at an earlier time. Each frame is either
 * kept intact or removed together with all later frames, for all shards.
 */
import type { Disk, WalRecord } from '../contract.ts';
import type { DataKeys } from '../key-ring.ts';
import { readRecords } from './frame.ts';
import { FRAME_KIND } from './encrypted-frame.ts';
import { WAL_DIRECTORY, segmentPath } from './segment.ts';
import { WalReader } from './wal-reader.ts';

interface TruncateOptions {
  readonly disk: Disk;
  readonly keys: DataKeys;
  /** Whether the record is later than the cutoff time. */
  readonly isAfterCutoff: (record: WalRecord) => boolean;
  /** Records before this position are already in the state and are kept. */
  readonly from: { readonly segment: number; readonly offset: number };
}

/** The truncation is durable when this returns. Requires a non-empty log. */
export function truncateLog({ disk, keys, isAfterCutoff, from }: TruncateOptions): void {
  const reader = new WalReader(disk, keys);
  const segments = reader.open();
  for (const [i, segment] of segments.entries()) {
    if (segment.id < from.segment) continue;
    let cut: number | undefined;
    reader.readSegment(segment, ({ kind, number, at, body }) => {
      // The first frame repeats data from the earlier segments.
      if (cut !== undefined || kind !== FRAME_KIND.data || number === 0) return;
      if (segment.id === from.segment && at < from.offset) return;
      for (const record of readRecords(body)) if (isAfterCutoff(record)) cut = at;
    });
    if (cut === undefined) continue;
    // Remove the newest segments first, so that an interruption at any point leaves a contiguous log.
    for (const later of segments.slice(i + 1).reverse()) {
      disk.remove(segmentPath(later.id));
      disk.syncDirectory(WAL_DIRECTORY);
    }
    const file = disk.open(segmentPath(segment.id));
    file.truncate(cut);
    file.sync();
    file.close();
    return;
  }
}
