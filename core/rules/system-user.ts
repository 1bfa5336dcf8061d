/**
 * The user that an application's backend acts as. The system user has no account, so nobody can sign in as it, message
 * it or add it to a group.
 */
import { BUILT_IN, getApplication, newApplicationUser, type ApplicationId } from './application.ts';
import { sameBytes, utf8 } from '../bytes.ts';
import { encodeId, groupConversationRaw, hashTo16Bytes, ID_BYTES, type UserId } from '../ids.ts';

/** A valid UUIDv7, so that clients can look it up. It is stored in logs and must never change. */
export const SYSTEM_USER: Uint8Array = Uint8Array.of(0, 0, 0, 0, 0, 0, 0x70, 0, 0x80, 0, ...utf8('system')); // biome-ignore format: one line reads best

export const SYSTEM_USER_ID: UserId = encodeId('usr', SYSTEM_USER) as UserId;

/** Matches the system user of every application. */
export function isSystemUser(bytes: Uint8Array, at = 0): boolean {
  for (let i = 6; i < ID_BYTES; i++) if (bytes[at + i] !== SYSTEM_USER[i]) return false;
  const user = bytes.subarray(at, at + ID_BYTES);
  return sameBytes(user, getSystemUser(getApplication(user)));
}

/** Returns the identity with which an application's backend calls the broker. */
export function getSystemUser(application: ApplicationId): Uint8Array {
  return newApplicationUser(application, 0, () => SYSTEM_USER.subarray(6));
}

/** Returns the ID of the group with an application's key. This derivation must never change. */
export function deriveKeyedGroup(
  applicationKey: string,
  application: ApplicationId = BUILT_IN,
): Uint8Array {
  return groupConversationRaw(getSystemUser(application), hashTo16Bytes(utf8(applicationKey)));
}
