/** Limits the background requests with which one start looks for deletions that it missed. */

const CHECKS_MAX = 20;

/** The selection depends on the time, so that repeated starts cover a longer list. */
export function pickChecks<T>(all: readonly T[], nowMs: number): T[] {
  const start = Math.floor(nowMs) % (all.length || 1);
  return [...all.slice(start), ...all.slice(0, start)].slice(0, CHECKS_MAX);
}
