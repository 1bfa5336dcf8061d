/**
 * Verifies access tokens in the process that handles the connection, without calling a service. Public keys and the
 * list of revoked sessions are pushed to the verifier. Verified tokens are cached, so a request costs one map lookup.
 * Revocation and expiry are still checked on every request.
 */
import { createPublicKey, verify, type KeyObject } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { decodeJwt, decodeProtectedHeader } from 'jose';
import { BoundedMap } from '../../../../core/collections/bounded-map.ts';
import { ParleyError } from '../../../../core/errors.ts';
import { decodeId, type DeviceId, type SessionId, type UserId } from '../../../../core/ids.ts';
import { ACCESS_TOKEN_TYPE, type AccessClaims } from './access-tokens.ts';
import type { VerificationKeys } from '../contract.ts';

interface VerifierOptions {
  readonly keys: VerificationKeys;
}

const REMEMBERED_MAX = 20_000;
const TOKEN_CHARACTERS_MAX = 2_000;
/** If there are more revoked sessions than this, the oldest are evicted before their tokens expire. */
const REVOKED_MAX = 1_000_000;

interface CachedToken {
  readonly claims: AccessClaims;
  /** True if the cache has returned the token since the last prune. */
  isReused: boolean;
}

interface PublicKey {
  readonly key: KeyObject;
  readonly replaceTimeMs: number;
}

/** The token may have been signed after a rotation, so load the keys again before you reject it. */
export class UnknownKeyError extends ParleyError {
  constructor() {
    super('TOKEN_INVALID', invalidTokenError().message);
  }
}

export class AccessTokenVerifier {
  #keys: VerificationKeys;
  #publicKeys: ReadonlyMap<string, PublicKey>;
  readonly #cache = new BoundedMap<string, CachedToken>(REMEMBERED_MAX);
  /** Maps each revoked session to the time by which all of its tokens will have expired. */
  readonly #revoked = new BoundedMap<string, number>(REVOKED_MAX);

  constructor(options: VerifierOptions) {
    this.#keys = options.keys;
    this.#publicKeys = importKeys(options.keys);
  }

  /** Replaces the set of keys after a rotation. */
  setKeys(keys: VerificationKeys): void {
    // Anyone can cause a reload with an unknown key ID, which must not empty the cache.
    if (isDeepStrictEqual(keys, this.#keys)) return;
    this.#keys = keys;
    this.#publicKeys = importKeys(keys);
    this.#cache.clear();
  }

  /** Rejects the session's tokens from now on. The entry is removed at `untilMs`, when all of them have expired. */
  revoke(sessionId: SessionId, untilMs: number): void {
    this.#revoked.set(sessionId, untilMs);
  }

  isRevoked(sessionId: SessionId): boolean {
    return this.#revoked.has(sessionId);
  }

  /** Removes revocations whose tokens have all expired, and cached tokens that are not in use. Call this periodically. */
  prune(nowMs: number): void {
    // A live connection presents each token only once.
    for (const [token, cached] of this.#cache)
      if (cached.isReused) cached.isReused = false;
      else this.#cache.delete(token);
    for (const [sessionId, untilMs] of this.#revoked)
      if (untilMs <= nowMs) this.#revoked.delete(sessionId);
  }

  /**
   * Returns the claims. Throws TOKEN_INVALID, TOKEN_EXPIRED or SESSION_REVOKED. A token that expired less than
   * `leewayMs` ago is accepted.
   */
  verify(token: string, nowMs: number, leewayMs: number = 0): AccessClaims {
    const cached = this.#cache.get(token);
    if (cached !== undefined) cached.isReused = true;
    const claims = cached?.claims ?? this.#verifyAndCache(token);
    if (claims.expireTimeMs + leewayMs <= nowMs) {
      this.#cache.delete(token);
      throw new ParleyError('TOKEN_EXPIRED', 'the access token has expired: refresh it');
    }
    if (this.#revoked.has(claims.sessionId))
      throw new ParleyError('SESSION_REVOKED', 'this session was signed out: sign in again');
    return claims;
  }

  /** Caches a token that this node has just signed, without checking its signature. Never pass a token that a client sent. */
  rememberIssued(token: string): void {
    const { keyId, claims } = parse(token);
    const found = this.#publicKeys.get(keyId);
    // During a rotation, the issuer can have a different key. The token then gets the full check.
    if (found !== undefined && this.#isAddressedHere(claims))
      this.#cache.set(token, { claims: parseClaims(claims, found.replaceTimeMs), isReused: false });
  }

  #isAddressedHere(claims: Readonly<Record<string, unknown>>): boolean {
    return claims['iss'] === this.#keys.issuer && claims['aud'] === this.#keys.audience;
  }

  #verifyAndCache(token: string): AccessClaims {
    const claims = this.#verifyUncached(token);
    this.#cache.set(token, { claims, isReused: false });
    return claims;
  }

  #verifyUncached(token: string): AccessClaims {
    if (token.length === 0 || token.length > TOKEN_CHARACTERS_MAX) throw invalidTokenError(token);
    const end = token.lastIndexOf('.');
    const { keyId, claims } = parse(token);
    const found = this.#publicKeys.get(keyId);
    if (found === undefined) throw new UnknownKeyError();
    const { key, replaceTimeMs } = found;
    const signature = Buffer.from(token.slice(end + 1), 'base64url');
    if (!verify(null, Buffer.from(token.slice(0, end)), key, signature)) throw invalidTokenError();
    if (!this.#isAddressedHere(claims)) throw invalidTokenError();
    return parseClaims(claims, replaceTimeMs);
  }
}

function parse(token: string): { keyId: string; claims: Readonly<Record<string, unknown>> } {
  try {
    const header = decodeProtectedHeader(token);
    const isOurs = header.alg === 'EdDSA' && header.typ === ACCESS_TOKEN_TYPE;
    if (isOurs && header.crit === undefined && typeof header.kid === 'string')
      return { keyId: header.kid, claims: decodeJwt(token) };
  } catch {
    // A token that is not a JWT at all falls through to the same error.
  }
  throw invalidTokenError(token);
}

/** This is a decode boundary, so IDs are validated and cast to their branded types here. */
function parseClaims(
  claims: Readonly<Record<string, unknown>>,
  keyReplaceTimeMs: number,
): AccessClaims {
  const text = (name: string): string => {
    const value = claims[name];
    return typeof value === 'string' ? value : '';
  };
  const { iat, exp } = claims;
  const areIds =
    decodeId('usr', text('sub')) !== undefined &&
    decodeId('dev', text('did')) !== undefined &&
    decodeId('ses', text('sid')) !== undefined;
  if (!areIds || typeof iat !== 'number' || typeof exp !== 'number') throw invalidTokenError();
  return {
    // oxlint-disable typescript/no-unsafe-type-assertion
    userId: text('sub') as UserId,
    deviceId: text('did') as DeviceId,
    sessionId: text('sid') as SessionId,
    // oxlint-enable typescript/no-unsafe-type-assertion
    scope: text('scope'),
    ...(text('rol') !== '' && { appRole: text('rol') }),
    ...(claims['otg'] === true && { isOutageToken: true }),
    tokenId: text('jti'),
    issueTimeMs: iat * 1000,
    expireTimeMs: exp * 1000,
    keyReplaceTimeMs,
  };
}

function importKeys(keys: VerificationKeys): ReadonlyMap<string, PublicKey> {
  return new Map(
    keys.keys.map(({ keyId, publicKey, replaceTimeMs = Infinity }) => [
      keyId,
      {
        key: createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x: publicKey }, format: 'jwk' }),
        replaceTimeMs,
      },
    ]),
  );
}

/** Returns a more specific error for other kinds of tokens, since they are easily mistaken for access tokens. */
function invalidTokenError(token = ''): ParleyError {
  const why = token.startsWith('prt_')
    ? 'this is a refresh token: exchange it for an access token'
    : token.startsWith('pst_')
      ? 'this is a service token: this call requires a user’s access token'
      : token.startsWith('eyJ')
        ? 'this JWT is not a Parley access token: if your application signed it, exchange it first (POST /v1/auth/exchange)'
        : 'this access token is not valid for this server';
  return new ParleyError('TOKEN_INVALID', why);
}
