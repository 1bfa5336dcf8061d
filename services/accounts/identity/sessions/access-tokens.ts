/**
 * Issues access tokens: EdDSA JWTs of type `at+jwt` (RFC 9068), valid for a few minutes. Signing is synchronous (50
 * µs), because the libuv pool is reserved for the state store.
 */
import { createPrivateKey, randomBytes, sign, type KeyObject } from 'node:crypto';
import { invariant } from '../../../../core/invariant.ts';
import type { Caller } from '../contract.ts';

export const ACCESS_TOKEN_TYPE = 'at+jwt';
export const ACCESS_TOKEN_AUDIENCE = 'parley';

/** The claims of a verified access token. */
export interface AccessClaims extends Caller {
  /** Scopes, separated by spaces. */
  readonly scope: string;
  /** An application user's role when the token was issued. */
  readonly appRole?: string;
  /** Set if the token was issued without the database. */
  readonly isOutageToken?: true;
  readonly tokenId: string;
  readonly issueTimeMs: number;
  readonly expireTimeMs: number;
  /** When a rotation replaced the key that signed the token, or Infinity. */
  readonly keyReplaceTimeMs: number;
}

export interface SigningKey {
  readonly keyId: string;
  /** PKCS#8. */
  readonly privateKey: Uint8Array;
}

interface AccessTokenRequest extends Caller {
  readonly scope: string;
  readonly appRole?: string | undefined;
  readonly isOutageToken?: true;
  readonly nowMs: number;
  readonly ttlMs: number;
}

interface Signer {
  readonly header: string;
  readonly key: KeyObject;
}

export class AccessTokenIssuer {
  readonly #issuer: string;
  #signer: Signer;

  constructor(issuer: string, key: SigningKey) {
    this.#issuer = issuer;
    this.#signer = createSigner(key);
  }

  setKey(key: SigningKey): void {
    this.#signer = createSigner(key);
  }

  /** Token times are whole seconds (RFC 7519 §2), so the lifetime is rounded down, to a minimum of one second. */
  issue(request: AccessTokenRequest): string {
    const issued = Math.floor(request.nowMs / 1000);
    const claims = {
      iss: this.#issuer,
      aud: ACCESS_TOKEN_AUDIENCE,
      sub: request.userId,
      did: request.deviceId,
      sid: request.sessionId,
      scope: request.scope,
      ...(request.appRole !== undefined && { rol: request.appRole }),
      ...(request.isOutageToken && { otg: true }),
      iat: issued,
      exp: issued + Math.max(1, Math.floor(request.ttlMs / 1000)),
      jti: randomBytes(12).toString('base64url'),
    };
    const { header, key } = this.#signer;
    const signed = `${header}.${encode(claims)}`;
    return `${signed}.${sign(null, Buffer.from(signed), key).toString('base64url')}`;
  }
}

function createSigner({ keyId, privateKey }: SigningKey): Signer {
  const key = createPrivateKey({ key: Buffer.from(privateKey), format: 'der', type: 'pkcs8' });
  invariant(key.asymmetricKeyType === 'ed25519', 'access-tokens.key-type');
  return { header: encode({ alg: 'EdDSA', typ: ACCESS_TOKEN_TYPE, kid: keyId }), key };
}

function encode(part: Readonly<Record<string, string | number | boolean>>): string {
  return Buffer.from(JSON.stringify(part)).toString('base64url');
}
