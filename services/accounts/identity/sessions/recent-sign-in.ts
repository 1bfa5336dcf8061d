/** Granting access and erasing data require a recent sign-in. This limits the risk of leaving a screen unlocked. */
import { decodeId } from '../../../../core/ids.ts';
import { MINUTE } from '../../../../core/units.ts';

const RECENT_MS = 15 * MINUTE;

export function isRecentSignIn(sessionId: string, nowMs: number): boolean {
  const raw = decodeId('ses', sessionId);
  return raw !== undefined && nowMs - Buffer.from(raw).readUIntBE(0, 6) <= RECENT_MS;
}
