/**
 * Builds one store from the stores in a backup, with the newest copy of each shard. The first store stays in place, and
 * receives the same keys from the others as in a state transfer. The unflushed entries are collected in memory and
 * written as a new log. Nothing here survives a crash, so the directory must be temporary.
 */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { RestoredReplica } from '../../broker/consensus/contract.ts';
import { SHARD_PART } from '../../broker/runtime/flush/shard-meta.ts';
import { extendReplica, getTime, isAhead } from '../../broker/runtime/log/extend-replica.ts';
import { packReplica, toEntry } from '../../broker/runtime/log/wal-records.ts';
import { writeFrames } from '../../broker/runtime/new-epoch.ts';
import { scanEntries } from '../../broker/runtime/peers/shard-content.ts';
import { StagedState } from '../../broker/runtime/peers/staged-state.ts';
import type { StoreStorage } from '../../broker/runtime/store-options.ts';
import { recoverShards, restoreShard } from '../../broker/runtime/store-recovery.ts';
import { decodeCommand } from '../../core/commands/command-codec.ts';
import { COMMAND_KIND, commandKind } from '../../core/commands/command.ts';
import { SLOT_COUNT, type ReplicaId, type ShardId } from '../../core/ids.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import { MIB } from '../../core/units.ts';
import type { StoreAssembly, StoreSource } from '../../services/recovery/backup/backup-node.ts';
import { STORE } from '../../services/recovery/backup/create/data-files.ts';
import { REAL_RANDOM } from '../../platform/system/real-time.ts';
import type { StateStore } from '../../storage-engine/contract.ts';
import { openKeyFile, type KeyEncryptionKey } from '../../storage-engine/key-file.ts';
import { KeyRing } from '../../storage-engine/key-ring.ts';
import { shardKey } from '../../storage-engine/keys.ts';
import { NodeDisk } from '../../storage-engine/node-disk.ts';
import { recoverWal } from '../../storage-engine/wal/recovery.ts';
import { WAL_DIRECTORY } from '../../storage-engine/wal/segment.ts';
import type { Config } from '../../platform/config/config-table.ts';
import { readCluster, type Cluster } from '../../platform/data-directory/cluster.ts';
import { createSecretWrap } from '../../platform/data-directory/key-wrap.ts';
import { recordSplit } from '../../platform/data-directory/shard-count.ts';
import { readCachedMap } from '../../platform/data-directory/map-cache.ts';
import { createStorage } from './recover.ts';

interface ShardCopy {
  readonly shard: number;
  /** The copy holds the slots that equal `shard` modulo this number. */
  readonly shards: number;
  readonly replica: RestoredReplica;
  readonly epochStart: number;
  readonly source: StoreSource;
  /** An extension is provisional if its log ends before the time, and may come from a node that had stopped. */
  readonly extension?: 'provisional' | 'final' | undefined;
  /** The time of the extending node's last entry in any shard, or Infinity if the extension is complete. */
  readonly stoppedMs?: number;
}

const BATCH_BYTES: number = 4 * MIB;

export class AssembledStore implements StoreAssembly {
  readonly #config: Config;
  readonly #log: Logger;
  readonly #keyFile: KeyEncryptionKey;
  readonly #cluster: Cluster;
  readonly #storage: StoreStorage;
  readonly #copies = new Map<number, ShardCopy>();
  #isChanged = false;

  /** The data directory holds the first store. */
  constructor(config: Config, log: Logger) {
    this.#config = config;
    this.#log = log;
    this.#keyFile = openKeyFile(config.keyFile, { isDataDirectoryNew: false, random: REAL_RANDOM });
    this.#cluster = readCluster(config.dataDir, createSecretWrap(this.#keyFile.secret));
    this.#storage = createStorage(config, this.#keyFile, log);
  }

  async open(source: StoreSource): Promise<void> {
    await this.#storage.state.open();
    for (const copy of await this.#readCopies(this.#storage, source))
      if (source.shards?.includes(copy.shard) === false) await this.#drop(copy);
      else this.#copies.set(copy.shard, copy);
  }

  async add(dataDir: string, source: StoreSource): Promise<void> {
    const storage = createStorage({ ...this.#config, dataDir }, this.#keyFile, this.#log);
    await storage.state.open();
    try {
      for (const copy of await this.#readCopies(storage, source)) {
        if (source.shards?.includes(copy.shard) === false) continue;
        const rivals = [...this.#copies.values()].filter((known) => overlaps(known, copy));
        if (!rivals.every((known) => isNewer(copy, known))) continue;
        for (const replaced of [...rivals, copy]) await this.#drop(replaced);
        await copyState(storage.state, this.#storage.state, copy);
        this.#copies.set(copy.shard, copy);
      }
    } finally {
      await storage.state.close();
    }
  }

  extend(dataDir: string, { node, shards, isStopped = false }: StoreSource, untilMs: number): void {
    const disk = new NodeDisk(join(dataDir, STORE));
    const keys = new KeyRing(disk, this.#keyFile, REAL_RANDOM);
    keys.open();
    const pending = [...this.#copies.values()].filter(({ extension }) => extension !== 'final');
    const all = Array.from({ length: SLOT_COUNT }, (_, shard) => shard);
    const applied = new Map(all.map((shard) => [shard, Number.MAX_SAFE_INTEGER]));
    for (const { shard, replica } of pending) applied.set(shard, replica.snapshot.index);
    const logs = recoverWal({ disk, keys, applied, replaced: new Set(all) }).shards;
    let endMs = isStopped ? 0 : Infinity;
    if (isStopped)
      for (const { log } of logs.values())
        for (const record of log) endMs = Math.max(endMs, getTime(toEntry(record)));
    const map = readCachedMap(dataDir);
    const placement = map?.epoch === this.#cluster.epoch ? map.placement : [];
    for (const copy of pending) {
      const { shard } = copy;
      const later = logs.get(shard as ShardId);
      const extend = (isCurrent: boolean): RestoredReplica | undefined =>
        later && extendReplica(copy.replica, later, { untilMs, isCurrent });
      const isConfirmed = shards?.includes(shard) === true;
      // The log does not record that a shard has moved to another node.
      const isPlaced =
        shards === undefined && (placement[shard]?.includes(node as ReplicaId) ?? true);
      const final = extend(isConfirmed);
      const replica = final ?? (isPlaced ? extend(true) : undefined);
      const stoppedMs = final ? Infinity : Math.max(copy.stoppedMs ?? 0, endMs);
      if (replica !== undefined && (final !== undefined || !isAhead(copy.replica, replica)))
        this.#copies.set(shard, {
          ...copy,
          replica,
          stoppedMs,
          extension: final ? 'final' : 'provisional',
        });
      // Between two backups of the cluster, a gap must not be hidden by a stopped node's log.
      else if (isConfirmed && copy.source.shards !== undefined)
        this.#copies.set(shard, { ...copy, extension: undefined });
    }
    this.#isChanged = true;
  }

  describe(): ReturnType<StoreAssembly['describe']> {
    const copies = [...this.#copies.values()];
    const all = Array.from({ length: this.#cluster.shards }, (_, shard) => shard);
    return {
      missing: all.filter((one) => !copies.some(({ shard, shards }) => one % shards === shard)),
      unextended: copies.filter(({ extension }) => !extension).map(({ shard }) => shard),
      isFinal: copies.every(({ extension }) => extension === 'final'),
      stoppedMs: Math.min(...copies.map(({ stoppedMs = Infinity }) => stoppedMs)),
      sources: new Set(copies.map(({ source }) => source)),
      splitMs: Math.min(...copies.map(findSplitTime)),
    };
  }

  async finish(): Promise<void> {
    if (!this.#isChanged) return;
    const storage = this.#storage;
    const batch = storage.state.newBatch();
    for (const shard of this.#copies.keys()) batch.del(shardKey(shard, SHARD_PART.replaced));
    await batch.write({ sync: true });
    await rm(join(this.#config.dataDir, STORE, WAL_DIRECTORY), { recursive: true });
    await writeFrames(storage, await storage.recover(new Map(), new Set()), this.#packLogs());
  }

  close(): Promise<void> {
    return this.#storage.state.close();
  }

  *#packLogs(): Generator<ArrayBuffer> {
    for (const { shard, replica } of this.#copies.values()) yield* packReplica(shard, replica);
  }

  async #readCopies(storage: StoreStorage, source: StoreSource): Promise<readonly ShardCopy[]> {
    const { shards, initialShards = shards } = this.#cluster;
    const replica = source.node as ReplicaId;
    const { found, recovery, lacking } = await recoverShards({
      ...{ storage, replica, initialShards, nodes: [replica], isJoining: false },
      places: Array.from({ length: shards }, () => [replica]),
    });
    recordSplit(this.#cluster, found.length, { dataDir: this.#config.dataDir, log: this.#log });
    return found.flatMap((stored, shard) => {
      if (lacking.has(shard)) return [];
      const { modulus, epochStart } = stored;
      return {
        shard,
        shards: modulus,
        epochStart,
        source,
        replica: restoreShard(shard, stored, recovery),
      };
    });
  }

  async #drop(copy: ShardCopy): Promise<void> {
    this.#isChanged = true;
    this.#copies.delete(copy.shard);
    await new StagedState(this.#storage.state, copy).drop(copy.shards);
  }
}

function overlaps(a: ShardCopy, b: ShardCopy): boolean {
  return (a.shard - b.shard) % Math.min(a.shards, b.shards) === 0;
}

function isNewer(a: ShardCopy, b: ShardCopy): boolean {
  return a.shards === b.shards ? isAhead(a.replica, b.replica) : a.shards > b.shards;
}

/** Returns Infinity unless the copy's log splits it. */
function findSplitTime({ replica, shards, epochStart }: ShardCopy): number {
  const split = replica.entries.find(({ kind, index, payload }) => {
    if (kind !== 'command' || commandKind(payload) !== COMMAND_KIND.split) return false;
    const command = decodeCommand(payload);
    return index > epochStart && command.kind === COMMAND_KIND.split && command.shards > shards;
  });
  return split === undefined ? Infinity : getTime(split);
}

async function copyState(from: StateStore, to: StateStore, copy: ShardCopy): Promise<void> {
  let [batch, bytes] = [to.newBatch(), 0];
  for await (const entries of scanEntries(from, copy))
    for (const { key, value } of entries) {
      batch.put(key, value);
      bytes += key.length + value.length;
      if (bytes < BATCH_BYTES) continue;
      await batch.write({ sync: true });
      [batch, bytes] = [to.newBatch(), 0];
    }
  const key = shardKey(copy.shard, SHARD_PART.applied);
  const applied = await from.get(key);
  if (applied !== undefined) batch.put(key, applied);
  if (batch.operations > 0) await batch.write({ sync: true });
}
