/** Opens the conversations in a restored data directory without starting a server. It does not serve clients or send anything. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { MessageChannel, type MessagePort, type Worker } from 'node:worker_threads';
import type { ShardReport } from '../../broker/runtime/peers/store-report.ts';
import { getSlot } from '../../core/ids.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import type { Stores } from '../../api/store-client/stores.ts';
import { openKeyFile } from '../../storage-engine/key-file.ts';
import { BrokerClient } from '../../platform/broker-client/broker-client.ts';
import { readCluster } from '../../platform/data-directory/cluster.ts';
import type { Config } from '../../platform/config/config-table.ts';
import { createSecretWrap } from '../../platform/data-directory/key-wrap.ts';
import { MainStores } from '../../cluster/links/main-stores.ts';
import { buildStoreOptions } from '../threads/node-options.ts';
import { REAL_RANDOM } from '../../platform/system/real-time.ts';
import { markTransferable } from '../../cluster/links/rpc.ts';
import { spawnThread } from '../threads/spawn.ts';
import { startStore } from '../threads/start-store.ts';
import type { StoreCalls } from '../threads/store-host.ts';
import { MIB } from '../../core/units.ts';
import { STORE } from '../../services/recovery/backup/create/data-files.ts';

/** Keep the cache small, because the data is only read once and the memory is better left to the running server. */
const CACHE_BYTES: number = 8 * MIB;
const POLL_MS = 20;

export class RestoredStore {
  readonly shards: number;
  readonly broker: BrokerClient;
  readonly #stores: Stores;
  readonly #calls: StoreCalls;
  readonly #worker: Worker;
  readonly #ownShards: ReadonlySet<number>;
  readonly #isIsolated: boolean;

  private constructor(parts: {
    readonly shards: readonly ShardReport[];
    readonly isIsolated: boolean;
    readonly stores: Stores;
    readonly calls: StoreCalls;
    readonly worker: Worker;
  }) {
    this.shards = parts.shards.length;
    // A replica that waits for its state belongs to another survivor of a recovery.
    const own = parts.shards.filter(({ isPassive }) => isPassive !== true);
    this.#ownShards = new Set(own.map(({ shard }) => shard));
    this.#isIsolated = parts.isIsolated;
    this.#stores = parts.stores;
    this.#calls = parts.calls;
    this.#worker = parts.worker;
    this.broker = new BrokerClient(parts.stores);
  }

  /** An isolated store can be changed. It leaves its members, settings and expired messages to the server. */
  static async open(
    config: Config,
    log: Logger,
    { isIsolated = false } = {},
  ): Promise<RestoredStore> {
    const keyFile = openKeyFile(config.keyFile, { isDataDirectoryNew: false, random: REAL_RANDOM });
    const cluster = readCluster(config.dataDir, createSecretWrap(keyFile.secret));
    const options = buildStoreOptions({ config, cluster, keyFile, isJoining: false });
    // Calls to a failed thread would never return. The process has no other work to do, so exit.
    const onFatal = (code: number): void => process.exit(code);
    const watch = { log, onFatal, onExit: onFatal };
    const { worker, calls } = startStore({
      options: {
        ...options,
        directory: join(config.dataDir, STORE),
        stateCacheBytes: CACHE_BYTES,
        logLevel: isIsolated ? 'error' : options.logLevel,
        history: { ...options.history, mode: 'read' },
        // Disable retention, because messages that would be expired by now were still valid when the backup was taken.
        limits: {
          ...options.limits,
          historyMs: 0,
          undeliveredMs: 0,
          isIsolated,
          awaitsHolds: isIsolated,
        },
      },
      spawn: (name, workerData, transferList) =>
        spawnThread({ name, workerData, transferList }, watch),
      log,
    });
    await calls.open();
    await calls.start();
    if (isIsolated) await waitForOwnShards(calls);
    const connectStore = async (port: MessagePort): Promise<void> =>
      calls.connect(markTransferable(port));
    const { port1: port, port2 } = new MessageChannel();
    await connectStore(port2);
    const stores = new MainStores({ log, cluster, port, nodes: [config.nodeId], connectStore });
    stores.start();
    return new RestoredStore({
      shards: (await calls.report()).shards,
      isIsolated,
      stores,
      calls,
      worker,
    });
  }

  isLocal(key: Uint8Array): boolean {
    return this.#ownShards.has(getSlot(key) % this.shards);
  }

  flush(): Promise<void> {
    return this.#calls.flush();
  }

  async close(): Promise<void> {
    this.#stores.stop();
    // The server that starts next may be of the previous version, which cannot apply a restore's commands from the log.
    if (this.#isIsolated) await this.flush();
    await this.#calls.stop();
    this.#worker.removeAllListeners('exit');
    await this.#worker.terminate();
  }
}

/** This store is the only voter of its shards, so each leads once it has replayed its log and finished any split. */
async function waitForOwnShards(calls: StoreCalls): Promise<void> {
  const isSettled = ({ isLeading, isSplitting, isPassive, hasFailed }: ShardReport): boolean =>
    hasFailed || isPassive === true || (isLeading && isSplitting !== true);
  while (!(await calls.report()).shards.every(isSettled)) await sleep(POLL_MS);
}
