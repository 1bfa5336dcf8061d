/**
 * `parley restore --dry-run`: runs the real restore in a temporary folder, against stand-ins for the database, the file
 * store and Cassandra. The result applies to a restore after the nodes are stopped and their data is moved aside.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { ParleyError } from '../../../../core/errors.ts';
import type { DatabaseTarget } from '../../../../platform/database/database-target.ts';
import { getDiskSpace } from '../../../../platform/system/disk-usage.ts';
import type { BackupNode, BackupSettings } from '../backup-node.ts';
import type { BackupStore } from '../store/backup-store.ts';
import { withDryRunFolder } from './dry-run-folder.ts';
import { copyDatabase, discardFileWrites, discardHistoryWrites } from './dry-run-stores.ts';
import { assertTemporaryTables } from './restore-database-checks.ts';
import { formatTime, type RestorePlan } from './restore-plan.ts';
import {
  assertDiskSpace,
  checkAndPlan,
  restoreEverything,
  type RestoreOptions,
  type RestoreResult,
} from './restore.ts';
import { withDatabase } from '../create/stored-accounts.ts';

interface DryRunOptions extends RestoreOptions {
  /** Must end the process, because PostgreSQL and RocksDB cannot be interrupted. The folder is then removed as after a kill. */
  readonly onDiskLow: (error: ParleyError) => void;
}

const DISK_POLL_MS = 100;
/** The distance to keep from the point at which the server rejects messages. */
const MARGIN_BYTES = 256e6;

export async function dryRunRestore(given: DryRunOptions): Promise<RestoreResult> {
  // A later backup would make the copy of the database look outdated.
  const options = { ...given, backups: await given.backups.withoutNewBackups() };
  const { config } = options.node;
  const plan = await checkAndPlan(options);
  return withDryRunFolder(config.dataDir, async (folder) => {
    const watch = setInterval(
      () => void assertReserve(config, 0).catch(options.onDiskLow),
      DISK_POLL_MS,
    );
    try {
      await assertReserve(config, await assertDiskSpace(options, plan));
      return await restoreInFolder(options, plan, folder);
    } finally {
      clearInterval(watch);
      await assertNotPruned(options.backups, plan);
    }
  });
}

async function restoreInFolder(
  options: RestoreOptions,
  plan: RestorePlan,
  folder: string,
): Promise<RestoreResult> {
  const live = options.node;
  const { target, close } = await live.startTemporaryDatabase(folder);
  try {
    const node = isolateNode(live.at(join(folder, 'data')), target);
    mkdirSync(node.config.dataDir, { mode: 0o700 });
    if (!live.config.postgresUrl.isEmpty()) {
      options.startStage?.('Copying the database');
      await withDatabase(live, async (from) => {
        await assertTemporaryTables(from);
        await withDatabase(node, (to) => copyDatabase({ from, to }));
      });
    }
    return await restoreEverything({ ...options, node }, plan);
  } finally {
    await close();
  }
}

function isolateNode(node: BackupNode, target: DatabaseTarget): BackupNode {
  return {
    ...node,
    at: (dataDir) => isolateNode(node.at(dataDir), target),
    openAccountsDatabase: async () => ({ target, close: () => Promise.resolve() }),
    openFiles: async () => {
      const { store, secret } = await node.openFiles();
      return { store: store && discardFileWrites(store), secret };
    },
    openHistory: async () => {
      const table = await node.openHistory({ createsSchema: false });
      return table && discardHistoryWrites(table);
    },
  };
}

async function assertReserve(config: BackupSettings, bytes: number): Promise<void> {
  const { freeBytes, totalBytes } = await getDiskSpace(config.dataDir);
  const keptBytes = (totalBytes * 1.5 * config.diskFreePercentMin) / 100 + MARGIN_BYTES;
  if (freeBytes - bytes > keptBytes) return;
  throw new ParleyError(
    'BACKEND_UNAVAILABLE',
    `the dry run would leave less than ${Math.ceil(keptBytes / 1e6)} MB free for the server in ${config.dataDir}: free some space, or run it on another machine with the same settings and key file`,
  );
}

/** Pruned parts would look like damage. Pruning removes a manifest before its parts, so a check afterwards is enough. */
async function assertNotPruned(backups: BackupStore, plan: RestorePlan): Promise<void> {
  const remaining = new Set((await backups.list()).backups.map(({ id }) => id));
  const read = [...plan.stores, ...plan.laterStores].map(({ backup }) => backup);
  const pruned = [...read, plan.lastWithAccounts ?? plan.base].find(({ id }) => !remaining.has(id));
  if (pruned !== undefined)
    throw new ParleyError(
      'BACKEND_UNAVAILABLE',
      `the backup from ${formatTime(pruned.timeMs)} was pruned during the dry run: check "parley backup list", and repeat the command`,
    );
}
