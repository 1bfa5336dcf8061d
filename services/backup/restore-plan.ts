/** Chooses which backup to restore from, and how far to roll it forward using the log from later backups. */
import { ParleyError } from '../../core/errors.ts';
import type { Backup, BackupFile } from './contract.ts';
import { MEDIA, STORE } from './data-files.ts';

export interface RestorePlan {
  readonly base: Backup;
  /**
   * The later backup whose log picks up where the log of `base` ends. The restored log stops at `untilMs`. If
   * undefined, `base` is restored as is.
   */
  readonly next: Backup | undefined;
  readonly untilMs: number;
}

/** If `atMs` is undefined, uses the newest backup. `backups` must be sorted, oldest first. */
export function planRestore(backups: readonly Backup[], atMs: number | undefined): RestorePlan {
  const newest = backups.at(-1);
  if (newest === undefined) throw new ParleyError('BAD_FIELD', 'no backup found');
  if (atMs === undefined) return { base: newest, next: undefined, untilMs: newest.timeMs };
  // Users identify a backup by the timestamp in the list, which has one-second precision.
  const named = backups.findLast(({ timeMs }) => timeMs - (timeMs % 1000) === atMs);
  if (named !== undefined) return { base: named, next: undefined, untilMs: named.timeMs };
  const base = backups.findLast(({ timeMs }) => timeMs <= atMs);
  if (base === undefined)
    throw new ParleyError(
      'BAD_FIELD',
      `the oldest backup is from ${formatTime(backups[0]?.timeMs ?? 0)}, which is after the requested time`,
    );
  if (base.timeMs === atMs) return { base, next: undefined, untilMs: atMs };
  const next = backups.find(({ timeMs }) => timeMs >= atMs);
  if (next === undefined)
    throw new ParleyError(
      'BAD_FIELD',
      `the latest backup is from ${formatTime(newest.timeMs)}, which is before the requested time: omit --at to restore it`,
    );
  if (next.epoch !== base.epoch) throw logGapError(base, next);
  if (next.splitTo !== base.splitTo) throw splitError(base, next);
  return { base, next, untilMs: atMs };
}

/**
 * Returns the files to restore. With two backups, the logs are joined, keys and uploaded files come from both, and
 * everything else comes from the earlier backup.
 */
export function mergeFiles(
  { base, next }: RestorePlan,
  files: readonly BackupFile[],
  later: readonly BackupFile[],
): readonly BackupFile[] {
  if (next === undefined) return files;
  const joined = new Map(files.map((file) => [file.path, file]));
  const log = later.filter(({ path }) => path.startsWith(`${STORE}/wal/`));
  // The earlier backup ends in the middle of a segment that the later backup contains in full.
  const isJoined = log.some(({ path }) => parseSegment(path) === base.logEnd.segment);
  if (!isJoined) throw logGapError(base, next);
  // The log does not record that a shard moved to another node, so that shard would silently end at the move.
  if (getMapHash(files) !== getMapHash(later))
    throw new ParleyError(
      'BAD_FIELD',
      `the cluster map changed between the backups from ${formatTime(base.timeMs)} and ${formatTime(next.timeMs)}: specify one of these two times`,
    );
  for (const file of log)
    if (parseSegment(file.path) >= base.logEnd.segment) joined.set(file.path, file);
  for (const file of later)
    if (file.path.startsWith(`${STORE}/keys/`) || file.path.startsWith(`${MEDIA}/`))
      joined.set(file.path, file);
  return [...joined.values()];
}

function getMapHash(files: readonly BackupFile[]): string | undefined {
  return files.find(({ path }) => path === 'cluster-map.json')?.parts.join();
}

function parseSegment(path: string): number {
  return Number(/(\d+)\.wal$/.exec(path)?.[1] ?? 0);
}

/** The earlier backup has no state for the new shards, so their log entries could not be applied. */
export function splitError(base: Backup, next: Backup): ParleyError {
  return new ParleyError(
    'BAD_FIELD',
    `the shards were split between the backups from ${formatTime(base.timeMs)} and ${formatTime(next.timeMs)}: specify one of these two times`,
  );
}

function logGapError(base: Backup, next: Backup): ParleyError {
  return new ParleyError(
    'BAD_FIELD',
    `the log between the backups from ${formatTime(base.timeMs)} and ${formatTime(next.timeMs)} was not retained: specify one of these two times`,
  );
}

export function formatTime(timeMs: number): string {
  return new Date(timeMs).toISOString();
}
