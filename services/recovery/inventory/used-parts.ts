/**
 * Records which parts of a data directory have ever been used. Startup creates any parts that are missing, so without
 * this record, a lost part (an unmounted volume or a moved directory) would be recreated empty, and the server would
 * appear healthy despite having lost its messages or accounts. We therefore require every part that has been used to
 * exist.
 *
 *   used.json {version, parts}: names of REQUIRED_FOLDERS, written before the first request is served
 */
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { getErrorCode, ParleyError, wrapError } from '../../../core/errors.ts';
import { REQUIRED_FOLDERS } from './files.ts';
import { writeFileAtomic } from '../../../platform/system/atomic-write.ts';

const FILE = 'used.json';
const VERSION = 1;

/** Throws CORRUPT_ENTRY if a previously used part is missing. Must run before anything is created in its place. */
export function checkUsedParts(dataDir: string, needsEmbedded = true): void {
  for (const part of readUsed(dataDir))
    if ((needsEmbedded || part !== 'postgres') && !partExists(dataDir, part))
      throw new ParleyError(
        'CORRUPT_ENTRY',
        `${join(dataDir, part)} is missing or incomplete, but this data directory depends on it; mount it or put it back, or restore the whole directory from a backup${part === 'postgres' ? '. To continue without the accounts, run "parley adopt database"' : ''}`,
      );
}

/** Records the parts that currently exist. The record is durable by the time this returns. */
export function recordUsedParts(dataDir: string): void {
  const before = readUsed(dataDir);
  const parts = Object.keys(REQUIRED_FOLDERS).filter(
    (part) => before.includes(part) || partExists(dataDir, part),
  );
  if (parts.length === before.length) return;
  writeFileAtomic(join(dataDir, FILE), `${JSON.stringify({ version: VERSION, parts })}\n`);
}

export function wasEmbeddedUsed(dataDir: string): boolean {
  return readUsed(dataDir).includes('postgres');
}

function readUsed(dataDir: string): readonly string[] {
  const path = join(dataDir, FILE);
  if (!existsSync(path)) return [];
  try {
    const file: unknown = JSON.parse(readFileSync(path, 'utf8'));
    if (typeof file === 'object' && file !== null && 'parts' in file && Array.isArray(file.parts)) {
      const named: readonly unknown[] = file.parts;
      return Object.keys(REQUIRED_FOLDERS).filter((part) => named.includes(part));
    }
  } catch (cause) {
    throw corruptFileError(path, cause);
  }
  throw corruptFileError(path);
}

function partExists(dataDir: string, part: string): boolean {
  try {
    return readdirSync(join(dataDir, part)).some((name) => REQUIRED_FOLDERS[part]?.test(name));
  } catch (error) {
    // Treat an unreadable part as present. The code that uses it will report the error.
    return getErrorCode(error) !== 'ENOENT';
  }
}

function corruptFileError(path: string, cause?: unknown): ParleyError {
  return wrapError('CORRUPT_ENTRY', `${path} is damaged; restore it from a backup`, cause);
}
