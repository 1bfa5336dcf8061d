/**
 * Migrates the state store of a server that predates RocksDB 11 (0018). RocksDB can open the old files directly, but
 * older versions cannot open them afterward. The migration therefore first opens a copy in `<state>.new`. Table files
 * are immutable, so they are hard-linked, and the remaining files are small. Once every value has been read from the
 * copy, the copy replaces the old files, which are kept in `<state>.old` until the swap is complete.
 *
 * If the process is killed at any point, there is always one complete store left, and we can tell how far the migration
 * got from which directories exist.
 */
import fs from 'node:fs';
import path from 'node:path';
import { ParleyError } from '../core/errors.ts';
import { isLinkUnsupported, syncDirectory } from './exclusive-file.ts';
import { lockFile } from './rocks-database.ts';
import { storageError } from './storage-error.ts';

interface MigrationHooks {
  /** Called before the migration starts, because the migration reads all data and can take a long time. */
  readonly onStart: () => void;
  /** Opens the copy, reads all of it, and closes it. If this rejects, the old files are unchanged. */
  readonly check: (copy: string) => Promise<void>;
}

/** Does nothing if the store is new or has already been migrated. */
export async function migrateStateStore(
  state: string,
  { onStart, check }: MigrationHooks,
): Promise<void> {
  const { copy, old } = getMigrationPaths(state);
  // If the process is killed between the two renames, `state` does not exist. If an older server version is started at
  // that point, it creates an empty store.
  if ([state, copy, old].every((place) => fs.existsSync(place))) throw recreatedStoreError(state);
  // The old files were never moved, so they must have been removed manually after the process was killed. The copy may
  // therefore be incomplete.
  if (!fs.existsSync(state) && !fs.existsSync(old))
    fs.rmSync(copy, { recursive: true, force: true });
  if (!fs.existsSync(copy) && !fs.existsSync(old) && !isLegacyFormat(state)) return;
  const unlock = lockFile(path.join(fs.existsSync(state) ? state : old, 'LOCK'));
  if (unlock === undefined) throw inUseError(state);
  try {
    if (!fs.existsSync(state)) fs.renameSync(fs.existsSync(copy) ? copy : old, state);
    fs.rmSync(old, { recursive: true, force: true });
    fs.rmSync(copy, { recursive: true, force: true });
    if (!isLegacyFormat(state)) return;
    onStart();
    await createCopy(state, check);
    fs.renameSync(state, old);
    fs.renameSync(copy, state);
    syncDirectory(path.dirname(state));
    fs.rmSync(old, { recursive: true });
  } finally {
    unlock();
  }
}

async function createCopy(state: string, check: MigrationHooks['check']): Promise<void> {
  const { copy } = getMigrationPaths(state);
  const before = fingerprint(state);
  try {
    fs.mkdirSync(copy, { mode: 0o700 });
    for (const name of listFiles(state)) {
      const [from, to] = [path.join(state, name), path.join(copy, name)];
      // A hard link to RocksDB's lock file shares its lock, so the copy cannot be opened while an older server is still
      // running.
      if (name === 'LOCK' || name.endsWith('.sst')) linkOrCopy(from, to);
      else copyFile(from, to);
    }
    await check(copy);
    // RocksDB's lock was not held during the copy, so check that the files have not changed.
    if (fingerprint(state) !== before) throw inUseError(state);
    syncDirectory(copy);
  } catch (thrown) {
    fs.rmSync(copy, { recursive: true, force: true });
    throw thrown instanceof ParleyError ? toStoreError(state, thrown) : thrown;
  }
}

function getMigrationPaths(state: string): { readonly copy: string; readonly old: string } {
  return { copy: `${state}.new`, old: `${state}.old` };
}

/** RocksDB records its version in the options file that it writes on every open. */
function isLegacyFormat(state: string): boolean {
  const newest = listFiles(state).findLast((name) => /^OPTIONS-\d+$/.test(name));
  if (newest === undefined) return false;
  const options = fs.readFileSync(path.join(state, newest), 'utf8');
  return Number(/^ *rocksdb_version=(\d+)/m.exec(options)?.[1]) < 11;
}

function fingerprint(directory: string): string {
  const sizes = listFiles(directory).map((name) => fs.statSync(path.join(directory, name)).size);
  return [...listFiles(directory), ...sizes].join(' ');
}

function listFiles(directory: string): string[] {
  return fs.existsSync(directory) ? fs.readdirSync(directory).sort() : [];
}

function linkOrCopy(from: string, to: string): void {
  try {
    fs.linkSync(from, to);
  } catch (thrown) {
    if (!isLinkUnsupported(thrown)) throw thrown;
    copyFile(from, to);
  }
}

function copyFile(from: string, to: string): void {
  fs.copyFileSync(from, to);
  const descriptor = fs.openSync(to, 'r+');
  try {
    fs.fsyncSync(descriptor);
  } finally {
    fs.closeSync(descriptor);
  }
}

function inUseError(state: string): ParleyError {
  return storageError(
    'in_use',
    `${state} is in use by another process; stop that server first, or choose another data directory`,
    { file: state },
  );
}

function recreatedStoreError(state: string): ParleyError {
  const { copy, old } = getMigrationPaths(state);
  return storageError(
    'io',
    `${state} was created by an older server after an interrupted upgrade, which left the messages in ${copy}; move ${state} elsewhere and start again or, to keep it, remove ${copy} and ${old}`,
    { file: state },
  );
}

/** Rewrites an error message to refer to the store instead of the copy, which no longer exists. */
function toStoreError(state: string, error: ParleyError): ParleyError {
  const message = error.message.replaceAll(getMigrationPaths(state).copy, state);
  return new ParleyError(
    error.reason,
    message,
    { ...error.details, file: state },
    { cause: error },
  );
}
