/**
 * The key-encryption key: 32 random bytes in a one-line file outside the data directory. It is only used to wrap the
 * data keys. Without it, the data cannot be recovered. Anyone who has both the key and the data directory can read
 * everything.
 *
 *   parley-key-1:<32 bytes, base64url>:<crc32 of the preceding text, 8 hex digits>
 *
 * Copies saved by an editor or a Windows shell are also accepted: with a byte order mark, as UTF-16, or with
 * surrounding whitespace.
 */
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { crc32 } from 'node:zlib';
import type { Random } from '../core/clock.ts';
import { getErrorCode, type ParleyError } from '../core/errors.ts';
import { invariant } from '../core/invariant.ts';
import { createExclusive } from './exclusive-file.ts';
import { storageError } from './storage-error.ts';
import { decodeKeyFile } from '../core/decode-text.ts';

export const KEY_BYTES = 32;
export const FINGERPRINT_BYTES = 8;

/** The loaded key. `created` is true if this call generated it, in which case the operator must be told to back it up. */
export interface KeyEncryptionKey {
  readonly path: string;
  readonly secret: Uint8Array;
  readonly created: boolean;
}

const LABEL = 'parley-key-1';
const LINE = /^(parley-key-1:([A-Za-z0-9_-]{43})):([0-9a-f]{8})$/;

/**
 * Reads the key file. If the file is missing and the data directory is new, creates it with mode 0600. If the data
 * directory already exists, a missing file is an error, because a new key could not decrypt the existing data. If two
 * processes race to create the file, both use the winner's key.
 */
export function openKeyFile(
  file: string,
  options: { readonly isDataDirectoryNew: boolean; readonly random: Random },
): KeyEncryptionKey {
  const text = readText(file);
  if (text !== undefined) return { path: file, secret: parseKey(file, text), created: false };
  if (!options.isDataDirectoryNew)
    throw storageError(
      'key_missing',
      `the key file ${file} is missing, but the data directory was encrypted with it; restore your saved copy, or point PARLEY_KEY_FILE at it`,
      { file },
    );
  const secret = options.random.bytes(KEY_BYTES);
  invariant(secret.length === KEY_BYTES, 'key-file.secret-length');
  if (createKeyFile(file, formatKey(secret))) return { path: file, secret, created: true };
  return { path: file, secret: parseKey(file, readText(file) ?? ''), created: false };
}

/** Formats the line stored in a key file. */
export function formatKey(secret: Uint8Array): string {
  const head = `${LABEL}:${Buffer.from(secret).toString('base64url')}`;
  return `${head}:${checksum(head)}\n`;
}

/** Identifies a key without revealing any part of it. */
export function computeFingerprint(secret: Uint8Array): Uint8Array {
  return createHash('sha256')
    .update('parley.key.fingerprint.v1\0')
    .update(secret)
    .digest()
    .subarray(0, FINGERPRINT_BYTES);
}

function parseKey(file: string, text: string): Uint8Array {
  const match = LINE.exec(text.trim());
  const [, head, encoded, sum] = match ?? [];
  if (head === undefined || encoded === undefined || checksum(head) !== sum)
    throw storageError(
      'key_damaged',
      `the key file ${file} is damaged or not a key file; restore your saved copy`,
      { file },
    );
  return Uint8Array.from(Buffer.from(encoded, 'base64url'));
}

function checksum(text: string): string {
  return crc32(text).toString(16).padStart(8, '0');
}

function readText(file: string): string | undefined {
  try {
    return decodeKeyFile(fs.readFileSync(file));
  } catch (thrown) {
    if (getErrorCode(thrown) === 'ENOENT') return undefined;
    throw unreadableError(file, thrown);
  }
}

/**
 * The file must be durable when this returns, because data keys wrapped with this key may be written immediately
 * afterward. Returns false if another process created the file concurrently.
 */
function createKeyFile(file: string, text: string): boolean {
  try {
    fs.mkdirSync(path.dirname(file), { recursive: true });
    return createExclusive(file, text);
  } catch (thrown) {
    throw unreadableError(file, thrown);
  }
}

function unreadableError(file: string, cause: unknown): ParleyError {
  const code = getErrorCode(cause) ?? 'error';
  return storageError(
    'io',
    `the key file ${file} cannot be read or written (${code}); check the path and its permissions`,
    { file },
    cause,
  );
}
