/** Creates IDs for this service's resources, and validates IDs from callers. */
import {
  BUILT_IN,
  newApplicationUser,
  type ApplicationId,
} from '../../../core/rules/application.ts';
import {
  encodeId,
  newId,
  parseId,
  type DeviceId,
  type IdPrefix,
  type SessionId,
  type UserId,
} from '../../../core/ids.ts';

// IDs are created and decoded here. Each cast is safe because newId or parseId guarantees the format.
/* oxlint-disable typescript/no-unsafe-type-assertion */
export function newUserId(nowMs: number, application: ApplicationId = BUILT_IN): UserId {
  return encodeId('usr', newApplicationUser(application, nowMs)) as UserId;
}

export function newDeviceId(nowMs: number): DeviceId {
  return newId('dev', nowMs) as DeviceId;
}

/** The ID starts with the time at which the user entered credentials, which `isRecentSignIn` reads. */
export function newSessionId(authTimeMs: number): SessionId {
  return newId('ses', authTimeMs) as SessionId;
}

export function parseUserId(text: unknown, field: string): UserId {
  return checkId('usr', text, field) as UserId;
}

export function parseDeviceId(text: unknown, field: string): DeviceId {
  return checkId('dev', text, field) as DeviceId;
}

export function parseSessionId(text: unknown, field: string): SessionId {
  return checkId('ses', text, field) as SessionId;
}
/* oxlint-enable typescript/no-unsafe-type-assertion */

/** Returns the text unchanged if it is an ID with the given prefix. Otherwise throws BAD_ID with the field name. */
export function checkId(prefix: IdPrefix, text: unknown, field: string): string {
  const given = typeof text === 'string' ? text : '';
  parseId(prefix, given, field);
  return given;
}
