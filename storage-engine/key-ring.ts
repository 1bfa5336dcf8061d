/**
 * Data keys. Every process start creates one key for the WAL and one for the state store. Older keys are kept as long
 * as any data is encrypted with them. Each key is wrapped by the key-encryption key and stored in its own file in
 * `keys/`. The file is written atomically (temporary name, sync, rename, directory sync) before the key is used.
 *
 * All values in the file are little-endian. Bytes 0–27 are authenticated as additional data.
 *
 *   Offset  Type      Field
 *   0       4 bytes   'PKY1'
 *   4       u8        version
 *   5       u8        purpose
 *   6       u16       zero
 *   8       u32       key number
 *   12      u64       creation time in ms
 *   20      8 bytes   fingerprint of the key-encryption key
 *   28      12 bytes  nonce
 *   40      32 bytes  wrapped key
 *   72      16 bytes  authentication tag
 *   88      u32       CRC-32 of all preceding bytes
 */
import { createCipheriv, createDecipheriv } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { readU53, sameBytes, toDataView, writeU53 } from '../core/bytes.ts';
import type { Random } from '../core/clock.ts';
import { invariant } from '../core/invariant.ts';
import type { Disk } from './contract.ts';
import {
  FINGERPRINT_BYTES,
  KEY_BYTES,
  computeFingerprint,
  type KeyEncryptionKey,
} from './key-file.ts';
import { storageError } from './storage-error.ts';

export type KeyPurpose = 'wal' | 'state';

/**
 * An unwrapped data key, which exists only in this process's memory. It is a plain object so that it can be posted to
 * another thread.
 */
export interface DataKey {
  readonly purpose: KeyPurpose;
  readonly number: number;
  readonly secret: Uint8Array;
}

/** Looks up data keys. This is the part of a key ring needed for decryption. */
export interface DataKeys {
  find(purpose: KeyPurpose, number: number): DataKey | undefined;
}

export const KEY_DIRECTORY = 'keys';
export const WRAPPED_KEY_BYTES = 92;

const MAGIC = 0x31594b50;
const VERSION = 1;
const BOUND_BYTES = 28;
const NONCE_BYTES = 12;
const CIPHER = 'aes-256-gcm';
const PURPOSE_CODE: Readonly<Record<KeyPurpose, number>> = { wal: 1, state: 2 };
const NAME = /^([0-9a-f]{8})\.(wal|state)\.key$/;

export class KeyRing implements DataKeys {
  readonly #disk: Disk;
  readonly #kek: KeyEncryptionKey;
  readonly #random: Random;
  readonly #keys = new Map<string, DataKey>();

  constructor(disk: Disk, kek: KeyEncryptionKey, random: Random) {
    this.#disk = disk;
    this.#kek = kek;
    this.#random = random;
  }

  /**
   * Reads and unwraps all keys. If the key-encryption key is wrong or a file is corrupt, throws an error that
   * identifies the key or file.
   */
  open(): void {
    for (const name of this.#disk.list(KEY_DIRECTORY)) {
      const match = NAME.exec(name);
      if (match === null) continue;
      const key = unwrapKey(readKeyFile(this.#disk, `${KEY_DIRECTORY}/${name}`), this.#kek, name);
      const named = getKeyFileName(key) === name;
      if (!named) throw damagedKeyError(name);
      this.#keys.set(name, key);
    }
  }

  /** Creates a new data key for this run of the process. The key is durable by the time this returns. */
  create(purpose: KeyPurpose, nowMs: number): DataKey {
    let number = 1;
    for (const key of this.#keys.values())
      if (key.purpose === purpose) number = Math.max(number, key.number + 1);
    const key: DataKey = { purpose, number, secret: this.#random.bytes(KEY_BYTES) };
    const name = getKeyFileName(key);
    invariant(!this.#keys.has(name), 'key-ring.number-new', { number });
    const wrapped = wrapKey(key, this.#kek, nowMs, this.#random.bytes(NONCE_BYTES));
    writeAtomically(this.#disk, KEY_DIRECTORY, name, wrapped);
    this.#keys.set(name, key);
    return key;
  }

  find(purpose: KeyPurpose, number: number): DataKey | undefined {
    return this.#keys.get(getKeyFileName({ purpose, number }));
  }

  /** Removes the keys for `purpose` that are no longer in use, which makes any data encrypted with them unrecoverable. */
  retain(purpose: KeyPurpose, numbers: ReadonlySet<number>): void {
    let removed = 0;
    for (const [name, key] of this.#keys) {
      if (key.purpose !== purpose || numbers.has(key.number)) continue;
      this.#disk.remove(`${KEY_DIRECTORY}/${name}`);
      this.#keys.delete(name);
      removed++;
    }
    if (removed > 0) this.#disk.syncDirectory(KEY_DIRECTORY);
  }
}

export function wrapKey(
  key: DataKey,
  kek: KeyEncryptionKey,
  nowMs: number,
  nonce: Uint8Array,
): Uint8Array {
  invariant(key.secret.length === KEY_BYTES, 'key-ring.secret-length');
  invariant(nonce.length === NONCE_BYTES, 'key-ring.nonce-length');
  const file = new Uint8Array(WRAPPED_KEY_BYTES);
  const view = toDataView(file);
  view.setUint32(0, MAGIC, true);
  file[4] = VERSION;
  file[5] = PURPOSE_CODE[key.purpose];
  view.setUint32(8, key.number, true);
  writeU53(view, 12, nowMs);
  file.set(computeFingerprint(kek.secret), 20);
  file.set(nonce, BOUND_BYTES);
  const cipher = createCipheriv(CIPHER, kek.secret, nonce);
  cipher.setAAD(file.subarray(0, BOUND_BYTES));
  file.set(cipher.update(key.secret), 40);
  cipher.final();
  file.set(cipher.getAuthTag(), 72);
  view.setUint32(88, crc32(file.subarray(0, 88)), true);
  return file;
}

export function unwrapKey(file: Uint8Array, kek: KeyEncryptionKey, name: string): DataKey {
  if (file.length !== WRAPPED_KEY_BYTES) throw damagedKeyError(name);
  const view = toDataView(file);
  const isWhole = view.getUint32(88, true) === crc32(file.subarray(0, 88));
  if (!isWhole || view.getUint32(0, true) !== MAGIC || file[4] !== VERSION)
    throw damagedKeyError(name);
  invariant(readU53(view, 12) >= 0, 'key-ring.created-known');
  const fingerprint = file.subarray(20, 20 + FINGERPRINT_BYTES);
  if (!sameBytes(fingerprint, computeFingerprint(kek.secret)))
    throw storageError(
      'key_wrong',
      `the key in ${kek.path} is not the one this data directory was encrypted with (${KEY_DIRECTORY}/${name} was wrapped by a different key); restore the correct key file`,
      { file: kek.path },
    );
  const decipher = createDecipheriv(CIPHER, kek.secret, file.subarray(BOUND_BYTES, 40));
  decipher.setAAD(file.subarray(0, BOUND_BYTES));
  decipher.setAuthTag(file.subarray(72, 88));
  const secret = decipher.update(file.subarray(40, 72));
  try {
    decipher.final();
  } catch (thrown) {
    throw damagedKeyError(name, thrown);
  }
  const purpose: KeyPurpose = file[5] === PURPOSE_CODE.wal ? 'wal' : 'state';
  return { purpose, number: view.getUint32(8, true), secret: Uint8Array.from(secret) };
}

/** Returns the name of this data key's file in `keys/`. */
export function getKeyFileName(key: {
  readonly purpose: KeyPurpose;
  readonly number: number;
}): string {
  return `${key.number.toString(16).padStart(8, '0')}.${key.purpose}.key`;
}

function damagedKeyError(name: string, cause?: unknown): Error {
  return storageError(
    'key_damaged',
    `the wrapped key ${KEY_DIRECTORY}/${name} is damaged; restore it from a backup of the data directory`,
    { file: `${KEY_DIRECTORY}/${name}` },
    cause,
  );
}

function readKeyFile(disk: Disk, path: string): Uint8Array {
  const file = disk.open(path);
  try {
    // Read one extra byte so that an oversized file is detected as corrupt.
    const bytes = new Uint8Array(WRAPPED_KEY_BYTES + 1);
    return bytes.subarray(0, file.read(0, bytes));
  } finally {
    file.close();
  }
}

function writeAtomically(disk: Disk, directory: string, name: string, bytes: Uint8Array): void {
  disk.makeDirectory(directory);
  const temporary = `${directory}/${name}.tmp`;
  disk.remove(temporary);
  const file = disk.open(temporary, { create: true });
  file.write(0, [bytes]);
  file.sync();
  file.close();
  disk.rename(temporary, `${directory}/${name}`);
  disk.syncDirectory(directory);
}
