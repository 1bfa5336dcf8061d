/**
 * Encrypts the records sent to an engine with AES-256-GCM, bound to the cluster and shard. Each process generates a
 * random salt, derives a key from it, and uses counter nonces with that key. Random nonces under a single key would be
 * safe for only 2^32 records (NIST SP 800-38D, 8.3), which a busy cluster writes in weeks.
 *
 * An encrypted record consists of a u8 version, a 16-byte salt, a 12-byte nonce, the ciphertext (at offset 29) and a
 * 16-byte authentication tag.
 */
import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from 'node:crypto';
import { hex } from '../../core/bytes.ts';
import type { RecordCipher } from './contract.ts';

const VERSION = 1;
const SALT_BYTES = 16;
const NONCE_AT = 1 + SALT_BYTES;
const HEAD_BYTES = NONCE_AT + 12;
const TAG_BYTES = 16;
/** The maximum number of other processes' keys to cache. */
const KEYS_MAX = 256;

/** `secret` is 32 bytes from the key file. */
export function createRecordCipher(secret: Uint8Array, clusterId: Uint8Array): RecordCipher {
  const keys = new Map<string, Buffer>();
  const getKey = (salt: Uint8Array): Buffer => {
    const name = hex(salt);
    const known = keys.get(name);
    if (known !== undefined) return known;
    if (keys.size >= KEYS_MAX) keys.clear();
    const use = `parley.log-engine.v1 ${hex(clusterId)}`;
    const key = Buffer.from(hkdfSync('sha256', secret, salt, use, 32));
    keys.set(name, key);
    return key;
  };
  const head = Buffer.concat([Buffer.of(VERSION), randomBytes(SALT_BYTES)], HEAD_BYTES);
  const ownKey = getKey(head.subarray(1, NONCE_AT));
  let sealed = 0n;
  return {
    seal: (shard, bytes) => {
      head.writeBigUInt64LE(sealed++, NONCE_AT);
      const cipher = createCipheriv('aes-256-gcm', ownKey, head.subarray(NONCE_AT));
      cipher.setAAD(buildAad(shard));
      return Buffer.concat([head, cipher.update(bytes), cipher.final(), cipher.getAuthTag()]);
    },
    open: (shard, bytes) => {
      const end = bytes.length - TAG_BYTES;
      if (bytes[0] !== VERSION || end < HEAD_BYTES) return undefined;
      const key = getKey(bytes.subarray(1, NONCE_AT));
      const decipher = createDecipheriv('aes-256-gcm', key, bytes.subarray(NONCE_AT, HEAD_BYTES));
      decipher.setAAD(buildAad(shard)).setAuthTag(bytes.subarray(end));
      const plain = decipher.update(bytes.subarray(HEAD_BYTES, end));
      try {
        decipher.final();
      } catch {
        return undefined;
      }
      // Do not return a Buffer, because its `slice` does not copy.
      return new Uint8Array(plain.buffer, plain.byteOffset, plain.length);
    },
  };
}

function buildAad(shard: number): Uint8Array {
  return Uint8Array.of(VERSION, shard & 255, shard >>> 8);
}
