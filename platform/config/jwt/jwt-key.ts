/** Parses the public key that verifies application JWTs. */
import { createPublicKey, type KeyObject, type webcrypto } from 'node:crypto';
import { FIELD_NAMES, type JwtSettingNames } from './jwt-setting-names.ts';

export interface JwtKey {
  readonly key: KeyObject;
  readonly algorithms: readonly string[];
}

const RSA_BITS_MIN = 2048;
/** By curve or key type. The key determines the algorithm, so a token cannot choose one (RFC 8725 §3.1). */
const ALGORITHMS: Readonly<Record<string, readonly string[]>> = {
  rsa: ['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512'],
  prime256v1: ['ES256'],
  secp384r1: ['ES384'],
  secp521r1: ['ES512'],
  ed25519: ['EdDSA', 'Ed25519'],
};
export const PUBLIC_KEY_ALGORITHMS: readonly string[] = Object.values(ALGORITHMS).flat();

/** Accepts a JWK, or a PEM key or certificate. A returned problem completes a sentence that starts with the setting. */
export function parseJwtKey(
  text: string,
  names: JwtSettingNames = FIELD_NAMES,
): JwtKey | { readonly problem: string } {
  if (/PRIVATE KEY|"d"\s*:/.test(text))
    return { problem: 'is a private key: use its public key (openssl pkey -in KEY -pubout)' };
  let key: KeyObject;
  try {
    key = importKey(text.trim().replace(/^(['"])(.*)\1$/s, '$2'));
  } catch {
    return {
      problem: `is not a PEM or JWK public key: for a path, ${names.keyFileAdvice}, and for HS256, set ${names.secret}`,
    };
  }
  const { namedCurve, modulusLength = RSA_BITS_MIN } = key.asymmetricKeyDetails ?? {};
  const algorithms = ALGORITHMS[namedCurve ?? key.asymmetricKeyType ?? ''];
  if (algorithms !== undefined && modulusLength >= RSA_BITS_MIN) return { key, algorithms };
  return {
    problem: `is not supported: use Ed25519, P-256, P-384, P-521, or RSA with at least ${RSA_BITS_MIN} bits`,
  };
}

/** Environment files turn a PEM's line breaks into spaces or `\n`, and Keycloak shows only the base64 body. */
function importKey(text: string): KeyObject {
  if (text.startsWith('{'))
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- createPublicKey validates the value
    return createPublicKey({ key: JSON.parse(text) as webcrypto.JsonWebKey, format: 'jwk' });
  const [, label = 'PUBLIC KEY', body = text] = /-----BEGIN ([A-Z ]+)-----([^-]*)/.exec(text) ?? [];
  const base64 = body.replaceAll(/\\[nr]|\s/g, '');
  return createPublicKey(`-----BEGIN ${label}-----\n${base64}\n-----END ${label}-----\n`);
}
