/** Conversions between the public API types and the identity service's types. */
import { ParleyError } from '../../../core/errors.ts';
import { parseId, type DeviceId, type SessionId, type UserId } from '../../../core/ids.ts';
import type { Caller as SessionCaller, CallerContext } from '../../../api/methods/caller.ts';
import type { Fields, Plain } from '../../../proto/codec.ts';
import type * as pb from '../../../proto/gen/parley/client/v1/users_pb.ts';
import type * as types from '../../../proto/gen/parley/v1/types_pb.ts';
import type { Caller, RefreshResult, User } from '../identity/contract.ts';

/** Converts the caller to the identity service's type. */
export function toIdentityCaller(
  caller: Pick<SessionCaller, 'userId' | 'deviceId' | 'sessionId'> &
    Partial<Pick<SessionCaller, 'scopes'>>,
): Caller {
  // The session's IDs were already parsed when its token was verified.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return {
    userId: caller.userId as UserId,
    deviceId: caller.deviceId as DeviceId,
    sessionId: caller.sessionId as SessionId,
    // The main thread recognizes a guest by its scopes, and all guests share one turn at the database.
    ...(caller.scopes?.includes('guest') === true && { scopes: caller.scopes }),
  };
}

export function requireCaller(context: CallerContext): Caller {
  if (context.caller === undefined) throw new ParleyError('TOKEN_INVALID', 'sign in first');
  return toIdentityCaller(context.caller);
}

/** Returns the string fields that were provided. The API types represent an absent string as ''. */
export function omitEmpty<T extends Readonly<Record<string, string>>>(fields: T): Partial<T> {
  return Object.fromEntries(
    Object.entries(fields).filter(([, value]) => value !== ''),
  ) as Partial<T>;
}

export function toDeviceInput(device: Plain<pb.DeviceInput> | undefined): {
  device?: { deviceId?: string; name?: string; platform?: string };
} {
  if (device === undefined) return {};
  const { deviceId, name, platform } = device;
  if (deviceId !== '') parseId('dev', deviceId, 'device.deviceId');
  return { device: omitEmpty({ deviceId, name, platform }) };
}

export function toAuthResponse({ tokens, user }: RefreshResult): Fields<pb.AuthResponse> {
  return { tokens, user: user && toApiUser(user) };
}

export function toApiUser(user: User): Fields<types.User> {
  return { ...user };
}
