/** Determines from the manifests alone which times `restore --at` can reach. */
import type { Backup } from '../contract.ts';
import { describeLogGap } from './log-gap.ts';
import { findClosestBefore } from './restore-plan.ts';

const UNKNOWN_GAP =
  'backups from 0.4.0 and earlier do not record their reach, so check a time with "parley restore --dry-run"';

interface Reach {
  /** Every time from this one to the backup's own is reachable. */
  readonly reachTimeMs: number;
  /** Explains why the times since the preceding backup are not included, or is ''. */
  readonly reachGap: string;
}

/** `backups` must be sorted, oldest first. A stopped node's log may end at any time, so it extends no range. */
export function findReach(backup: Backup, backups: readonly Backup[]): Reach {
  const { timeMs } = backup;
  const complete = backups.filter(({ origin }) => origin !== 'stoppedNode');
  const base = findClosestBefore(complete, timeMs - 1);
  if (base === undefined || !complete.includes(backup))
    return { reachTimeMs: timeMs, reachGap: '' };
  const next = complete.slice(complete.indexOf(base)).find((one) => one.timeMs >= timeMs);
  const reachGap =
    next === undefined ? 'the clock was set back' : (describeLogGap(base, next) ?? UNKNOWN_GAP);
  return { reachTimeMs: reachGap === '' ? base.timeMs : timeMs, reachGap };
}
