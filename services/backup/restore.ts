/**
 * `parley restore`: restores a backup into an empty data directory. Everything is built in a subfolder and moved into
 * place once complete, so a restore that fails or is killed does not leave behind anything that a server could start
 * from.
 */
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ParleyError } from '../../core/errors.ts';
import type { Logger } from '../../core/observe.ts';
import type { BackupStore } from './backup-store.ts';
import type { Backup } from './contract.ts';
import { syncDirectory } from '../../storage-engine/exclusive-file.ts';
import { getDiskSpace } from '../system/disk-usage.ts';
import { MEDIA } from './data-files.ts';
import { formatTime, planRestore, type RestorePlan } from './restore-plan.ts';
import { restoreData, type RestoredData } from './restored-data.ts';
import type { BackupNode } from './backup-node.ts';

interface RestoreOptions {
  readonly node: BackupNode;
  readonly backups: BackupStore;
  /** If undefined, the newest backup is restored as is. */
  readonly atMs: number | undefined;
  readonly log: Logger;
  readonly onProgress?: ((doneBytes: number, allBytes: number) => void) | undefined;
}

export interface RestoreResult extends RestoredData {
  readonly backup: Backup;
  /** Everything acknowledged before this time is restored. */
  readonly untilMs: number;
}

const FOLDER = 'restoring';

export async function restoreBackup(options: RestoreOptions): Promise<RestoreResult> {
  const { node, backups } = options;
  const { config } = node;
  const { dataDir } = config;
  node.mustNameNoEngine();
  const plan = await prepareRestore(options);
  const data = node.takeDataDirectory();
  try {
    if (!node.isUnused(readdirSync(dataDir).filter((name) => name !== FOLDER)))
      throw new ParleyError(
        'BAD_FIELD',
        `${dataDir} is not empty: move it aside, or specify another directory with --data-dir`,
      );
    await assertDiskSpace(dataDir, plan);
    const folder = join(dataDir, FOLDER);
    rmSync(folder, { recursive: true, force: true });
    mkdirSync(folder, { mode: 0o700 });
    try {
      const mediaDir = config.mediaDir || join(folder, MEDIA);
      const restored = await restoreData({
        ...options,
        backups,
        plan,
        node: node.at(folder),
        mediaDir,
      });
      moveIntoPlace(folder, dataDir, node.clusterFile);
      return { ...restored, backup: plan.base, untilMs: plan.untilMs };
    } catch (error) {
      rmSync(folder, { recursive: true, force: true });
      throw error;
    }
  } finally {
    data.release();
  }
}

/** Checks that the backup can be restored before anything is modified, and throws a descriptive error if it can't. */
export async function prepareRestore({
  node: { config },
  backups,
  atMs,
}: Pick<RestoreOptions, 'node' | 'backups' | 'atMs'>): Promise<RestorePlan> {
  const found = await backups.list();
  if (found.backups.length === 0) {
    const damaged = found.damaged.length > 0 ? `: ${found.damaged.join(', ')} is damaged` : '';
    throw new ParleyError('BAD_FIELD', `no backup found in ${backups.label}${damaged}`);
  }
  const plan = planRestore(found.backups, atMs);
  if (plan.base.format !== 1)
    throw new ParleyError(
      'BAD_FIELD',
      `the backup was created by Parley ${plan.base.version}: restore it with that version or a newer one`,
    );
  if (plan.base.key !== backups.key.name)
    throw new ParleyError(
      'BAD_FIELD',
      `the key file ${config.keyFile} does not match the backup from ${formatTime(plan.base.timeMs)}: restore your saved copy of the correct key file there, or set PARLEY_KEY_FILE to its path`,
    );
  return plan;
}

async function assertDiskSpace(dataDir: string, { base }: RestorePlan): Promise<void> {
  const { freeBytes } = await getDiskSpace(dataDir);
  if (freeBytes > base.bytes) return;
  throw new ParleyError(
    'BACKEND_UNAVAILABLE',
    `the backup needs ${Math.ceil(base.bytes / 1e6)} MB, but ${dataDir} has only ${Math.floor(freeBytes / 1e6)} MB free`,
  );
}

/** Moves the cluster file last, because a server refuses to start on a directory that is missing that file. */
function moveIntoPlace(folder: string, dataDir: string, clusterFile: string): void {
  const names = readdirSync(folder).filter((name) => name !== clusterFile && name !== 'lock');
  for (const name of [...names, clusterFile])
    if (existsSync(join(folder, name))) renameSync(join(folder, name), join(dataDir, name));
  rmSync(folder, { recursive: true });
  syncDirectory(dataDir);
}
