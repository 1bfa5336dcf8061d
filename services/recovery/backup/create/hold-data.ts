/** Pins a running store's files for a backup, once they contain everything that the cluster has acknowledged. */
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { ParleyError, toParleyError } from '../../../../core/errors.ts';
import { SEQUENCE_MAX } from '../../../../core/ids.ts';
import type { Plain } from '../../../../proto/codec.ts';
import type * as pb from '../../../../proto/gen/parley/admin/v1/backup_pb.ts';
import type { BrokerJournal } from '../../../../platform/broker-client/broker-queries.ts';
import { REAL_CLOCK } from '../../../../platform/system/real-time.ts';
import type { BackupSettings } from '../backup-node.ts';
import { formatShards } from './backup-plan.ts';
import { STORE } from './data-files.ts';
import { getPinnedFolder } from './pinned-data.ts';

interface RunningStore {
  /** Creates a point-in-time copy of the store's files in another directory. */
  hold(to: string): Promise<void>;
  /** Waits for the given per-shard indexes, then adds the log segments created since `hold`. */
  holdThrough(to: string, indexes: readonly number[]): Promise<void>;
  /** Returns the number of rows appended since startup. */
  getRowCount(): Promise<number>;
  /** Omits the shards that the store is still receiving or splitting, and those that have stopped. */
  listCompleteShards(): Promise<readonly number[]>;
}

export interface HoldOptions {
  readonly config: BackupSettings;
  readonly cluster: { readonly shards: number; readonly epoch: number };
  /** Undefined if this node is not a broker. */
  readonly store: RunningStore | undefined;
  /** Created on first use. */
  readonly journal: () => Promise<BrokerJournal>;
}

export async function holdData(
  options: HoldOptions,
  { shards, shardCount }: Plain<pb.HoldDataRequest>,
): Promise<Plain<pb.HoldDataResponse>> {
  const { config, store, cluster } = options;
  if (store === undefined)
    throw new ParleyError('BAD_FIELD', 'this command requires a running broker node');
  const directory = getPinnedFolder(config.dataDir);
  const to = join(directory, STORE);
  await rm(directory, { recursive: true, force: true });
  await mkdir(to, { recursive: true, mode: 0o700 });
  await store.hold(to);
  const timeMs = REAL_CLOCK.nowMs();
  await store.holdThrough(to, await readAcknowledgedIndexes(options, shards));
  const complete = await store.listCompleteShards();
  const gone = shards.filter((shard) => !complete.includes(shard) || cluster.shards !== shardCount);
  if (gone.length > 0)
    throw new ParleyError(
      'BACKEND_UNAVAILABLE',
      `${formatShards(gone)} moved or split during the backup: create the backup again`,
    );
  return { directory, timeMs };
}

/**
 * Queries each shard's leader, or only the leaders of `wanted` unless it is empty. A standalone node has everything
 * that it acknowledged, unless its logs are stored in a log engine.
 */
async function readAcknowledgedIndexes(
  { config, cluster, journal }: HoldOptions,
  wanted: readonly number[],
): Promise<readonly number[]> {
  if (config.clusterNodes.length === 0 && config.logUrl.isEmpty()) return [];
  const leaders = await journal();
  const failures = new Map<number, string>();
  const requests = Array.from({ length: cluster.shards }, async (_, shard) => {
    try {
      if (wanted.length === 0 || wanted.includes(shard))
        return (await leaders.readChanges(shard, SEQUENCE_MAX)).through;
    } catch (error) {
      failures.set(shard, toParleyError(error).message);
    }
    return 0;
  });
  const indexes = await Promise.all(requests);
  if (failures.size === 0) return indexes;
  const [cause] = failures.values();
  throw new ParleyError(
    'SHARD_UNAVAILABLE',
    `no leader confirmed the latest messages of ${formatShards([...failures.keys()].sort((a, b) => a - b))} (${cause}): run parley doctor, then create the backup again`,
  );
}
