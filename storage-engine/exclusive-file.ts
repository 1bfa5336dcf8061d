/**
 * Small files that are created once, possibly by several processes concurrently. The first writer wins, and the file is
 * created atomically.
 */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import path from 'node:path';
import { getErrno } from './storage-error.ts';

/** Errors returned by file systems without hard links (FAT, some network and user-space file systems). */
const NO_HARD_LINKS = new Set(['EPERM', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS']);

/** Whether a link failed because the file system does not support hard links at all. */
export function isLinkUnsupported(thrown: unknown): boolean {
  return NO_HARD_LINKS.has(getErrno(thrown));
}

/**
 * Returns false if another process created the file first, in which case that file is kept. Either way, the file is
 * durable under its final name when this returns. Only the current OS user can read it.
 */
export function createExclusive(file: string, text: string): boolean {
  // The name is random because processes in two containers can have the same PID.
  const temporary = `${file}.${randomBytes(6).toString('hex')}.tmp`;
  writeNew(temporary, text);
  try {
    return tryLink(temporary, file) ?? createInPlace(file, text);
  } finally {
    fs.rmSync(temporary, { force: true });
    syncDirectory(path.dirname(file));
  }
}

/** Creating a hard link is atomic. Returns undefined if hard links are not supported. */
function tryLink(temporary: string, file: string): boolean | undefined {
  try {
    fs.linkSync(temporary, file);
    return true;
  } catch (thrown) {
    if (getErrno(thrown) === 'EEXIST') return false;
    if (isLinkUnsupported(thrown)) return undefined;
    throw thrown;
  }
}

/**
 * Limitation: the file is briefly incomplete. A second process that reads it at that moment considers it corrupt and fails
 * to start. A power failure at that moment leaves an empty file that must be removed manually.
 */
function createInPlace(file: string, text: string): boolean {
  try {
    writeNew(file, text);
    return true;
  } catch (thrown) {
    if (getErrno(thrown) === 'EEXIST') return false;
    throw thrown;
  }
}

function writeNew(file: string, text: string): void {
  const descriptor = fs.openSync(file, 'wx', 0o600);
  try {
    fs.writeSync(descriptor, text);
    fs.fsyncSync(descriptor);
  } catch (thrown) {
    fs.rmSync(file, { force: true });
    throw thrown;
  } finally {
    fs.closeSync(descriptor);
  }
}

export function syncDirectory(directory: string): void {
  const descriptor = fs.openSync(directory, 'r');
  try {
    fs.fsyncSync(descriptor);
  } finally {
    fs.closeSync(descriptor);
  }
}
