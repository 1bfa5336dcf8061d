/** Opens the backup location specified by a command or by the server, along with the key needed to read it. */
import { existsSync, mkdirSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { hex } from '../../../../core/bytes.ts';
import { ParleyError } from '../../../../core/errors.ts';
import { BackupKey } from './backup-key.ts';
import { BackupStore } from './backup-store.ts';
import { parseBackupLocation } from './backup-location.ts';
import { removeAbandonedDryRuns } from '../restore/dry-run-folder.ts';
import { computeFingerprint, openKeyFile } from '../../../../storage-engine/key-file.ts';
import { lockFile } from '../../../../storage-engine/rocks-database.ts';
import { getBackupDestination } from '../../../../platform/config/backup-destination.ts';
import { REAL_RANDOM } from '../../../../platform/system/real-time.ts';
import type { BackupNode, BackupSettings } from '../backup-node.ts';

interface LocationContext {
  readonly config: BackupSettings;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/**
 * Opens a location for writing. Takes it as the user typed it, relative to the working directory. An empty string means
 * PARLEY_BACKUP_TO.
 */
export async function openDestination(
  { config, env }: LocationContext,
  given: string,
  folder = '',
): Promise<BackupStore> {
  const storage = await parseBackupLocation(resolvePlace(config, given), env, folder);
  return new BackupStore(storage, loadBackupKey(config), [], () =>
    openBackups({ config, env }, given),
  );
}

/** Returns the folder for a backup of this node alone. In a cluster, such a backup may be behind or lack shards. */
export function getOwnFolder({ clusterNodes, nodeId }: BackupSettings): string {
  return clusterNodes.length === 0 ? '' : `node-${nodeId}`;
}

/** Whether `destination` must already have an owner, given the label of the last scheduled backup's location. */
export async function isKnownDestination(
  context: LocationContext,
  destination: BackupStore,
  lastPlace: string | undefined,
): Promise<boolean> {
  if (lastPlace === destination.label) return true;
  if (!lastPlace) return false;
  // After an upgrade from 0.3.0, only the node's folder shows that the disk is mounted.
  const own = await openDestination(context, '', getOwnFolder(context.config));
  return lastPlace === own.label && (await own.readOwner()) === undefined;
}

/** Opens a location for reading, together with its folders of per-node backups. */
export async function openBackups(
  context: LocationContext,
  given: string,
  needsKey = true,
): Promise<BackupStore> {
  const { config, env } = context;
  const place = resolvePlace(config, given);
  const key = loadBackupKey(config, needsKey);
  const main = new BackupStore(await parseBackupLocation(place, env), key);
  const others = [...(await openNodeFolders(context, given, main)).values()];
  // A location can name a node's folder. It must not miss the newer backups of the whole cluster next to it.
  const parentPlace = place.replace(/\/node-\d+\/*(?=\?|$)/, '/');
  if (parentPlace !== place) {
    const parent = new BackupStore(await parseBackupLocation(parentPlace, env), key);
    // The credentials may be limited to the folder.
    const owner = await parent.readOwner().catch(() => undefined);
    const isOwn =
      owner === undefined
        ? (await parent.readNewest().catch(() => undefined))?.key === key.name
        : owner === ((await main.readOwner()) ?? owner);
    if (isOwn) others.push(parent);
  }
  return new BackupStore(
    main.storage,
    key,
    others.map(({ storage }) => storage),
  );
}

/** Returns the folders of per-node backups by node ID, except those of another installation than `main`. */
export async function openNodeFolders(
  { config, env }: LocationContext,
  given: string,
  main: BackupStore,
): Promise<ReadonlyMap<number, BackupStore>> {
  const place = resolvePlace(config, given);
  const owner = await main.readOwner();
  const folders = new Map<number, BackupStore>();
  for (const name of await (await parseBackupLocation(place, env)).listFolders()) {
    const node = /^node-(\d+)$/.exec(name)?.[1];
    if (node === undefined) continue;
    const folder = new BackupStore(await parseBackupLocation(place, env, name), main.key);
    const found = await folder.readOwner();
    if (owner === undefined || (found === undefined ? await folder.hasOwnKey() : found === owner))
      folders.set(Number(node), folder);
  }
  return folders;
}

function resolvePlace(config: BackupSettings, given: string): string {
  const text = given === '' ? getBackupDestination(config) : given;
  if (text === '')
    throw new ParleyError('BAD_FIELD', 'specify a backup location, or set PARLEY_BACKUP_TO');
  return /^[a-z][a-z0-9+.-]*:\/\//i.test(text) ? text : resolve(text);
}

/** Reads the cluster's identity from the node's data directory. */
export function readIdentity(node: BackupNode): ReturnType<BackupNode['readCluster']> {
  const options = { isDataDirectoryNew: false, random: REAL_RANDOM };
  return node.readCluster(openKeyFile(node.config.keyFile, options).secret);
}

/** Listing backups does not require the key. */
export function loadBackupKey({ keyFile }: BackupSettings, isNeeded = true): BackupKey {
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
  await removeAbandonedDryRuns(dataDir).catch(() => undefined);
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
