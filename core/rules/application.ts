/**
 * Applications. A user's ID contains the number of their application, so every component can check the boundary without
 * a lookup. The layout is stored in logs and must never change: a marker in the first two bytes of the UUID's timestamp,
 * which no clock reaches before the year 7000, followed by the number in the other four. Guests' IDs are hashes, so the
 * 12 bits after the UUID's version must also be zero. A hash then matches with a probability of 2^-28.
 */
import { decodeId, newRawId } from '../ids.ts';

/** From 1 to `APPLICATION_ID_MAX` for a named application. A number is never reused. */
export type ApplicationId = number;

/** The built-in application shares this number with the workspace, because their IDs have the same form. */
export const BUILT_IN: ApplicationId = 0;
export const BUILT_IN_NAME = 'default';
export const APPLICATION_ID_MAX: number = 2 ** 31 - 1;

const MARKER = 0xa0;
const VERSION = 0x70;

export function getApplication(user: Uint8Array): ApplicationId {
  if (user[0] !== MARKER || user[1] !== 0 || user[6] !== VERSION || user[7] !== 0) return BUILT_IN;
  const byte = (at: number): number => user[at] ?? 0;
  return ((byte(2) << 24) | (byte(3) << 16) | (byte(4) << 8) | byte(5)) >>> 0;
}

/** Returns `BUILT_IN` for text that is not a user ID. */
export function getApplicationOfId(userId: string): ApplicationId {
  const user = decodeId('usr', userId);
  return user === undefined ? BUILT_IN : getApplication(user);
}

/** Generates a user ID. In a named application, it does not contain the time. */
export function newApplicationUser(
  application: ApplicationId,
  nowMs: number,
  random?: (count: number) => Uint8Array,
): Uint8Array {
  if (application === BUILT_IN) return newRawId(nowMs, random);
  const user = newRawId(MARKER * 2 ** 40 + application, random);
  user.set([VERSION, 0], 6);
  return user;
}
