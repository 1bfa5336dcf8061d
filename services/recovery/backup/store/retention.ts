/**
 * The backup retention policy, applied after each new backup. It keeps all backups from the last day, the last backup
 * of each day for a week, and the last backup of each week for five weeks. Data that users deleted is therefore gone
 * from all backups after five weeks. Each epoch counts separately, so a restored copy cannot displace its original.
 */
const HOUR = 3_600_000;
const DAY: number = 24 * HOUR;
const RULES = [
  { periodMs: DAY, keptMs: 7 * DAY },
  { periodMs: 7 * DAY, keptMs: 35 * DAY },
] as const;
/** The rules leave gaps of up to two weeks. A longer gap may be a wrong clock. */
const JUMP_MS: number = 15 * DAY;

/**
 * Returns the ages of backups that are sorted oldest first. A jump of the clock adds no age until a second forward jump shows
 * that backups are simply rare. No backup is older than its predecessor.
 */
export function computeAges<T extends { readonly timeMs: number }>(
  backups: readonly T[],
  nowMs: number,
): ReadonlyMap<T, number> {
  let [ageMs, laterMs, ignoresJump] = [0, nowMs, true];
  const newestFirst = backups.toReversed().map((backup) => {
    const stepMs = laterMs - backup.timeMs;
    laterMs = backup.timeMs;
    if (stepMs < -JUMP_MS) ignoresJump = true;
    else if (stepMs > JUMP_MS && ignoresJump) ignoresJump = false;
    else ageMs += stepMs;
    return [backup, ageMs] as const;
  });
  return new Map(
    newestFirst.reverse().map(([backup, ms]) => [backup, (ageMs = Math.min(ageMs, ms))]),
  );
}

/**
 * `backups` must be sorted, oldest first. `ages` may include another folder's backups, and its newest backup is always kept.
 * A damaged backup never displaces an intact one.
 */
export function selectRetained<
  T extends { readonly timeMs: number; readonly epoch?: number; readonly gaps?: readonly string[] },
>(
  backups: readonly T[],
  ages: ReadonlyMap<T, number>,
  isDamaged?: (backup: T) => boolean,
): readonly T[] {
  const newest = [...ages.keys()].at(-1);
  // Only its direct successor displaces a backup, because a clock that is behind returns to earlier periods.
  const nextPeriods = new Map<string, number>();
  const completeEpochs = new Set<number | undefined>();
  return backups.toReversed().filter((backup) => {
    const { timeMs, epoch, gaps = [] } = backup;
    const isNewestComplete = gaps.length === 0 && !completeEpochs.has(epoch);
    if (isNewestComplete) completeEpochs.add(epoch);
    const ageMs = ages.get(backup) ?? 0;
    let stays = backup === newest || ageMs <= DAY;
    for (const { periodMs, keptMs } of RULES) {
      const series = `${epoch} ${isDamaged?.(backup)} ${periodMs}`;
      const period = Math.floor(timeMs / periodMs);
      if (ageMs <= keptMs && (nextPeriods.get(series) !== period || isNewestComplete)) stays = true;
      nextPeriods.set(series, period);
    }
    return stays;
  });
}
