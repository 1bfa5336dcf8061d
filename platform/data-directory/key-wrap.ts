/**
 * Encrypts small secrets (the identity service's keys) with the key-encryption key. Uses AES-256-GCM with a derived
 * key, so this module and the storage engine never share a key.
 *
 *   0 version (1) · 1 nonce (12) · 13 ciphertext · tag (16)
 */
import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from 'node:crypto';
import { wrapError, type ParleyError } from '../../core/errors.ts';

/** Structurally identical to KeyWrap in services/accounts/identity/ports.ts. */
export interface SecretWrap {
  readonly wrap: (bytes: Uint8Array) => Uint8Array;
  readonly unwrap: (bytes: Uint8Array) => Uint8Array;
}

const VERSION = 1;
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const HEAD_BYTES = 1 + NONCE_BYTES;

/**
 * `secret` is 32 bytes from the key file. Each `use` gets its own key. Random nonces are safe for up to 2^32 messages
 * per key (NIST SP 800-38D, 8.3), and a cluster only encrypts a handful of keys, plus snapshots in megabyte-sized
 * parts.
 */
export function createSecretWrap(
  secret: Uint8Array,
  use: 'identity' | 'snapshots' = 'identity',
): SecretWrap {
  const key = Buffer.from(hkdfSync('sha256', secret, '', `parley.${use}.wrap.v1`, 32));
  return {
    wrap: (bytes) => {
      const nonce = randomBytes(NONCE_BYTES);
      const cipher = createCipheriv('aes-256-gcm', key, nonce);
      const sealed = [cipher.update(bytes), cipher.final()];
      return Buffer.concat([Buffer.of(VERSION), nonce, ...sealed, cipher.getAuthTag()]);
    },
    unwrap: (bytes) => {
      const end = bytes.length - TAG_BYTES;
      if (bytes[0] !== VERSION || end < HEAD_BYTES) throw unwrapError();
      try {
        const decipher = createDecipheriv('aes-256-gcm', key, bytes.subarray(1, HEAD_BYTES));
        decipher.setAuthTag(bytes.subarray(end));
        return Buffer.concat([decipher.update(bytes.subarray(HEAD_BYTES, end)), decipher.final()]);
      } catch (cause) {
        throw unwrapError(cause);
      }
    },
  };
}

function unwrapError(cause?: unknown): ParleyError {
  return wrapError(
    'CORRUPT_ENTRY',
    'a wrapped key is damaged or belongs to a different key file',
    cause,
  );
}
