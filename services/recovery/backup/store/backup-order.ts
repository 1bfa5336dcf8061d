/**
 * Numbers and orders backups with a hybrid logical clock. A backup's number is its time, raised above the number of every
 * existing manifest. Its ID encodes the number, so a manifest keeps its place in the order even if it becomes unreadable.
 */
import { MINUTE } from '../../../../core/units.ts';
import type { Backup } from '../contract.ts';

const ID = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d\.\d{3})Z$/;
/** Clocks that differ by less than this are normal. */
const SKEW_MS: number = 2 * MINUTE;

export function isInFuture(timeMs: number, nowMs: number): boolean {
  return timeMs > nowMs + SKEW_MS;
}

export function toBackupId(number: number): string {
  return new Date(number).toISOString().replaceAll(/[-:]/g, '');
}

/** Returns NaN if `id` is not a backup ID. */
export function toBackupNumber(id: string): number {
  return ID.test(id) ? Date.parse(id.replace(ID, '$1-$2-$3T$4:$5:$6Z')) : Number.NaN;
}

export function compareBackups(a: Backup, b: Backup): number {
  return a.number - b.number;
}

/** Sorts one folder's backups, oldest first. An unnumbered backup moves behind the numbered ones that did not see it. */
export function orderFolder(backups: readonly Backup[]): readonly Backup[] {
  const numbered = backups.filter(isNumbered).sort(compareBackups);
  let last = -Infinity;
  const unnumbered = backups
    .filter((one) => !isNumbered(one))
    .sort(compareBackups)
    .map((one) => {
      const before = numbered.findLast(
        ({ unnumberedUntilMs = 0 }) => unnumberedUntilMs < one.timeMs,
      );
      last = Math.max(one.number, last + 1, (before?.number ?? -Infinity) + 1);
      return { ...one, number: last };
    });
  return [...unnumbered, ...numbered].sort(compareBackups);
}

/**
 * Returns `unnumberedUntilMs` for the next backup in a folder, or undefined if the folder is empty. An unreadable manifest
 * may be unnumbered, and must not become the newest when the operator puts back an intact copy.
 */
export function findUnnumberedUntil(
  backups: readonly Backup[],
  damagedIds: readonly string[],
): number | undefined {
  const times = backups.map(({ unnumberedUntilMs, timeMs }) => unnumberedUntilMs ?? timeMs);
  times.push(...damagedIds.map(toBackupNumber));
  return times.length === 0 ? undefined : Math.max(...times);
}

function isNumbered({ unnumberedUntilMs }: Backup): boolean {
  return unnumberedUntilMs !== undefined;
}
