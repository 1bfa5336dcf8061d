/** Opens the conversations in a restored data directory without starting a server. It does not serve clients or send anything. */
import { join } from 'node:path';
import { MessageChannel, type MessagePort, type Worker } from 'node:worker_threads';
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

export class RestoredStore {
  readonly shards: number;
  readonly broker: BrokerClient;
  readonly #stores: Stores;
  readonly #calls: StoreCalls;
  readonly #worker: Worker;

  private constructor(parts: {
    readonly shards: number;
    readonly stores: Stores;
    readonly calls: StoreCalls;
    readonly worker: Worker;
  }) {
    this.shards = parts.shards;
    this.#stores = parts.stores;
    this.#calls = parts.calls;
    this.#worker = parts.worker;
    this.broker = new BrokerClient(parts.stores);
  }

  static async open(config: Config, log: Logger): Promise<RestoredStore> {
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
        history: { ...options.history, mode: 'read' },
        // Disable retention, because messages that would be expired by now were still valid when the backup was taken.
        limits: { ...options.limits, historyMs: 0, undeliveredMs: 0 },
      },
      spawn: (name, workerData, transferList) =>
        spawnThread({ name, workerData, transferList }, watch),
      log,
    });
    await calls.open();
    await calls.start();
    const connectStore = async (port: MessagePort): Promise<void> =>
      calls.connect(markTransferable(port));
    const { port1: port, port2 } = new MessageChannel();
    await connectStore(port2);
    const stores = new MainStores({ log, cluster, port, nodes: [config.nodeId], connectStore });
    stores.start();
    return new RestoredStore({
      shards: (await calls.report()).shards.length,
      stores,
      calls,
      worker,
    });
  }

  async close(): Promise<void> {
    this.#stores.stop();
    await this.#calls.stop();
    this.#worker.removeAllListeners('exit');
    await this.#worker.terminate();
  }
}
