/** The push notification destination that a device's app registers. */
import { tryParseJson } from '../../../../core/bytes.ts';
import { type ParleyError, fieldError } from '../../../../core/errors.ts';
import {
  PUSH_PROVIDERS,
  PUSH_PREVIEWS,
  PUSH_TOKEN_MAX,
} from '../../../../core/rules/field-limits.ts';
import type { DevicePush, PushProvider } from '../contract.ts';

/** Tokens are currently 32 bytes long, but Apple says that this may change. */
const APNS_TOKEN = /^[0-9a-f]{32,400}$/i;
const FCM_TOKEN = /^[A-Za-z0-9:_-]{20,4096}$/;
/** An uncompressed P-256 point, and a 16-byte secret (RFC 8291 §2, §3.2). */
const KEY_BYTES = 65;
const SECRET_BYTES = 16;

/** Returns the registration to store. Omitted fields keep their previous values. */
export function parseRegistration(
  given: { readonly provider?: string; readonly token?: string; readonly preview?: string },
  kept: DevicePush | undefined,
): DevicePush {
  const provider = parseEnum(PUSH_PROVIDERS, given.provider ?? kept?.provider, 'push.provider');
  const preview = parseEnum(
    PUSH_PREVIEWS,
    given.preview ?? kept?.preview ?? 'full',
    'push.preview',
  );
  const isNew = given.token !== undefined || provider !== kept?.provider;
  const token = isNew ? checkToken(provider, given.token ?? '') : kept.token;
  return { provider, preview, token };
}

function parseEnum<T extends string>(
  set: readonly T[],
  given: string | undefined,
  field: string,
): T {
  const found = set.find((each) => each === given);
  if (found !== undefined) return found;
  throw fieldError(field, `${field} must be one of ${set.join(', ')}`);
}

function checkToken(provider: PushProvider, token: string): string {
  if (token === '') throw badTokenError('is missing');
  if (token.length > PUSH_TOKEN_MAX) throw badTokenError('is too long');
  if (provider === 'apns') {
    if (!APNS_TOKEN.test(token)) throw badTokenError('must be a hexadecimal device token');
    return token.toLowerCase();
  }
  if (provider === 'fcm') {
    if (!FCM_TOKEN.test(token)) throw badTokenError('is not an FCM registration token');
    return token;
  }
  return JSON.stringify(parseSubscription(token));
}

/** Parses the output of `PushSubscription.toJSON()` and drops the unused fields. */
function parseSubscription(token: string): object {
  const read = tryParseJson(token);
  if (read === undefined)
    throw badTokenError('must be the subscription as JSON: {"endpoint":"https://…","keys":{…}}');
  const { endpoint, keys } = (read ?? {}) as { endpoint?: unknown; keys?: Record<string, unknown> };
  if (typeof endpoint !== 'string' || !URL.canParse(endpoint) || !/^https?:/.test(endpoint))
    throw badTokenError('must have an https URL as its endpoint');
  const p256dh = parseKey(keys?.['p256dh'], KEY_BYTES, 'p256dh');
  const auth = parseKey(keys?.['auth'], SECRET_BYTES, 'auth');
  return { endpoint, keys: { p256dh, auth } };
}

function parseKey(given: unknown, bytes: number, name: string): string {
  const key = typeof given === 'string' ? Buffer.from(given, 'base64url') : Buffer.alloc(0);
  if (key.length === bytes) return key.toString('base64url');
  throw badTokenError(`needs keys.${name}: ${bytes} bytes in base64url`);
}

function badTokenError(what: string): ParleyError {
  return fieldError('push.token', `push.token ${what}`);
}
