/** Formats the times that `parley restore --at` can reach, for `parley backup list`. */
import type { Plain } from '../proto/codec.ts';
import type { Backup } from '../proto/gen/parley/admin/v1/backup_pb.ts';
import { formatTimestamp } from './backup-support.ts';

type Range = Pick<Plain<Backup>, 'timeMs' | 'reachTimeMs' | 'reachGap'>;

/** Merges adjacent ranges, and lists the newest first. */
export function formatRestoreRanges(backups: readonly Range[]): string[] {
  const merged: Range[] = [];
  for (const range of backups.toSorted((a, b) => b.timeMs - a.timeMs)) {
    const newer = merged.at(-1);
    if (newer === undefined || range.timeMs < newer.reachTimeMs) merged.push(range);
    else if (range.reachTimeMs <= newer.reachTimeMs)
      merged.splice(-1, 1, { ...range, timeMs: newer.timeMs });
  }
  const lines = merged.map(({ timeMs, reachTimeMs, reachGap }, i) => {
    const end = reachTimeMs < timeMs ? ` to ${formatTimestamp(timeMs)}` : '';
    const cause = reachGap === merged[i - 1]?.reachGap ? 'same cause' : reachGap;
    return `  ${formatTimestamp(reachTimeMs)}${end}${reachGap && `, after a gap: ${cause}`}`;
  });
  return ['', 'Times that "parley restore --at" can reach:', ...lines];
}
