/** Validates JWT settings, which come from an application's `jwt` field or from the PARLEY_APP_JWT_* variables. */
import { ParleyError } from '../../../core/errors.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import {
  forbidsValue,
  isUserEditable,
  listRequiredValues,
  parseClaimRules,
  readClaimRules,
  type ClaimRule,
} from './claim-rules.ts';
import { parseJwtKey } from './jwt-key.ts';
import { FIELD_NAMES, type JwtSettingNames } from './jwt-setting-names.ts';
import { findProviderProblems } from './provider-rules.ts';

/** Exactly one of `jwksUrl`, `key` and `secret` is not empty. */
export interface ApplicationJwt {
  readonly issuer: string;
  readonly audience: string;
  readonly jwksUrl: string;
  readonly key: string;
  readonly secret: string;
  /** In the syntax of `PARLEY_APP_JWT_CLAIMS`. */
  readonly claims: string;
  readonly allowAnonymous: boolean;
  readonly existingUsersOnly: boolean;
}

/** JWT settings with the name of their application. */
export interface NamedJwt {
  readonly name: string;
  readonly jwt: ApplicationJwt;
}

export const JWT_SECRET_PATTERN: RegExp = /^$|^(?!.*(-----BEGIN|"kty")).{32,1024}$/;
export const JWKS_URL_PATTERN: RegExp = /^$|^https?:\/\/[^\s#@/]+(\/[^\s#]*)?$/;
const TEXT_LENGTH_MAX = 1024;
const KEY_LENGTH_MAX = 16_384;

/** Throws BAD_FIELD. Only the log names a conflicting application, because a backend must not learn its name. */
export function checkApplicationJwt(
  { name: application, jwt }: NamedJwt,
  others: readonly NamedJwt[],
  log: Pick<Logger, 'warn'>,
): void {
  for (const name of ['issuer', 'audience', 'claims', 'jwksUrl', 'key', 'secret'] as const) {
    const max = name === 'key' ? KEY_LENGTH_MAX : TEXT_LENGTH_MAX;
    if (jwt[name].length > max) throw invalid(`jwt.${name} must have at most ${max} characters`);
  }
  const [problem] = findJwtProblems(jwt, FIELD_NAMES);
  if (problem !== undefined) throw invalid(problem);
  const conflict = others.find((other) => isJwtConflict(jwt, other.jwt));
  if (conflict === undefined) return;
  log.warn(
    `the JWT settings of the application ${application} were rejected because ${conflict.name} accepts the same JWTs: change either with "parley app update"`,
  );
  throw invalid(
    'another application accepts the same JWTs, so its users could sign in to both: use a different jwt.audience, require a different value of a claim in each (such as org_id=acme), or set jwt.existingUsersOnly in both. The operator can find the other application in the server log',
  );
}

export function findJwtProblems(jwt: ApplicationJwt, names: JwtSettingNames): readonly string[] {
  const { issuer, audience, jwksUrl, key, secret } = jwt;
  const problems: string[] = [];
  const claims = parseClaimRules(jwt.claims);
  if ('problem' in claims) problems.push(`${names.claims} ${claims.problem}`);
  const requiresParty = 'rules' in claims && listRequiredValues(claims.rules, 'azp').length > 0;
  if (issuer === '' || (audience === '' && !requiresParty))
    problems.push(
      `application JWTs need both ${names.issuer} and ${names.audience} (for tokens without an audience, require azp in ${names.claims})`,
    );
  if ([jwksUrl, key, secret].filter((text) => text !== '').length !== 1)
    problems.push(`set exactly one of ${names.jwksUrl}, ${names.key} and ${names.secret}`);
  if (jwksUrl !== '' && !(JWKS_URL_PATTERN.test(jwksUrl) && URL.canParse(jwksUrl)))
    problems.push(`${names.jwksUrl} is not a valid URL`);
  if (!JWT_SECRET_PATTERN.test(secret))
    problems.push(
      `${names.secret} must be a shared secret of at least 32 characters, not a PEM or JWK key (openssl rand -hex 32)`,
    );
  const parsed = key === '' ? undefined : parseJwtKey(key, names);
  if (parsed && 'problem' in parsed) problems.push(`${names.key} ${parsed.problem}`);
  return [...problems, ...findProviderProblems(jwt, names)];
}

/** Whether a JWT that is meant for one of two applications could create a user in the other. */
export function isJwtConflict(a: ApplicationJwt, b: ApplicationJwt): boolean {
  if (a.issuer !== b.issuer || (a.existingUsersOnly && b.existingUsersOnly)) return false;
  const audiences = listAudiences(b);
  if (a.audience !== b.audience && !listAudiences(a).some((each) => audiences.includes(each)))
    return false;
  const [rulesA, rulesB] = [readTrustedRules(a), readTrustedRules(b)];
  return !isExcludedBy(rulesA, rulesB) && !isExcludedBy(rulesB, rulesA) && canShareKey(a, b);
}

export function listAudiences({ audience }: Pick<ApplicationJwt, 'audience'>): string[] {
  return audience.split(',').flatMap((each) => each.trim() || []);
}

function readTrustedRules({ claims }: ApplicationJwt): readonly ClaimRule[] {
  return readClaimRules(claims).filter((rule) => !isUserEditable(rule));
}

/** Whether `rules` require a claim for which `others` accept none of the allowed values. */
function isExcludedBy(rules: readonly ClaimRule[], others: readonly ClaimRule[]): boolean {
  return [...new Set(rules.flatMap(({ name, isForbidden }) => (isForbidden ? [] : name)))].some(
    (name) => {
      const accepted = listRequiredValues(others, name);
      return listRequiredValues(rules, name).every(
        (value) =>
          (accepted.length > 0 && !accepted.includes(value)) || forbidsValue(others, name, value),
      );
    },
  );
}

/** A JWKS can contain any public key, whatever its URL. */
function canShareKey(a: ApplicationJwt, b: ApplicationJwt): boolean {
  if (a.secret !== '' || b.secret !== '') return a.secret === b.secret;
  if (a.key === '' || b.key === '') return true;
  const [first, second] = [parseJwtKey(a.key), parseJwtKey(b.key)];
  return 'key' in first && 'key' in second && first.key.equals(second.key);
}

function invalid(message: string): ParleyError {
  return new ParleyError('BAD_FIELD', message, { field: 'jwt' });
}
