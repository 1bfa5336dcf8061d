/** Decides whether files must be copied, and validates both ends. */
import { createHash } from 'node:crypto';
import { accessSync, constants, existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { getErrorCode, ParleyError, toErrorMessage, wrapError } from '../../../core/errors.ts';
import { parseBackupLocation } from '../backup/store/backup-location.ts';
import { SNAPSHOT_FOLDER, type BackupStorage } from '../backup/contract.ts';
import type { Database } from '../../../platform/database/database.ts';
import { readFileStoreOwner, writeFileStoreOwner } from '../inventory/ownership.ts';
import { sampleFiles } from '../inventory/store-contents.ts';
import { copySnapshots, type FileStores } from './copy-files.ts';
import { Secret } from '../../../platform/system/secret.ts';
import type { Config } from '../../../platform/config/config-table.ts';
import {
  getFileLocation,
  hasFileStore,
  LOCAL_FILES,
} from '../../../platform/config/media-settings.ts';
import { createSnapshotOptions, snapshotSlice } from '../snapshots/snapshot-storage.ts';
import { openFileStore } from '../ownership/open-file-store.ts';
import { assertOwner, describeStore } from '../ownership/wrong-store.ts';
import { Handover, isCommitted } from './handover.ts';
import type { StoppedNode } from './stopped-node.ts';

export interface FileMove extends FileStores {
  /**
   * - `copy`: the destination is new.
   * - `merge`: the server already uses the destination, so only the files that it lacks are added.
   * - `finish`: an earlier run verified the copy.
   */
  readonly mode: 'copy' | 'merge' | 'finish';
  readonly isActive: boolean;
  readonly handover: Handover;
  readonly journalPath: string;
  copySnapshots(): Promise<void>;
}

/** Returns undefined if the files stay where they are. Writes nothing. */
export async function planFileMove(
  node: StoppedNode,
  next: Config,
  database: Database,
): Promise<FileMove | undefined> {
  const { config, clusterId, secret } = node;
  const location = getFileLocation(next);
  const isConfigured = location === getFileLocation(config);
  const source = isConfigured || !hasFileStore(config) ? getEarlierStore(config) : config;
  const [from, to] = [await openFileStore(source, secret), await openFileStore(next, secret)];
  if (from === undefined || to === undefined || location === LOCAL_FILES) return undefined;
  if (next.mediaS3Url.isEmpty()) checkDirectory(next.mediaDir);
  const name = describeStore(next, 'files');
  const target = await readFileStoreOwner(to).catch((cause: unknown) => {
    throw wrapError(
      'BAD_FIELD',
      `cannot read ${name}: ${toErrorMessage(cause)}. Check that it exists, and that you may list, read and write it`,
      cause,
    );
  });
  const snapshotOwner = await createSnapshotOptions(snapshotSlice(next), secret).kept.read();
  const isInUse =
    isConfigured &&
    (target
      ? target.state === undefined
      : snapshotOwner !== undefined ||
        ['newest', 'older'].includes(await sampleFiles(database, to)));
  const owner = await readFileStoreOwner(from);
  const isSourceGone = owner?.state === 'moved' || !existsSync(snapshotSlice(source).mediaStorage);
  if (isInUse && isSourceGone) return undefined;
  if ((target && target.clusterId !== clusterId) || snapshotOwner?.includes(clusterId) === false)
    throw new ParleyError(
      'BAD_FIELD',
      `${name} belongs to another installation; nothing was copied. Use an empty directory or bucket`,
    );
  if (isConfigured && target?.state === 'moved') assertOwner(next, 'files', target, clusterId);
  const isFinishing = isCommitted(owner, target);
  if (!isFinishing && owner?.clusterId === clusterId)
    assertOwner(source, 'files', owner, clusterId);
  const [fromRoot, toRoot] = [await openRoot(source), await openRoot(next)];
  if (
    !isInUse &&
    !isFinishing &&
    !config.logUrl.isEmpty() &&
    owner === undefined &&
    !(await fromRoot.read(`${SNAPSHOT_FOLDER}/cluster`))
  )
    throw new ParleyError(
      'BAD_FIELD',
      `${describeStore(source, 'files')} does not contain the log engine's snapshots: mount it, or correct PARLEY_MEDIA_DIR or PARLEY_MEDIA_S3_URL`,
    );
  const unfinished = isInUse ? 'merge' : 'copy';
  return {
    database,
    from,
    to,
    mode: isFinishing ? 'finish' : unfinished,
    isActive: isInUse || (isFinishing && target?.state === undefined),
    handover: new Handover(
      clusterId,
      { read: () => readFileStoreOwner(from), write: (value) => writeFileStoreOwner(from, value) },
      { read: () => readFileStoreOwner(to), write: (value) => writeFileStoreOwner(to, value) },
    ),
    journalPath: join(
      config.dataDir,
      `migration-${createHash('sha256').update(location).digest('hex').slice(0, 8)}.log`,
    ),
    copySnapshots: () => copySnapshots(fromRoot, toRoot),
  };
}

/** Returns the settings of the directory that the configured store overrides. The operator may have changed the setting first. */
function getEarlierStore(config: Config): Config {
  const mediaDir = config.mediaS3Url.isEmpty() ? '' : config.mediaDir;
  return { ...config, mediaDir, mediaS3Url: new Secret(''), clusterNodes: [] };
}

function openRoot(config: Config): Promise<BackupStorage> {
  return parseBackupLocation(snapshotSlice(config).mediaStorage, {}, '', 'files');
}

/** A missing parent usually means a typing mistake or a missing mount. */
function checkDirectory(directory: string): void {
  try {
    accessSync(existsSync(directory) ? directory : dirname(directory), constants.W_OK);
  } catch (cause) {
    throw wrapError(
      'BAD_FIELD',
      `cannot write to ${directory} (${getErrorCode(cause)}): mount or create it, and make the server's user its owner`,
      cause,
    );
  }
}
