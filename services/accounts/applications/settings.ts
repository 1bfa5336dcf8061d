/** Validates an application's settings. */
import { badField, oneOf } from '../../../api/validation/field-errors.ts';
import { ANY, PERMISSIONS, type Grant, type Permission } from '../../../core/permissions.ts';
import { truncate } from '../../../core/text-cleanup.ts';
import type { Plain } from '../../../proto/codec.ts';
import type * as pb from '../../../proto/gen/parley/server/v1/server_pb.ts';
import { validateUrl } from '../../../platform/outbound/public-address.ts';
import { formatSecret, parseSecret } from '../../../platform/outbound/signature.ts';
import type { Application, ApplicationSendHook } from './contract.ts';
import type { ApplicationJwt } from '../../../platform/config/jwt/jwt-settings.ts';

export type SettingsChange = Partial<Plain<pb.UpdateApplicationRequest>>;

const NAME = /^[a-z0-9][a-z0-9_-]{0,63}$/;
const NAME_RULE =
  '1 to 64 lowercase letters, digits, hyphens or underscores, starting with a letter or digit';
const REQUIRED_TYPES: Partial<Record<Permission, string>> = {
  start_dms: 'direct',
  create_groups: 'group',
};
const GRANTS_MAX = 100;
const TEXT_MAX = 2_000;
const SECRET_BYTES_MIN = 24;
const TIMEOUT_MS = { min: 50, default: 1_000, max: 5_000 } as const;

export function checkApplicationName(name: string, field = 'name'): string {
  if (NAME.test(name)) return name;
  throw badField(field, `must have ${NAME_RULE}`);
}

export function unknownApplicationError(name: string, field = 'name'): Error {
  return badField(
    field,
    `"${name}" is not an application: run "parley app list" to see their names`,
  );
}

/** Throws BAD_FIELD. The caller checks the JWT settings, which must not overlap those of other applications. */
export function applySettings(
  current: Application,
  change: SettingsChange,
  allowsPrivate: boolean,
): Application {
  const { jwt: storedJwt, sendHook: storedHook, ...rest } = current;
  const jwt = change.jwt ? parseJwt(change.jwt, storedJwt) : storedJwt;
  const sendHook = change.sendHook ? parseSendHook(change.sendHook, storedHook) : storedHook;
  if (change.jwt?.jwksUrl) checkUrl(change.jwt.jwksUrl, 'jwt.jwksUrl', allowsPrivate);
  if (change.sendHook && sendHook) checkUrl(sendHook.url, 'sendHook.url', allowsPrivate);
  return {
    ...rest,
    ...(change.policy && { grants: parseGrants(change.policy) }),
    ...(jwt && { jwt }),
    ...(sendHook && { sendHook }),
  };
}

export function getEtag({ id, version }: Application): string {
  return `${id.toString(36)}.${version}`;
}

/** Describes the permissions that can never match their grant's conversation type. */
export function getGrantWarnings(grants: readonly Grant[]): string[] {
  return grants.flatMap(({ conversationType: type, permissions }, i) =>
    permissions.flatMap((permission) => {
      const required = REQUIRED_TYPES[permission] ?? type;
      if (type === ANY || type === required) return [];
      return `${permission} in policy.grants[${i}] has no effect for the type ${type}: grant it for "${required}" or "*"`;
    }),
  );
}

function parseGrants({ grants }: Plain<pb.Policy>): readonly Grant[] {
  if (grants.length > GRANTS_MAX)
    throw badField('policy.grants', `has more than ${GRANTS_MAX} items: combine grants with "*"`);
  return grants.map(({ role, conversationType, permissions }, i) => {
    const field = `policy.grants[${i}]`;
    return {
      role: checkSelector(role, `${field}.role`),
      conversationType: checkSelector(conversationType, `${field}.conversationType`),
      permissions: [...new Set(permissions)].map((name) =>
        parsePermission(name, `${field}.permissions`),
      ),
    };
  });
}

function checkSelector(text: string, field: string): string {
  if (text === ANY || NAME.test(text)) return text;
  throw badField(field, `must be "*" or have ${NAME_RULE}`);
}

function parsePermission(name: string, field: string): Permission {
  const permission = PERMISSIONS.find((known) => known === name);
  if (permission !== undefined) return permission;
  const quoted = JSON.stringify(truncate(name, 64));
  throw badField(field, `has the unknown permission ${quoted}: use ${PERMISSIONS.join(', ')}`);
}

function parseJwt(
  given: Plain<pb.JwtSettings>,
  stored: ApplicationJwt | undefined,
): ApplicationJwt | undefined {
  if (!Object.values(given).some(Boolean)) return undefined;
  const keepsSecret = given.jwksUrl + given.key + given.secret === '';
  return { ...given, secret: keepsSecret ? (stored?.secret ?? '') : given.secret };
}

function parseSendHook(
  given: Plain<pb.SendHookSettings>,
  stored: ApplicationSendHook | undefined,
): ApplicationSendHook | undefined {
  if (!Object.values(given).some(Boolean)) return undefined;
  checkLengths(given, 'sendHook');
  const { url } = given;
  if (url === '') throw badField('sendHook.url', 'is required: send the complete sendHook object');
  // Otherwise, a new receiver would get signed requests that it could replay to the previous one.
  const secret = given.secret || (url === stored?.url ? stored.secret : '');
  const key = parseSecret(secret);
  // Standard Webhooks libraries decode every secret as base64, so any other form would fail verification.
  if (key.length < SECRET_BYTES_MIN || formatSecret(key) !== secret)
    throw badField(
      'sendHook.secret',
      `must be whsec_ followed by at least ${SECRET_BYTES_MIN} bytes in base64 (openssl rand -base64 32), and is required with a new URL`,
    );
  const timeoutMs = given.timeoutMs || TIMEOUT_MS.default;
  if (timeoutMs < TIMEOUT_MS.min || timeoutMs > TIMEOUT_MS.max)
    throw badField('sendHook.timeoutMs', `must be from ${TIMEOUT_MS.min} to ${TIMEOUT_MS.max}`);
  const mode = given.onFailure === 'refuse' ? 'reject' : given.onFailure;
  const onFailure = oneOf(mode, ['reject', 'allow'], 'sendHook.onFailure');
  return { url, secret, timeoutMs, onFailure };
}

function checkLengths(settings: object, field: string): void {
  for (const [name, value] of Object.entries(settings))
    if (typeof value === 'string' && value.length > TEXT_MAX)
      throw badField(`${field}.${name}`, `must have at most ${TEXT_MAX} characters`);
}

function checkUrl(url: string, field: string, allowsPrivate: boolean): void {
  const problem = validateUrl(url, { allowsPrivate, setting: 'PARLEY_WEBHOOK_PRIVATE' });
  if (problem !== undefined) throw badField(field, `is not allowed: ${problem}`);
}
