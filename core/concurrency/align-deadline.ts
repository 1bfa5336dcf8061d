/** Lets the periodic work of many users share wakeups, which cost more than the work itself. */

/** Each step is a multiple of the next, so aligned deadlines stay in place when the step shrinks. */
const STEPS_MS = [10_000, 5000, 1000, 500];
/** Fewer users cause too few wakeups to matter. */
const USERS_MIN = 50;
/** A deadline moves by at most this share of its period. */
const EARLY_SHARE_MAX = 0.2;

/** Rounds a deadline down to the largest step at which about `batchMax` evenly spread users or fewer are due together. */
export function alignDeadline(
  dueMs: number,
  periodMs: number,
  users: number,
  batchMax: number,
): number {
  if (users < USERS_MIN) return dueMs;
  const stepMsMax = periodMs * Math.min(EARLY_SHARE_MAX, batchMax / users);
  for (const stepMs of STEPS_MS)
    if (stepMs <= stepMsMax) return Math.floor(dueMs / stepMs) * stepMs;
  return dueMs;
}
