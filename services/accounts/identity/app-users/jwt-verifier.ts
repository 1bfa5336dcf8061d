/** Verifies the JWTs that an application signs for its users. Errors name the cause but never repeat a claim's value. */
import { createSecretKey } from 'node:crypto';
import { errors, jwtVerify, type JWTPayload, type JWTVerifyGetKey } from 'jose';
import type { Clock } from '../../../../core/clock.ts';
import { getErrorCode, ParleyError, toErrorMessage } from '../../../../core/errors.ts';
import { invariant } from '../../../../core/invariant.ts';
import { checkExternalId } from './app-user-rules.ts';
import {
  findBrokenRule,
  isAnonymous,
  readClaimRules,
  type ClaimRule,
} from '../../../../platform/config/jwt/claim-rules.ts';
import { JwksCache, type JwksFetcher } from './jwks-cache.ts';
import { parseJwtKey, PUBLIC_KEY_ALGORITHMS } from '../../../../platform/config/jwt/jwt-key.ts';
import type { JwtSettingNames } from '../../../../platform/config/jwt/jwt-setting-names.ts';
import {
  listAudiences,
  type ApplicationJwt,
} from '../../../../platform/config/jwt/jwt-settings.ts';

export interface AppJwtSettings extends ApplicationJwt {
  readonly names: JwtSettingNames;
  readonly fetcher?: JwksFetcher;
}

export interface AppClaims {
  readonly externalId: string;
  readonly issueTimeMs: number;
  readonly name: unknown;
  readonly picture: unknown;
}

interface KeySource {
  readonly algorithms: readonly string[];
  readonly getKey: JWTVerifyGetKey;
}

const AGE_DAYS_MAX = 7;
/** Limits how long a revocation must be stored. */
export const JWT_AGE_MS_MAX: number = AGE_DAYS_MAX * 86_400_000;
const CLOCK_SKEW_SECONDS = 30;
/** This is the year 5138 in seconds and 1973 in milliseconds. */
const SECONDS_MAX = 1e11;
const JWE_PARTS = 5;

export class AppJwtVerifier {
  readonly #settings: AppJwtSettings;
  readonly #audiences: string[];
  readonly #rules: readonly ClaimRule[];
  readonly #clock: Clock;
  readonly #keys: KeySource;

  constructor(settings: AppJwtSettings, clock: Clock) {
    this.#settings = settings;
    this.#audiences = listAudiences(settings);
    this.#rules = readClaimRules(settings.claims);
    this.#clock = clock;
    this.#keys = createKeySource(settings, clock);
  }

  /** Rejects with TOKEN_INVALID, TOKEN_EXPIRED, or BACKEND_UNAVAILABLE if the JWKS cannot be loaded. */
  async verify(token: string): Promise<AppClaims> {
    if (token.split('.').length === JWE_PARTS)
      throw invalid(
        'content is encrypted (JWE): send a signed JWT (with Auth0, request the token with an audience)',
      );
    const { payload } = await jwtVerify(token, this.#keys.getKey, {
      algorithms: [...this.#keys.algorithms],
      issuer: this.#settings.issuer,
      ...(this.#settings.audience !== '' && { audience: this.#audiences }),
      requiredClaims: ['sub', 'exp', 'iat'],
      maxTokenAge: JWT_AGE_MS_MAX / 1000,
      clockTolerance: CLOCK_SKEW_SECONDS,
      currentDate: new Date(this.#clock.nowMs()),
    }).catch((error: unknown) => {
      throw this.#convertError(error);
    });
    const unitError = findUnitError(payload);
    if (unitError !== undefined) throw unitError;
    this.#authorize(payload);
    const { sub, iat = 0 } = payload;
    return { externalId: parseSubject(sub), issueTimeMs: iat * 1000, ...readProfile(payload) };
  }

  #authorize(payload: JWTPayload): void {
    const { audience, allowAnonymous, names } = this.#settings;
    if (audience === '' && payload.aud !== undefined)
      throw invalid(
        `audience (aud) names another service: add it to ${names.audience} to accept it`,
      );
    if (!allowAnonymous && isAnonymous(payload))
      throw invalid(
        `subject is an anonymous visitor or a machine: sign in as a user (${names.refuseAnonymous})`,
      );
    const broken = findBrokenRule(this.#rules, payload);
    if (broken !== undefined) throw invalid(`${broken} (${names.claims})`);
  }

  #convertError(error: unknown): ParleyError {
    if (error instanceof ParleyError) return error;
    if (error instanceof errors.JWTExpired) {
      const cause =
        error.claim === 'iat' ? `is more than ${AGE_DAYS_MAX} days old (iat)` : 'has expired (exp)';
      return new ParleyError('TOKEN_EXPIRED', `the JWT ${cause}: sign a new one`);
    }
    if (error instanceof errors.JWTClaimValidationFailed)
      return findUnitError(error.payload) ?? invalid(this.#describeClaim(error));
    if (error instanceof errors.JOSEAlgNotAllowed)
      return invalid(`algorithm (alg) is not allowed: use ${this.#keys.algorithms.join(', ')}`);
    if (error instanceof errors.JWSSignatureVerificationFailed)
      return invalid(
        'signature is invalid: sign with the key or secret that the server is configured with',
      );
    // jose throws a TypeError for a key that it cannot use, such as a short RSA key in the JWKS.
    if (error instanceof TypeError) return invalid(`key cannot be used: ${error.message}`);
    return invalid('format is invalid: send a signed JWT (header.payload.signature)');
  }

  /** The signature is valid at this point, so the expected values are revealed only to the holder of a signed token. */
  #describeClaim({ claim, reason, payload }: errors.JWTClaimValidationFailed): string {
    const { issuer, names } = this.#settings;
    const audience = this.#audiences.join('" or "');
    if (claim === 'iss') return `issuer (iss) must be "${issuer}" (${names.issuer})`;
    if (claim === 'aud' && reason === 'missing' && 'azp' in payload)
      return `audience (aud) is missing: with Clerk, remove ${names.audience} and require azp in ${names.claims}`;
    if (claim === 'aud' && reason === 'missing')
      return `audience (aud) is missing: set it to "${audience}" (with Amazon Cognito, send the ID token instead of the access token)`;
    if (claim === 'aud') return `audience (aud) must be "${audience}" (${names.audience})`;
    if (reason === 'missing') return `${claim} claim is missing: include sub, iat and exp`;
    if (reason === 'invalid') return `${claim} claim must be a number of seconds since 1970`;
    return `${claim} claim is in the future: check the clocks of both servers`;
  }
}

function createKeySource(
  { jwksUrl, key, secret, names, fetcher }: AppJwtSettings,
  clock: Clock,
): KeySource {
  if (secret !== '') {
    const secretKey = createSecretKey(secret, 'utf8');
    return { algorithms: ['HS256'], getKey: () => secretKey };
  }
  if (key !== '') {
    const parsed = parseJwtKey(key);
    invariant('key' in parsed, 'app-jwt.key-validated');
    return { algorithms: parsed.algorithms, getKey: () => parsed.key };
  }
  const jwks = new JwksCache(jwksUrl, clock, fetcher);
  return {
    algorithms: PUBLIC_KEY_ALGORITHMS,
    getKey: (header) =>
      jwks.getKey(header).catch((error: unknown) => {
        throw convertJwksError(error, names);
      }),
  };
}

function convertJwksError(cause: unknown, names: JwtSettingNames): ParleyError {
  if (cause instanceof errors.JWKSNoMatchingKey)
    return invalid('key ID (kid) and algorithm match no key in the JWKS: publish the key first');
  if (cause instanceof errors.JWKSMultipleMatchingKeys)
    return invalid('header matches several keys in the JWKS: set a unique key ID (kid)');
  const networkCode = cause instanceof TypeError ? getErrorCode(cause.cause) : undefined;
  const message =
    cause instanceof errors.JWKSInvalid
      ? `${names.jwksUrl} does not return a JWKS of public keys: use the jwks_uri of your provider (with Firebase, the /service_accounts/v1/jwk/ URL instead of the X.509 URL)`
      : `cannot load the application's JWKS (${networkCode ?? toErrorMessage(cause)}): check ${names.jwksUrl}`;
  return new ParleyError('BACKEND_UNAVAILABLE', message, {}, { cause, retryAfterMs: 1000 });
}

/** Supabase puts the profile in `user_metadata` instead of the standard claims. */
function readProfile({
  name,
  picture,
  user_metadata: metadata,
}: JWTPayload): Pick<AppClaims, 'name' | 'picture'> {
  const read = (key: string): unknown =>
    typeof metadata === 'object' && metadata !== null ? Reflect.get(metadata, key) : undefined;
  return {
    name: [name, read('full_name'), read('name')].find(Boolean),
    picture: [picture, read('avatar_url'), read('picture')].find(Boolean),
  };
}

function findUnitError(payload: JWTPayload): ParleyError | undefined {
  const claim = ['iat', 'nbf', 'exp'].find((name) => {
    const time = payload[name];
    return typeof time === 'number' && time > SECONDS_MAX;
  });
  if (claim === undefined) return undefined;
  return invalid(`${claim} claim appears to be in milliseconds: use seconds since 1970`);
}

/** A number is not converted, because JSON parsing rounds large IDs, which could select another user. */
function parseSubject(sub: unknown): string {
  if (typeof sub !== 'string') throw invalid('sub claim must be a string: put the ID in quotes');
  try {
    return checkExternalId(sub, 'sub claim');
  } catch (error) {
    throw invalid(toErrorMessage(error));
  }
}

function invalid(problem: string): ParleyError {
  return new ParleyError('TOKEN_INVALID', `the JWT's ${problem}`);
}
