const PAUSE_MS: number = 7 * 86_400_000;

/** `dismissedAt` is the stored time at which the user last postponed the creation of a recovery key. */
export function isRecoveryReminderDue(dismissedAt: string | null, nowMs: number): boolean {
  return !(Math.abs(nowMs - Number(dismissedAt)) < PAUSE_MS);
}
