/** Builds a data directory from the stores in one or more backups. All data is verified against its hash as it is copied. */
import { existsSync } from 'node:fs';
import { copyFile, mkdir, open, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { ParleyError } from '../../../../core/errors.ts';
import type { Logger } from '../../../../core/monitoring/observe.ts';
import { ARCHIVE_MARKER } from '../../../../storage-engine/contract.ts';
import { syncDirectory } from '../../../../storage-engine/exclusive-file.ts';
import type { BackupNode, StoreAssembly } from '../backup-node.ts';
import { formatShards } from '../create/backup-plan.ts';
import { type BackupStore, ignoreDamage } from '../store/backup-store.ts';
import { getStorePrefix, type Backup, type BackupFile } from '../contract.ts';
import { STORE } from '../create/data-files.ts';
import { logGapError, splitError, type BackedUpStore, type RestorePlan } from './restore-plan.ts';
import type { Throttle } from '../create/throttle.ts';

export interface RestoreDataOptions {
  /** The data directory must exist and be empty. */
  readonly node: BackupNode;
  readonly backups: BackupStore;
  readonly plan: RestorePlan;
  readonly log: Logger;
  /** Called once the cluster's identity and map are in the data directory, before anything large is copied. */
  readonly onIdentity?: () => Promise<void>;
  /** Throttles the restore. Set when it runs alongside a live server. */
  readonly pace?: Throttle;
  readonly onProgress?: ((doneBytes: number, allBytes: number) => void) | undefined;
}

export interface RestoredStores {
  /** The shards that none of the stores holds. */
  readonly missing: readonly number[];
  /** The backups that contributed a shard. */
  readonly used: readonly Backup[];
  /** Everything acknowledged before this time is restored. */
  readonly untilMs: number;
}

type Download = (store: BackedUpStore, paths: RegExp, to: string) => Promise<void>;

/** The number of parts read and written concurrently. */
const PARTS_AT_ONCE = 4;
const TOP_FILES = /^[^/]+$/;
const STORE_FILES = new RegExp(`^${STORE}/`);
const LOG_FILES = new RegExp(`^${STORE}/(keys|wal)/`);

/** Only one additional store is on disk at a time. */
export async function restoreStores(options: RestoreDataOptions): Promise<RestoredStores> {
  const { node, plan, log } = options;
  const { dataDir } = node.config;
  const [first, ...others] = plan.stores;
  const scratch = join(dataDir, 'source');
  const download = createDownload(options);
  await download(first, TOP_FILES, dataDir);
  await options.onIdentity?.();
  await download(first, STORE_FILES, dataDir);
  const assembly = node.assembleStore(log);
  try {
    await assembly.open(first);
    for (const store of others) {
      for (const paths of [TOP_FILES, STORE_FILES]) await download(store, paths, scratch);
      await assembly.add(scratch, store);
      if (existsSync(join(scratch, ARCHIVE_MARKER)))
        await copyFile(join(scratch, ARCHIVE_MARKER), join(dataDir, ARCHIVE_MARKER));
      await rm(scratch, { recursive: true });
    }
    await rollForward(assembly, plan, download, scratch);
    const { missing, sources, stoppedMs } = assembly.describe();
    if (missing.length > 0 && (others.length > 0 || first.shards !== undefined))
      throw missingShardsError(options.backups, missing);
    await assembly.finish();
    const used = plan.stores.filter((store) => sources.has(store)).map(({ backup }) => backup);
    const baseMs = Math.min(...used.map(({ timeMs }) => timeMs));
    // The time of a stopped node's backup says nothing about its contents, so it is the last resort.
    const wholeMs = plan.stores.find(({ shards }) => shards !== undefined)?.backup.timeMs ?? 0;
    const reachedMs = Math.max(stoppedMs, wholeMs) || baseMs;
    const untilMs = plan.next ? Math.min(plan.untilMs, reachedMs) : baseMs;
    return { missing, used: [...new Set(used)], untilMs };
  } finally {
    await assembly.close();
  }
}

/** Estimates the disk space that `restoreStores` needs. A store with a damaged file list counts as empty. */
export async function estimateBytes(backups: BackupStore, plan: RestorePlan): Promise<number> {
  const measure = (stores: readonly BackedUpStore[], paths: RegExp): Promise<number[]> =>
    Promise.all(
      stores.map(async (store) =>
        ((await listStoreFiles(backups, store, paths).catch(ignoreDamage)) ?? []).reduce(
          (sum, { bytes }) => sum + bytes,
          0,
        ),
      ),
    );
  const sizes = await measure(plan.stores, STORE_FILES);
  const logs = await measure(plan.laterStores, LOG_FILES);
  const [first = 0, ...others] = sizes;
  // The first store of a cluster's backup contributes all of its shards. Per-node backups do not list theirs.
  const counts = plan.stores.map(({ shards }) => shards?.length ?? 0);
  const factor = counts[0] ? counts.reduce((sum, count) => sum + count) / counts[0] : 1;
  return first * factor + Math.max(0, ...others, ...logs);
}

/** Returns the backups from which the plan needs a damaged file list, or one of `lostParts`. */
export async function findDamagedBackups(
  backups: BackupStore,
  { stores, laterStores }: RestorePlan,
  lostParts: ReadonlySet<string>,
): Promise<Backup[]> {
  const damaged = new Set<Backup>();
  for (const store of [...stores, ...laterStores])
    for (const paths of [TOP_FILES, stores.includes(store) ? STORE_FILES : LOG_FILES]) {
      const files = await listStoreFiles(backups, store, paths).catch(ignoreDamage);
      if (files?.some(({ parts }) => parts.some((part) => lostParts.has(part))) ?? true)
        damaged.add(store.backup);
    }
  return [...damaged];
}

export function missingShardsError({ label }: BackupStore, shards: readonly number[]): ParleyError {
  return new ParleyError(
    'SHARD_UNAVAILABLE',
    `the backups in ${label} lack ${formatShards(shards)}: put the node-<number> folders of all nodes in one directory and restore from there, or select another backup with --at`,
  );
}

async function rollForward(
  assembly: StoreAssembly,
  { base, next, laterStores, untilMs }: RestorePlan,
  download: Download,
  scratch: string,
): Promise<void> {
  if (next === undefined) return;
  for (const store of laterStores) {
    for (const paths of [TOP_FILES, LOG_FILES]) await download(store, paths, scratch);
    assembly.extend(scratch, store, untilMs);
    await rm(scratch, { recursive: true });
    const { isFinal, splitMs } = assembly.describe();
    if (splitMs <= untilMs) throw splitError(base, next, splitMs);
    if (isFinal) return;
  }
  if (assembly.describe().unextended.length > 0) throw logGapError(base, next);
}

function createDownload({ backups, plan, onProgress, pace }: RestoreDataOptions): Download {
  const involved = [...new Set(plan.stores.map(({ backup }) => backup))];
  const allBytes = involved.reduce((sum, { bytes, mediaBytes }) => sum + bytes - mediaBytes, 0);
  let doneBytes = 0;
  const onPart = async (bytes: number): Promise<void> => {
    doneBytes = Math.min(doneBytes + bytes, allBytes);
    onProgress?.(doneBytes, allBytes);
    await pace?.wait(bytes);
  };
  return async (store, paths, to) => {
    const queue = await listStoreFiles(backups, store, paths);
    const folders = new Set(queue.map(({ path }) => dirname(join(to, path))));
    for (const folder of folders) await mkdir(folder, { recursive: true, mode: 0o700 });
    const work = async (): Promise<void> => {
      try {
        for (let file = queue.pop(); file !== undefined; file = queue.pop())
          await writeFile(backups, file, join(to, file.path), onPart);
      } finally {
        queue.length = 0;
      }
    };
    const workers = Array.from({ length: pace === undefined ? PARTS_AT_ONCE : 1 }, work);
    // The caller removes the directory after a failure, so no write may be in flight.
    await Promise.allSettled(workers);
    await Promise.all(workers);
    for (const folder of [...folders].flatMap((one) => [one, dirname(one)])) syncDirectory(folder);
  };
}

/** The returned paths are relative to the node's data directory. */
async function listStoreFiles(
  backups: BackupStore,
  { backup, node }: BackedUpStore,
  paths: RegExp,
): Promise<BackupFile[]> {
  const prefix = backup.stores === undefined ? '' : getStorePrefix(node);
  const found: BackupFile[] = [];
  for await (const file of backups.listFiles(backup)) {
    const path = file.path.slice(prefix.length);
    if (file.path.startsWith(prefix) && paths.test(path)) found.push({ ...file, path });
  }
  return found;
}

async function writeFile(
  backups: BackupStore,
  { path, parts }: BackupFile,
  to: string,
  onPart: (bytes: number) => Promise<void>,
): Promise<void> {
  const file = await open(to, 'w', 0o600);
  try {
    for (const part of parts) {
      const bytes = await backups.read(part, path);
      await file.writeFile(bytes);
      await onPart(bytes.length);
    }
    await file.datasync();
  } finally {
    await file.close();
  }
}

/** Yields the lines of several backups' file lists. */
export async function* listAllFiles(
  backups: BackupStore,
  of: readonly Backup[],
): AsyncGenerator<BackupFile> {
  for (const backup of new Set(of)) yield* backups.listFiles(backup);
}
