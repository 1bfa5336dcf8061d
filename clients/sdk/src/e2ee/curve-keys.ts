/**
 * Generates and imports Ed25519 and X25519 keys through WebCrypto. On Linux, WebKit drops a leading zero byte when it
 * generates a key or parses PKCS #8, and then rejects the key as too short. One key in 256 starts with such a byte.
 * Safari does not use the faulty libgcrypt code: https://bugs.webkit.org/show_bug.cgi?id=307095
 */
import { sha256 } from '@noble/hashes/sha2.js';
import { toBase64 } from '../media/bytes.ts';

type Curve = 'Ed25519' | 'X25519';
type Bytes = Uint8Array<ArrayBuffer>;

/** The length of the PKCS #8 header that precedes a private key on either curve (RFC 8410, section 7). */
const HEADER_BYTES = 16;
/** An Ed25519 pair fails if either key starts with zero, so all attempts fail with a probability of 2^-56. */
const ATTEMPTS_MAX = 8;

/** The public keys of the affected Ed25519 keys, by the hash of the private key. An account has at most one. */
const publicKeys = new Map<string, Uint8Array>();

export async function generateCurveKeys(
  curve: Curve,
  isExtractable: boolean,
  usages: KeyUsage[],
): Promise<CryptoKeyPair> {
  for (let attempt = 1; ; attempt++) {
    try {
      return (await crypto.subtle.generateKey(curve, isExtractable, usages)) as CryptoKeyPair;
    } catch (error) {
      if ((error as Error).name !== 'OperationError' || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

/** Call this for a stored Ed25519 pair before it signs, because `importPrivateKey` may need the public key. */
export function registerSigningKeys(pkcs8: Uint8Array, publicKey: Uint8Array): void {
  if (pkcs8[HEADER_BYTES] === 0) publicKeys.set(toBase64(sha256(pkcs8)), publicKey);
}

/** If the platform rejects a key that starts with zero, imports the same key in another encoding. */
export async function importPrivateKey(
  pkcs8: Bytes,
  name: Curve,
  isExtractable: boolean,
  usages: KeyUsage[],
): Promise<CryptoKey> {
  try {
    return await crypto.subtle.importKey('pkcs8', pkcs8, { name }, isExtractable, usages);
  } catch (error) {
    if (pkcs8[HEADER_BYTES] !== 0) throw error;
    if (name === 'X25519') {
      const equivalent = pkcs8.slice();
      // X25519 ignores the three lowest bits of the first byte (RFC 7748, section 5).
      equivalent[HEADER_BYTES] = 1;
      return crypto.subtle.importKey('pkcs8', equivalent, { name }, isExtractable, usages);
    }
    const publicKey = publicKeys.get(toBase64(sha256(pkcs8)));
    if (publicKey === undefined) throw error;
    const [d, x] = [toBase64Url(pkcs8.subarray(HEADER_BYTES)), toBase64Url(publicKey)];
    const jwk = { kty: 'OKP', crv: name, d, x };
    return crypto.subtle.importKey('jwk', jwk, { name }, isExtractable, usages);
  }
}

/** The part of WebCrypto that the HPKE library calls for X25519. */
export const X25519_API: object = {
  generateKey: generateCurveKeys,
  importKey: (...[format, key, algorithm, isExtractable, usages]: ImportArguments) =>
    format === 'pkcs8'
      ? importPrivateKey(key, 'X25519', isExtractable, usages)
      : crypto.subtle.importKey(format, key, algorithm, isExtractable, usages),
  exportKey: (...args: Parameters<SubtleCrypto['exportKey']>) => crypto.subtle.exportKey(...args),
  deriveBits: (...args: Parameters<SubtleCrypto['deriveBits']>) =>
    crypto.subtle.deriveBits(...args),
};

type ImportArguments = [Exclude<KeyFormat, 'jwk'>, Bytes, Algorithm, boolean, KeyUsage[]];

function toBase64Url(bytes: Uint8Array): string {
  return toBase64(bytes).replaceAll('+', '-').replaceAll('/', '_').replaceAll('=', '');
}
