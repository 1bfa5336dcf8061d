/**
 * `parley recover` starts a new epoch for a stopped node's data. It is used after restoring an older backup or losing a
 * majority of the nodes. Devices then discard their positions in the old logs and fetch their lists again.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { PackedConversationMachine } from '../../broker/conversation/machine.ts';
import { beginEpoch } from '../../broker/runtime/new-epoch.ts';
import { allocateSharedChunk } from '../../core/bytes.ts';
import { placeShards, findSurvivors } from '../../broker/placement/replica-placement.ts';
import { ParleyError } from '../../core/errors.ts';
import type { ReplicaId } from '../../core/ids.ts';
import type { Logger } from '../../core/observe.ts';
import { openKeyFile } from '../../storage-engine/key-file.ts';
import { NodeDisk } from '../../storage-engine/node-disk.ts';
import { LocalWal } from '../../storage-engine/wal/local-wal.ts';
import { WAL_OPTIONS, WalWriter } from '../../storage-engine/wal/wal-writer.ts';
import { CLUSTER_FILE, RECOVERING_FILE, readCluster, startNewEpoch } from '../storage/cluster.ts';
import { hasRole } from '../config/config.ts';
import type { Config } from '../config/config-table.ts';
import { lockDataDirectory } from '../storage/data-directory.ts';
import { pinNodeNumber } from './cluster-discovery.ts';
import { getBrokers, type ClusterMap } from '../../broker/placement/cluster-map.ts';
import { MAP_FILE, readCachedMap } from './map-cache.ts';
import { getConfiguredList } from '../config/node-lists.ts';
import { createSecretWrap } from '../storage/key-wrap.ts';
import { REAL_CLOCK, REAL_RANDOM } from '../../services/system/real-time.ts';
import { createStoreFiles } from '../storage/store-storage.ts';
import { checkUsedParts } from '../storage/used-parts.ts';

/**
 * How far an operator-supplied epoch may be from the current time. This catches typos and epochs left over from an
 * earlier recovery.
 */
const EPOCH_GOOD_S = 24 * 3600;

export interface RecoverResult {
  readonly epoch: number;
  /** The nodes that are no longer voters. */
  readonly left: readonly number[];
}

interface RecoverOptions {
  /** If true, gives up any data that only exists on other nodes. */
  readonly isForced: boolean;
  /** The nodes to recover together, used when no single node has all the data. If empty, only this node is recovered. */
  readonly survivors: readonly number[];
  /** The new epoch, which must be the same for all survivors. */
  readonly epoch?: number | undefined;
  readonly log: Logger;
}

/**
 * A new epoch must start on the node's own logs. If an engine were configured, another node starting without data would
 * restore the old epoch from the engine's snapshots.
 */
export function assertNoLogEngine({ logUrl }: Config): void {
  if (logUrl.isEmpty()) return;
  throw new ParleyError(
    'BAD_FIELD',
    'this starts a new epoch with logs stored on the nodes: first remove PARLEY_LOG_URL from the settings of all nodes. If only disks were lost, you do not need this command: start the nodes with empty data directories, and they recover from the log engine and the snapshots',
  );
}

/** Fails if a server is currently using the data directory. */
export async function recoverNode(
  config: Config,
  { isForced, survivors, epoch: given, log }: RecoverOptions,
): Promise<RecoverResult> {
  const { dataDir } = config;
  if (!existsSync(join(dataDir, CLUSTER_FILE)))
    throw new ParleyError(
      'BAD_FIELD',
      `${dataDir} is not an initialized data directory: specify one with --data-dir or PARLEY_DATA_DIR`,
    );
  if (!hasRole(config, 'broker'))
    throw new ParleyError(
      'BAD_FIELD',
      'this node stores no conversations: recover the nodes in PARLEY_CLUSTER_NODES, then restart this node',
    );
  const data = lockDataDirectory(dataDir);
  try {
    const keyFile = openKeyFile(config.keyFile, { isDataDirectoryNew: false, random: REAL_RANDOM });
    const wrap = createSecretWrap(keyFile.secret);
    pinNodeNumber(dataDir, config.nodeId);
    checkUsedParts(dataDir);
    const old = readCluster(dataDir, wrap);
    const isBegun = existsSync(join(dataDir, RECOVERING_FILE));
    const cached = readCachedMap(dataDir);
    const map = isBegun || cached?.epoch === old.epoch ? cached : undefined;
    const beginners = assignShards(config, old.shards, survivors, map);
    if (map !== undefined && survivors.length > 0)
      log.warn(
        `all survivors must report the same cluster map version: if they differ, copy the newest ${MAP_FILE} to the others before you pass --epoch`,
        { version: map.version },
      );
    const epoch = chooseEpoch({ old: old.epoch, given, isShared: survivors.length > 0, isBegun });
    const directory = join(dataDir, 'store-0');
    const files = createStoreFiles({ ...config, directory, keyFile, log });
    const { left } = await startNewEpoch({ dataDir, cluster: { ...old, epoch }, wrap }, (onBegin) =>
      beginEpoch({
        storage: {
          ...files,
          openWal: (recovery, listener) => {
            const writer = new WalWriter({
              disk: new NodeDisk(directory),
              key: files.createLogKey(recovery),
              tail: recovery.tail,
              clock: REAL_CLOCK,
              options: { ...WAL_OPTIONS, segmentBytes: config.walSegmentBytes, reserveBytes: 0 },
            });
            writer.start();
            return new LocalWal({ writer, listener, defer: setImmediate });
          },
        },
        beginners,
        // Each node holds one replica of a shard, and the replica ID is the node's number.
        replica: config.nodeId as ReplicaId,
        epoch,
        isForced,
        createMachine: () => new PackedConversationMachine({ newChunk: allocateSharedChunk }),
        onBegin,
      }),
    );
    return { epoch, left };
  } finally {
    data.release();
  }
}

interface EpochOptions {
  readonly old: number;
  readonly given: number | undefined;
  /** True if several nodes must agree on the same epoch. */
  readonly isShared: boolean;
  /** True if an earlier run of this command was interrupted, possibly just before it finished. */
  readonly isBegun: boolean;
}

/**
 * Epochs are derived from the clock, because the same backup may be restored twice and the new epoch must be one that
 * devices have never seen.
 */
function chooseEpoch({ old, given, isShared, isBegun }: EpochOptions): number {
  const fresh = Math.max(Math.floor(REAL_CLOCK.nowMs() / 1000), old + 1);
  if (given === undefined && !isShared) return fresh;
  if (given === old && isBegun) return old;
  if (given === old)
    throw new ParleyError('BAD_FIELD', `this node has already started epoch ${old}: nothing to do`);
  if (given !== undefined && given > old && Math.abs(given - fresh) <= EPOCH_GOOD_S) return given;
  throw new ParleyError(
    'BAD_FIELD',
    `all surviving nodes must use the same new epoch, unique to this recovery: add --epoch ${fresh} here and on the others. Each shard continues from one of them, so they should be nodes that were last running together`,
  );
}

/** Returns the node that takes over each shard. Every survivor computes the same result from the same map or node list. */
function assignShards(
  config: Config,
  shards: number,
  survivors: readonly number[],
  map: ClusterMap | undefined,
): readonly ReplicaId[] {
  const { nodeId, clusterReplicas: replicas } = config;
  if (survivors.length === 0) return Array.from({ length: shards }, () => nodeId as ReplicaId);
  const nodes = getBrokers(map?.members ?? getConfiguredList(config).nodes);
  const unknown = survivors.filter((node) => !nodes.some((known) => known === node));
  if (unknown.length > 0 || !survivors.includes(nodeId))
    throw new ParleyError(
      'BAD_FIELD',
      `--survivors must include this node (${nodeId}) and only nodes in PARLEY_CLUSTER_NODES, which must still list the lost nodes`,
    );
  const places = map?.placement ?? placeShards({ shards, nodes, replicas });
  const beginners = findSurvivors(places, survivors as readonly ReplicaId[]);
  const lost = [...beginners.keys()].filter((shard) => beginners[shard] === undefined);
  if (lost.length > 0)
    throw new ParleyError(
      'SHARD_UNAVAILABLE',
      `none of these nodes stores shard ${lost.join(', ')}: bring back another node, or restore the nodes from backups`,
    );
  return beginners.filter((node) => node !== undefined);
}
