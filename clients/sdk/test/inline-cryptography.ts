/**
 * Runs the platform's crypto operations inline instead of on the thread pool, with the same keys and results. With the
 * thread pool, a one-second simulation run spent half a minute waiting on those threads.
 */
import {
  createCipheriv,
  createDecipheriv,
  diffieHellman,
  generateKeyPairSync,
  KeyObject,
  sign,
  verify,
} from 'node:crypto';

type Bytes = Uint8Array<ArrayBuffer>;
type ImportedKey = [
  format: 'raw',
  key: Bytes,
  algorithm: string,
  isExtractable: boolean,
  usages: KeyUsage[],
];

const TAG_BYTES = 16;
const CIPHER = { 16: 'aes-128-gcm', 32: 'aes-256-gcm' } as const;

const PLATFORM = crypto.subtle;

/** The methods that override the platform's implementation. */
export const INLINE: Readonly<Record<string, (...given: never[]) => unknown>> = {
  /** The functions below accept only extractable keys. */
  importKey: (...[format, key, algorithm, , usages]: ImportedKey) =>
    PLATFORM.importKey(format, key, algorithm, true, usages),
  generateKey(algorithm: string | Algorithm, _isExtractable: boolean, usages: KeyUsage[]) {
    const name = typeof algorithm === 'string' ? algorithm : algorithm.name;
    const pair =
      name === 'Ed25519' ? generateKeyPairSync('ed25519') : generateKeyPairSync('x25519');
    const isPublic = (usage: KeyUsage): boolean => usage === 'verify';
    return {
      publicKey: pair.publicKey.toCryptoKey(name, true, usages.filter(isPublic)),
      privateKey: pair.privateKey.toCryptoKey(
        name,
        true,
        usages.filter((usage) => !isPublic(usage)),
      ),
    };
  },
  sign: (_: string, key: CryptoKey, message: Bytes) =>
    toArrayBuffer(sign(null, new Uint8Array(message), KeyObject.from(key))),
  verify: (_: string, key: CryptoKey, signature: Bytes, message: Bytes) =>
    verify(null, new Uint8Array(message), KeyObject.from(key), new Uint8Array(signature)),
  deriveBits({ public: publicKey }: { readonly public: CryptoKey }, privateKey: CryptoKey) {
    const [theirs, own] = [KeyObject.from(publicKey), KeyObject.from(privateKey)];
    return toArrayBuffer(diffieHellman({ publicKey: theirs, privateKey: own }));
  },
  encrypt({ iv, additionalData }: AesGcmParams, key: CryptoKey, open: Bytes) {
    const cipher = createCipheriv(getCipher(key), KeyObject.from(key), new Uint8Array(iv as Bytes));
    cipher.setAAD(new Uint8Array((additionalData ?? []) as Bytes));
    return toArrayBuffer(
      Buffer.concat([cipher.update(new Uint8Array(open)), cipher.final(), cipher.getAuthTag()]),
    );
  },
  decrypt({ iv, additionalData }: AesGcmParams, key: CryptoKey, sealed: Bytes) {
    const bytes = new Uint8Array(sealed);
    const cipher = createDecipheriv(
      getCipher(key),
      KeyObject.from(key),
      new Uint8Array(iv as Bytes),
    );
    cipher.setAAD(new Uint8Array((additionalData ?? []) as Bytes));
    cipher.setAuthTag(bytes.subarray(-TAG_BYTES));
    return toArrayBuffer(
      Buffer.concat([cipher.update(bytes.subarray(0, -TAG_BYTES)), cipher.final()]),
    );
  },
};

function getCipher(key: CryptoKey): (typeof CIPHER)[16 | 32] {
  return CIPHER[KeyObject.from(key).symmetricKeySize as 16 | 32];
}

function toArrayBuffer(bytes: Uint8Array): ArrayBuffer {
  return Uint8Array.from(bytes).buffer;
}
