/** The source of a backup: a point-in-time view of the data directory, whether or not a server is running on it. */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { existsSync } from 'node:fs';
import { ParleyError } from '../../../../core/errors.ts';
import { REAL_CLOCK } from '../../../../platform/system/real-time.ts';
import { listConversationFiles } from './data-files.ts';
import { pinFiles, isSegment } from './pin-files.ts';
import { BACKUP_FOLDER } from '../store/open-backups.ts';
import type { BackupNode } from '../backup-node.ts';
import type { Backup } from '../contract.ts';

interface PinnedData {
  /** Contains `store-0`, like the data directory. */
  readonly directory: string;
  /** Everything acknowledged before this time is included. */
  readonly timeMs: number;
  readonly origin: NonNullable<Backup['origin']>;
  release(): Promise<void>;
}

export type PinnedStore = PinnedData & Awaited<ReturnType<typeof listConversationFiles>>;

/** The shards that must be complete and up to date, and the number of shards that the cluster must have. */
interface Requirement {
  readonly shards: readonly number[];
  readonly shardCount: number;
}

/** Returns the folder where the data is pinned. If the server is running, it pins the data. Otherwise this process does. */
export function getPinnedFolder(dataDir: string): string {
  return join(dataDir, BACKUP_FOLDER, 'held');
}

/** The caller must hold the backup lock. */
export async function pinStore(node: BackupNode, required?: Requirement): Promise<PinnedStore> {
  const pinned = await pinData(node, required);
  try {
    return { ...pinned, ...(await listConversationFiles(pinned.directory, node.config)) };
  } catch (error) {
    await pinned.release();
    throw error;
  }
}

export function assertInitialized(node: BackupNode): void {
  const { dataDir } = node.config;
  if (!existsSync(join(dataDir, node.clusterFile)))
    throw new ParleyError(
      'BAD_FIELD',
      `${dataDir} is not an initialized data directory: specify one with --data-dir or PARLEY_DATA_DIR`,
    );
}

function pinData(node: BackupNode, required: Requirement | undefined): Promise<PinnedData> {
  return node.withAdmin(async (admin) => {
    if (required === undefined && !(await admin.getStatus({})).running) return pinStoppedData(node);
    const { directory, timeMs } = await admin.holdData(required ?? {});
    // Reconnect, because the server may have stopped or restarted in the meantime.
    const release = (): Promise<void> =>
      node.withAdmin((now) => ignoreFailure(now.releaseData({})));
    return { directory, timeMs, origin: 'running', release };
  });
}

async function ignoreFailure(answer: Promise<unknown>): Promise<void> {
  await answer.catch(() => undefined);
}

async function pinStoppedData(node: BackupNode): Promise<PinnedData> {
  const { dataDir } = node.config;
  const directory = getPinnedFolder(dataDir);
  const data = node.takeDataDirectory();
  try {
    await rm(directory, { recursive: true, force: true });
    const [from, to] = [join(dataDir, 'store-0'), join(directory, 'store-0')];
    await pinFiles(join(from, 'keys'), join(to, 'keys'));
    await pinFiles(join(from, 'wal'), join(to, 'wal'), isSegment);
    await pinFiles(join(from, 'state'), join(to, 'state'), isStateFile);
  } finally {
    data.release();
  }
  const release = (): Promise<void> => rm(directory, { recursive: true, force: true });
  const origin = node.config.clusterNodes.length > 0 ? 'stoppedNode' : 'stoppedServer';
  return { directory, timeMs: REAL_CLOCK.nowMs(), origin, release };
}

/** Returns true for all RocksDB files except the lock file and info logs. */
function isStateFile(name: string): boolean {
  return name !== 'LOCK' && !name.startsWith('LOG');
}
