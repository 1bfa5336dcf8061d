/**
 * Uses the key file to protect backups. Encrypts the account data, which the database stores in plaintext, and signs
 * each backup so that it cannot be restored if it has been tampered with.
 *
 * An encrypted part consists of the signature of the plaintext (32 bytes), the tag (16 bytes) and the ciphertext. The
 * encryption key is derived from the signature, so the same plaintext always produces the same part and only has to be
 * stored once.
 */
import {
  createCipheriv,
  createDecipheriv,
  createHmac,
  hkdfSync,
  timingSafeEqual,
} from 'node:crypto';
import { wrapError } from '../../../../core/errors.ts';

const CIPHER = 'aes-256-gcm';
const SIGNATURE_BYTES = 32;
const TAG_BYTES = 16;
/** A fixed nonce is safe because each key only ever encrypts one plaintext. */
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
      throw wrapError(
        'CORRUPT_ENTRY',
        'the account data in the backup was not encrypted with this key file',
        cause,
      );
    }
  }

  #deriveKey(signature: Uint8Array): Buffer {
    return createHmac('sha256', this.#secret).update('seal').update(signature).digest();
  }
}
