/**
 * The public keys for verifying access tokens, as last read from the accounts database. They let a node keep serving
 * signed-in users while that database is unavailable. The file is encrypted to prevent anyone from adding a key.
 *
 *   known-keys.json {version, sealed}: base64 of JSON {database, keys, privateKeys}; `database` = hash of its URL
 *
 * `privateKeys` is stored only with PARLEY_OUTAGE_REFRESH.
 */
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { VerificationKeys } from '../identity/contract.ts';
import type { SecretWrap } from '../../../platform/data-directory/key-wrap.ts';
import { writeFileAtomic } from '../../../platform/system/atomic-write.ts';
import type { StoredKey } from '../identity/ports.ts';

const FILE = 'known-keys.json';
const VERSION = 1;

export interface KeyCacheOptions {
  readonly dataDir: string;
  readonly wrap: SecretWrap;
  /** The URL of the accounts database. Keys from a different database cannot be used. */
  readonly url: string;
}

/** Returns undefined if this node has not used the database yet. */
export function readCachedKeys(options: KeyCacheOptions): VerificationKeys | undefined {
  // Anything that decrypts here was written by `writeCachedKeys`.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return readCacheFile(FILE, options)?.['keys'] as VerificationKeys | undefined;
}

export function hasCachedKeys(dataDir: string): boolean {
  return existsSync(join(dataDir, FILE));
}

export function readCachedPrivateKeys(options: KeyCacheOptions): readonly StoredKey[] | undefined {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  const keys = readCacheFile(FILE, options)?.['privateKeys'] as
    | readonly (Omit<StoredKey, 'wrapped'> & { wrapped: string })[]
    | undefined;
  return keys?.map((key) => ({ ...key, wrapped: Buffer.from(key.wrapped, 'base64') }));
}

export function writeCachedKeys(
  options: KeyCacheOptions,
  keys: VerificationKeys,
  stored?: readonly StoredKey[],
): void {
  const privateKeys = stored?.map((key) => ({
    ...key,
    wrapped: Buffer.from(key.wrapped).toString('base64'),
  }));
  const known = readCacheFile(FILE, options);
  if (
    JSON.stringify([known?.['keys'], known?.['privateKeys']]) !==
    JSON.stringify([keys, privateKeys])
  )
    writeCacheFile(FILE, options, { keys, privateKeys });
}

/** Returns undefined if the file is missing or damaged, or describes another database. */
export function readCacheFile(
  name: string,
  { dataDir, wrap, url }: KeyCacheOptions,
): Readonly<Record<string, unknown>> | undefined {
  try {
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    const file = JSON.parse(readFileSync(join(dataDir, name), 'utf8')) as { sealed: string };
    const text = Buffer.from(wrap.unwrap(Buffer.from(file.sealed, 'base64'))).toString();
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    const known = JSON.parse(text) as { database: string };
    return known.database === hashUrl(url) ? known : undefined;
  } catch {
    return undefined;
  }
}

export function writeCacheFile(name: string, options: KeyCacheOptions, fields: object): void {
  const { dataDir, wrap, url } = options;
  const text = JSON.stringify({ database: hashUrl(url), ...fields });
  const sealed = Buffer.from(wrap.wrap(Buffer.from(text))).toString('base64');
  writeFileAtomic(join(dataDir, name), `${JSON.stringify({ version: VERSION, sealed })}\n`);
}

function hashUrl(url: string): string {
  return createHash('sha256').update(url).digest('hex');
}
