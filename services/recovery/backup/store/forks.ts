/**
 * Detects two copies of an installation that back up to one destination, as after a practice restore. Each restore
 * begins an epoch, and the previous epoch normally stops running before that.
 */
import { ParleyError } from '../../../../core/errors.ts';
import type { Backup } from '../contract.ts';
import { findClosestBefore, formatTime } from '../restore/restore-plan.ts';

/** Throws if a restore would read from a forked epoch. It also reads the accounts of all later backups. */
export function assertNoFork(backups: readonly Backup[], atMs?: number): void {
  // A stopped node's backup can be the newest without being the one that is restored.
  const candidates = backups.filter(({ origin }) => origin !== 'stoppedNode');
  const base = atMs === undefined ? candidates.at(-1) : findClosestBefore(candidates, atMs);
  const read = new Set(backups.slice(base ? backups.indexOf(base) : 0).map(({ epoch }) => epoch));
  const forked = new Set(
    findForks(backups)
      .filter((pair) => pair.some((epoch) => read.has(epoch)))
      .flat(),
  );
  if (forked.size === 0) return;
  const described = [...forked].map((epoch) => {
    const times = backups
      .filter((one) => one.epoch === epoch)
      .map(({ timeMs }) => formatTime(timeMs));
    return `epoch ${epoch} has backups from ${times[0]} to ${times.at(-1)}`;
  });
  throw new ParleyError(
    'BAD_FIELD',
    `copies of this installation ran at the same time and backed up to this location: ${described.join('; ')}. Exclude the copy that you do not want with --ignore-epoch <number>. A practice restore has a higher epoch than its original`,
  );
}

/** Returns the newest backup that another running copy has made, from the view of a server that runs in epoch `own`. */
export function findRivalBackup(backups: readonly Backup[], own: number): Backup | undefined {
  const first = backups.findIndex(({ epoch }) => epoch === own);
  return backups
    .slice(first + 1)
    .findLast(
      ({ epoch, origin }) => epoch > own || (first >= 0 && epoch < own && origin === 'running'),
    );
}

/** Returns each pair of epochs in which the earlier one was still running after the later one's first backup. */
function findForks(backups: readonly Backup[]): readonly (readonly number[])[] {
  const epochs: number[] = [];
  return backups.flatMap(({ epoch, origin }) => {
    if (!epochs.includes(epoch)) epochs.push(epoch);
    const later = origin === 'running' ? epochs.slice(epochs.indexOf(epoch) + 1) : [];
    // A node that missed a recovery can add the only backup of a past epoch.
    const hasRun = (other: number): boolean =>
      other > epoch || backups.some((one) => one.epoch === other && one.origin === 'running');
    return later.filter(hasRun).map((other) => [epoch, other]);
  });
}
