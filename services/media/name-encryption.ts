/** Encrypts the original names of files in PostgreSQL. Versions up to 0.2.0 stored them as plaintext in `name`. */
import { hkdfSync } from 'node:crypto';
import type { Row } from '../../platform/database/database.ts';
import { readText } from '../../platform/database/rows.ts';
import { FieldCipher } from '../../platform/database/field-cipher.ts';

export function createFileNameCipher(secret: Uint8Array): FieldCipher {
  const cipher = new FieldCipher();
  cipher.setSecret(new Uint8Array(hkdfSync('sha256', secret, '', 'parley.media.names.v1', 32)));
  return cipher;
}

export function decodeFileName(cipher: FieldCipher, row: Row): string {
  const encrypted = row['encrypted_name'];
  if (!(encrypted instanceof Uint8Array)) return readText(row, 'name');
  return String(cipher.open(readText(row, 'media_id'), encrypted));
}

export class NameEncryption {
  readonly #sealer: FieldCipher;

  /** `secret` comes from the key file. */
  constructor(secret: Uint8Array) {
    this.#sealer = createFileNameCipher(secret);
  }

  /** Returns the values of the columns `name` and `encrypted_name` for the file with this UUID. */
  encode(uuid: string, name: string): readonly [string, Uint8Array | null] {
    return ['', name === '' ? null : this.#sealer.seal(uuid, name)];
  }

  decode(row: Row): string {
    return decodeFileName(this.#sealer, row);
  }
}
