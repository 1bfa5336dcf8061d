/** Opens the backup location specified by a command or by the server, along with the key needed to read it. */
import { existsSync, mkdirSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { hex } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { BackupKey } from './backup-key.ts';
import { BackupStore } from './backup-store.ts';
import { parseBackupLocation } from './backup-location.ts';
import { computeFingerprint, openKeyFile } from '../../storage-engine/key-file.ts';
import { lockFile } from '../../storage-engine/rocks-database.ts';
import { REAL_RANDOM } from '../system/real-time.ts';
import type { BackupSettings } from './backup-node.ts';

/** Takes the location as the user typed it, relative to the working directory. An empty string means PARLEY_BACKUP_TO. */
export async function openBackups(
  {
    config,
    env,
  }: {
    readonly config: BackupSettings;
    readonly env: Readonly<Record<string, string | undefined>>;
  },
  given: string,
  needsKey = true,
): Promise<BackupStore> {
  const text = given === '' ? config.backupTo.reveal() : given;
  if (text === '')
    throw new ParleyError('BAD_FIELD', 'specify a backup location, or set PARLEY_BACKUP_TO');
  const key = loadBackupKey(config, needsKey);
  const folder = config.clusterNodes.length === 0 ? '' : `node-${config.nodeId}`;
  const place = /^[a-z][a-z0-9+.-]*:\/\//i.test(text) ? text : resolve(text);
  return new BackupStore(await parseBackupLocation(place, env, folder), key);
}

/** Listing backups does not require the key. */
function loadBackupKey({ keyFile }: BackupSettings, isNeeded: boolean): BackupKey {
  if (!existsSync(keyFile) && !isNeeded) return new BackupKey(new Uint8Array(0), '');
  if (!existsSync(keyFile))
    throw new ParleyError(
      'BAD_FIELD',
      `the key file ${keyFile} is missing: restore your saved copy of the server's key file there, or set PARLEY_KEY_FILE to its path`,
    );
  const { secret } = openKeyFile(keyFile, { isDataDirectoryNew: false, random: REAL_RANDOM });
  return new BackupKey(secret, hex(computeFingerprint(secret)));
}

/** The subfolder of the data directory for files pinned by a backup and files restored by a backup test. */
export const BACKUP_FOLDER = 'backup';
const LOCK = 'lock';

/**
 * Ensures that only one backup or test runs at a time. The kernel releases the lock when the process exits, no matter
 * how it exits.
 */
export function acquireBackupLock(dataDir: string): () => void {
  mkdirSync(join(dataDir, BACKUP_FOLDER), { recursive: true, mode: 0o700 });
  const release = lockFile(join(dataDir, BACKUP_FOLDER, LOCK));
  if (release !== undefined) return release;
  throw new ParleyError(
    'BACKEND_UNAVAILABLE',
    'a backup or backup test of this server is in progress: wait until it has finished (parley backup list)',
  );
}

/**
 * Cleans up after a backup or test that was killed. Its leftover files would otherwise keep data on disk that the
 * server has since replaced. Does nothing while a backup or test is in progress.
 */
export async function removeLeftovers(dataDir: string): Promise<void> {
  const folder = join(dataDir, BACKUP_FOLDER);
  const unlock = existsSync(folder) ? lockFile(join(folder, LOCK)) : undefined;
  if (unlock === undefined) return;
  try {
    for (const name of await readdir(folder))
      if (name !== LOCK) await rm(join(folder, name), { recursive: true, force: true });
  } catch {
    // Any files that cannot be removed now are harmless, and the next call will try again.
  } finally {
    unlock();
  }
}
