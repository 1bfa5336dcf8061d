/**
 * The group cipher suite, MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519. Key operations use the platform's crypto API,
 * but hashing does not, because for inputs this small the API call takes ten times as long as the hash itself.
 */
import { Aes128Gcm, CipherSuite, DhkemX25519HkdfSha256, HkdfSha256 } from '@hpke/core';
import { expand, extract, hkdf } from '@noble/hashes/hkdf.js';
import { hmac } from '@noble/hashes/hmac.js';
import { sha256 } from '@noble/hashes/sha2.js';
import type { CiphersuiteImpl, CiphersuiteName } from 'ts-mls/crypto/ciphersuite.js';
import { makeGenericHpke } from 'ts-mls/crypto/implementation/hpke.js';
import type { Signature } from 'ts-mls/crypto/signature.js';
import { constantTimeEqual } from 'ts-mls/util/constantTimeCompare.js';
import { createCipher } from '../media/aes-gcm.ts';
import { toBase64 } from '../media/bytes.ts';
import { generateCurveKeys, importPrivateKey, X25519_API } from './curve-keys.ts';
import { LruCache } from './lru-cache.ts';

export type Bytes = Uint8Array<ArrayBuffer>;
export type Suite = CiphersuiteImpl;
type BufferLike = ArrayBufferLike | ArrayBufferView;

export const SUITE_NAME: CiphersuiteName = 'MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519';
const ALGORITHMS = {
  kem: 'DHKEM-X25519-HKDF-SHA256',
  kdf: 'HKDF-SHA256',
  aead: 'AES128GCM',
} as const;
const HASH_BYTES = 32;
const ED25519 = 'Ed25519';
/** Sized to roughly the number of active senders across the groups that a user reads. */
const KEYS_MAX = 500;

/** The KDF for HPKE, which computes a dozen hashes for each secret that it encrypts. */
const HKDF = {
  extract: async (salt: BufferLike, secret: BufferLike): Promise<ArrayBuffer> =>
    toUnshared(extract(sha256, toBytes(secret), toBytes(salt))).buffer,
  expand: async (key: BufferLike, info: BufferLike, length: number): Promise<ArrayBuffer> =>
    toUnshared(expand(sha256, toBytes(key), toBytes(info), length)).buffer,
  extractAndExpand: async (
    salt: BufferLike,
    secret: BufferLike,
    info: BufferLike,
    length: number,
  ): Promise<ArrayBuffer> =>
    toUnshared(hkdf(sha256, toBytes(secret), toBytes(salt), toBytes(info), length)).buffer,
};

class Kem extends DhkemX25519HkdfSha256 {
  constructor() {
    super();
    Object.assign(this._kdf, HKDF);
    Object.assign(this._prim, { _api: X25519_API });
  }
}

export async function createSuite(): Promise<Suite> {
  const hpke = new CipherSuite({
    kem: new Kem(),
    kdf: Object.assign(new HkdfSha256(), HKDF),
    aead: new Aes128Gcm(),
  });
  const aead = {
    encrypt: async (key: Uint8Array, nonce: Uint8Array, bound: Uint8Array, open: Uint8Array) =>
      (await createCipher(toUnshared(key))).seal(
        toUnshared(open),
        toUnshared(nonce),
        toUnshared(bound),
      ),
    decrypt: async (key: Uint8Array, nonce: Uint8Array, bound: Uint8Array, sealed: Uint8Array) =>
      (await createCipher(toUnshared(key))).open(
        toUnshared(sealed),
        toUnshared(nonce),
        toUnshared(bound),
      ),
  };
  return {
    name: SUITE_NAME,
    hash: {
      digest: async (data) => sha256(data),
      mac: async (key, data) => hmac(sha256, key, data),
      verifyMac: async (key, mac, data) => constantTimeEqual(mac, hmac(sha256, key, data)),
    },
    kdf: {
      extract: async (salt, secret) => extract(sha256, secret, salt),
      expand: async (secret, info, length) => expand(sha256, secret, info, length),
      size: HASH_BYTES,
    },
    hpke: await makeGenericHpke(ALGORITHMS, aead, hpke),
    signature: createSignature(),
    rng: { randomBytes },
  };
}

/** Ed25519. Private keys are in PKCS #8 format, and public keys are 32 raw bytes. */
function createSignature(): Signature {
  const keys = new LruCache<Promise<CryptoKey>>(KEYS_MAX);
  return {
    async sign(privateKey, message) {
      const key = await keys.of(toBase64(privateKey), () =>
        importPrivateKey(toUnshared(privateKey), ED25519, false, ['sign']),
      );
      return new Uint8Array(await crypto.subtle.sign(ED25519, key, toUnshared(message)));
    },
    async verify(publicKey, message, signature) {
      const key = await keys.of(toBase64(publicKey), () =>
        crypto.subtle.importKey('raw', toUnshared(publicKey), ED25519, false, ['verify']),
      );
      return crypto.subtle.verify(ED25519, key, toUnshared(signature), toUnshared(message));
    },
    async keygen() {
      const { publicKey, privateKey } = await generateCurveKeys(ED25519, true, ['sign', 'verify']);
      return {
        publicKey: new Uint8Array(await crypto.subtle.exportKey('raw', publicKey)),
        signKey: new Uint8Array(await crypto.subtle.exportKey('pkcs8', privateKey)),
      };
    },
  };
}

/** Keys always come from the platform's random generator, never from the one that tests can replace. */
export function randomBytes(count: number): Bytes {
  return crypto.getRandomValues(new Uint8Array(count));
}

/** Returns the bytes in non-shared memory, which the platform's APIs require. */
export function toUnshared(bytes: Uint8Array): Bytes {
  return bytes.buffer instanceof ArrayBuffer ? (bytes as Bytes) : new Uint8Array(bytes);
}

function toBytes(given: BufferLike): Uint8Array {
  return ArrayBuffer.isView(given)
    ? new Uint8Array(given.buffer, given.byteOffset, given.byteLength)
    : new Uint8Array(given);
}
