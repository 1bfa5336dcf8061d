import type { RotationStorage } from './key-rotation.ts';

const UNSAVED = 'parley.recovery-unsaved';
const PAUSE_MS: number = 7 * 86_400_000;

/** `dismissedAt` is the stored time at which the user last postponed the creation of a recovery key. */
export function isRecoveryReminderDue(dismissedAt: string | null, nowMs: number): boolean {
  return !(Math.abs(nowMs - Number(dismissedAt)) < PAUSE_MS);
}

/** True if this device displayed a recovery key, and was closed before the user confirmed that they had saved it. */
export function isRecoveryUnsaved(storage: RotationStorage, userId: string): boolean {
  return storage.getItem(`${UNSAVED}.${userId}`) !== null;
}

export function setRecoveryUnsaved(
  storage: RotationStorage,
  userId: string,
  isUnsaved: boolean,
): void {
  if (isUnsaved) storage.setItem(`${UNSAVED}.${userId}`, 'true');
  else storage.removeItem(`${UNSAVED}.${userId}`);
}
