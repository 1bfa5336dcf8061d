/** A file that has no name and is encrypted with a key that exists only in memory, so nothing readable outlives the process. */
import { createCipheriv, generateKeySync, randomUUID, type KeyObject } from 'node:crypto';
import { closeSync, openSync, readSync, unlinkSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freeBytes } from '../../../core/bytes.ts';

const AES_BLOCK_BYTES = 16;
const CLOSED = -1;

export class TemporaryFile {
  #descriptor: number;
  #key = createKey();

  constructor(directory: string = tmpdir()) {
    const path = join(directory, `parley-import-${randomUUID()}.tmp`);
    this.#descriptor = openSync(path, 'wx+', 0o600);
    unlinkSync(path);
  }

  /** Write each position once. A write at position 0 discards the content and changes the key, so that no keystream is reused. */
  write(bytes: Uint8Array, position: number): void {
    if (position === 0) this.#key = createKey();
    const encrypted = this.#crypt(bytes, position);
    for (let at = 0; at < encrypted.length;)
      at += writeSync(this.#descriptor, encrypted, at, encrypted.length - at, position + at);
    freeBytes(encrypted);
  }

  read(position: number, length: number): Buffer {
    const encrypted = Buffer.allocUnsafe(length);
    for (let at = 0; at < length;) {
      const read = readSync(this.#descriptor, encrypted, at, length - at, position + at);
      if (read === 0) throw new Error('the import’s temporary file was truncated');
      at += read;
    }
    const bytes = this.#crypt(encrypted, position);
    freeBytes(encrypted);
    return bytes;
  }

  /** Frees the disk space. Idempotent. */
  close(): void {
    if (this.#descriptor !== CLOSED) closeSync(this.#descriptor);
    this.#descriptor = CLOSED;
  }

  /** Encrypts or decrypts the bytes at this position in the file. */
  #crypt(bytes: Uint8Array, position: number): Buffer {
    const counter = Buffer.alloc(AES_BLOCK_BYTES);
    counter.writeUIntBE(Math.floor(position / AES_BLOCK_BYTES), AES_BLOCK_BYTES - 6, 6);
    const cipher = createCipheriv('aes-256-ctr', this.#key, counter);
    cipher.update(counter.subarray(0, position % AES_BLOCK_BYTES));
    return cipher.update(bytes);
  }
}

function createKey(): KeyObject {
  return generateKeySync('aes', { length: 256 });
}
