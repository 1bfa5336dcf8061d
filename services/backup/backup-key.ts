/**
 * Uses the key file to protect backups. It encrypts the accounts, which the database stores in plaintext, and signs
 * each backup so that a tampered backup is not restored.
 *
 * An encrypted part: 32 signature of the plaintext · 16 tag · ciphertext, under a key derived from the signature. The
 * same plaintext produces the same part, which is therefore stored only once.
 */
import {
  createCipheriv,
  createDecipheriv,
  createHmac,
  hkdfSync,
  timingSafeEqual,
} from 'node:crypto';
import { ParleyError } from '../../core/errors.ts';

const CIPHER = 'aes-256-gcm';
const SIGNATURE_BYTES = 32;
const TAG_BYTES = 16;
/** Each key encrypts only one plaintext. */
const NONCE = Buffer.alloc(12);

export class BackupKey {
  /** Identifies the key file without revealing any of its contents. */
  readonly name: string;
  readonly #secret: Uint8Array;

  constructor(secret: Uint8Array, name: string) {
    this.#secret = new Uint8Array(hkdfSync('sha256', secret, '', 'parley.backup.v1', 32));
    this.name = name;
  }

  sign(bytes: Uint8Array | string): Buffer {
    return createHmac('sha256', this.#secret).update(bytes).digest();
  }

  verify(bytes: Uint8Array | string, signature: Uint8Array): boolean {
    const own = this.sign(bytes);
    return signature.length === own.length && timingSafeEqual(own, signature);
  }

  seal(text: Uint8Array): Uint8Array {
    const signature = this.sign(text);
    const cipher = createCipheriv(CIPHER, this.#deriveKey(signature), NONCE);
    const sealed = Buffer.concat([cipher.update(text), cipher.final()]);
    return Buffer.concat([signature, cipher.getAuthTag(), sealed]);
  }

  open(part: Uint8Array): Uint8Array {
    const signature = part.subarray(0, SIGNATURE_BYTES);
    const decipher = createDecipheriv(CIPHER, this.#deriveKey(signature), NONCE);
    decipher.setAuthTag(part.subarray(SIGNATURE_BYTES, SIGNATURE_BYTES + TAG_BYTES));
    try {
      const sealed = part.subarray(SIGNATURE_BYTES + TAG_BYTES);
      return Buffer.concat([decipher.update(sealed), decipher.final()]);
    } catch (cause) {
      throw new ParleyError(
        'CORRUPT_ENTRY',
        'the account data in the backup was not encrypted with this key file',
        {},
        { cause },
      );
    }
  }

  #deriveKey(signature: Uint8Array): Buffer {
    return createHmac('sha256', this.#secret).update('seal').update(signature).digest();
  }
}
