/**
 * Builds a data directory from a backup. Restores the files and the accounts, and starts a new epoch so that devices
 * that are ahead of the server resync their data. All data is verified against its hash as it is copied.
 */
import { mkdir, open, rename } from 'node:fs/promises';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { readU53, toDataView } from '../../core/bytes.ts';
import { COMMAND_OFFSET, COMMAND_VERSION } from '../../core/command.ts';
import { ParleyError } from '../../core/errors.ts';
import type { Logger } from '../../core/observe.ts';
import type { BackupStore } from './backup-store.ts';
import type { Backup, BackupFile } from './contract.ts';
import { readLines } from './line-chunker.ts';
import { hasAccounts, loadAccounts } from '../identity/adapters/accounts-dump.ts';
import { Database } from '../database/database.ts';
import { RECORD_KIND, type WalRecord } from '../../storage-engine/contract.ts';
import { openKeyFile } from '../../storage-engine/key-file.ts';
import { KeyRing } from '../../storage-engine/key-ring.ts';
import { NodeDisk } from '../../storage-engine/node-disk.ts';
import { truncateLog } from '../../storage-engine/wal/truncate-log.ts';
import { REAL_RANDOM } from '../system/real-time.ts';
import { MEDIA, STORE } from './data-files.ts';
import { DURABLE_TABLES } from './durable-tables.ts';
import type { Throttle } from './throttle.ts';
import { mergeFiles, splitError, type RestorePlan } from './restore-plan.ts';
import type { BackupNode, BackupSettings } from './backup-node.ts';
import { isArchived, restoreArchive } from './archived-history.ts';

export interface RestoreDataOptions {
  /** The data directory must exist and be empty. */
  readonly node: BackupNode;
  readonly backups: BackupStore;
  readonly plan: RestorePlan;
  readonly log: Logger;
  /** Where to restore uploaded files. If this is '', the restore only checks that they and archived history exist in the backup. */
  readonly mediaDir: string;
  /** Throttles the restore. Set when it runs alongside a live server. */
  readonly pace?: Throttle;
  readonly onProgress?: ((doneBytes: number, allBytes: number) => void) | undefined;
}

export interface RestoredData {
  /** True if the database already had accounts. Those accounts were kept. */
  readonly hadAccounts: boolean;
  /** True if some conversations are stored only on other nodes, so all nodes must be recovered together. */
  readonly isPart: boolean;
}

/** The number of parts read and written concurrently. */
const PARTS_AT_ONCE = 4;

export async function restoreData(options: RestoreDataOptions): Promise<RestoredData> {
  const { node, backups, plan, log } = options;
  const files = await listVerifiedFiles(options);
  if (options.mediaDir !== '') await restoreArchive(options, files);
  await writeFiles(
    options,
    files.filter(({ path }) => !isArchived(path)),
  );
  if (plan.next !== undefined) {
    // A backup from during a doubling records the new count, but lacks some of the new shards.
    if (await node.isSplitUnfinished(log)) throw splitError(plan.base, plan.next);
    cutAt(node.config, plan);
  }
  const hadAccounts = await restoreAccounts(node, backups, plan.next ?? plan.base);
  try {
    await node.recover(log);
    return { hadAccounts, isPart: false };
  } catch (error) {
    if (error instanceof ParleyError && error.reason === 'SHARD_UNAVAILABLE')
      return { hadAccounts, isPart: true };
    throw error;
  }
}

/** Returns the files in the backup, after verifying that all of their parts exist. */
async function listVerifiedFiles({
  backups,
  plan,
}: RestoreDataOptions): Promise<readonly BackupFile[]> {
  const listed = async (backup: Backup | undefined): Promise<readonly BackupFile[]> => {
    const found: BackupFile[] = [];
    if (backup !== undefined) for await (const file of backups.listFiles(backup)) found.push(file);
    return found;
  };
  const files = mergeFiles(plan, await listed(plan.base), await listed(plan.next));
  const stored = await backups.parts();
  // Reading a missing part throws an error that identifies the part.
  for (const { path, parts } of files)
    for (const part of parts) if (!stored.has(part)) await backups.read(part, path);
  return files;
}

async function writeFiles(
  { node: { config }, backups, mediaDir, onProgress, pace }: RestoreDataOptions,
  files: readonly BackupFile[],
): Promise<void> {
  const wanted = files.filter(({ path }) => mediaDir !== '' || !isMedia(path));
  const allBytes = wanted.reduce((sum, { bytes }) => sum + bytes, 0);
  let doneBytes = 0;
  const queue = wanted.values();
  const worker = async (): Promise<void> => {
    for (const file of queue) {
      const { path } = file;
      const to = isMedia(path)
        ? join(mediaDir, path.slice(MEDIA.length))
        : join(config.dataDir, path);
      await writeFile(backups, file, to, async (bytes) => {
        doneBytes += bytes;
        onProgress?.(doneBytes, allBytes);
        await pace?.wait(bytes);
      });
    }
  };
  const workers = pace === undefined ? PARTS_AT_ONCE : 1;
  await Promise.all(Array.from({ length: workers }, worker));
}

function isMedia(path: string): boolean {
  return path.startsWith(`${MEDIA}/`);
}

async function writeFile(
  backups: BackupStore,
  { path, parts }: BackupFile,
  to: string,
  done: (bytes: number) => Promise<void>,
): Promise<void> {
  // Uploaded files are immutable, so there is no need to restore one that still exists.
  if (isMedia(path) && existsSync(to)) return;
  await mkdir(dirname(to), { recursive: true, mode: 0o700 });
  const file = await open(`${to}.half`, 'w', 0o600);
  try {
    for (const part of parts) {
      const bytes = await backups.read(part, path);
      await file.writeFile(bytes);
      await done(bytes.length);
    }
    await file.datasync();
  } finally {
    await file.close();
  }
  await rename(`${to}.half`, to);
}

/** Truncates the log after the last message at or before the target time. */
function cutAt({ dataDir, keyFile }: BackupSettings, { base, untilMs }: RestorePlan): void {
  const disk = new NodeDisk(join(dataDir, STORE));
  const wrapping = openKeyFile(keyFile, { isDataDirectoryNew: false, random: REAL_RANDOM });
  const keys = new KeyRing(disk, wrapping, REAL_RANDOM);
  keys.open();
  truncateLog({
    disk,
    keys,
    isAfterCutoff: (record) => getRecordTime(record) > untilMs,
    from: base.logEnd,
  });
}

/** Returns 0 if the record does not have a timestamp. */
function getRecordTime({ kind, payload }: WalRecord): number {
  const isCommand = kind === RECORD_KIND.entry && payload[0] === COMMAND_VERSION;
  return isCommand ? readU53(toDataView(payload), COMMAND_OFFSET.timeMs) : 0;
}

/** Returns true if the database already has accounts, in which case they are kept. */
async function restoreAccounts(
  node: BackupNode,
  backups: BackupStore,
  { accounts }: Backup,
): Promise<boolean> {
  if (accounts.length === 0) return false;
  const { target, close } = await node.openAccountsDatabase();
  const database = new Database({ target, poolMax: 2 });
  try {
    if (await hasAccounts(database)) return true;
    const read = async (part: string): Promise<Uint8Array> =>
      backups.key.open(await backups.read(part, 'the accounts'));
    await loadAccounts(database, DURABLE_TABLES, readLines(accounts, read));
    return false;
  } finally {
    await database.stop();
    await close();
  }
}
