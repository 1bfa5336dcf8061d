/** Opens the files of one store. Used by the store thread and by `parley recover`. */
import type { StoreStorage } from '../../broker/runtime/store-options.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import type { WalRecovery } from '../../storage-engine/contract.ts';
import type { KeyEncryptionKey } from '../../storage-engine/key-file.ts';
import { KeyRing, type DataKey } from '../../storage-engine/key-ring.ts';
import { NodeDisk } from '../../storage-engine/node-disk.ts';
import { RocksStateStore } from '../../storage-engine/rocks-state-store.ts';
import { loadRocks } from '../../storage-engine/rocks.ts';
import { DiskLog } from '../../storage-engine/wal/disk-log.ts';
import { recoverWal } from '../../storage-engine/wal/recovery.ts';
import { REAL_CLOCK, REAL_RANDOM } from '../system/real-time.ts';
import { getPoolSizes } from '../system/pool-sizes.ts';

interface StoreFiles extends Pick<StoreStorage, 'recover' | 'openLog'> {
  readonly state: RocksStateStore;
  /** Creates a new log key for this process. Removes keys that are no longer used by any data. */
  readonly createLogKey: (recovery: WalRecovery) => DataKey;
}

interface StoreFilesOptions {
  readonly directory: string;
  readonly keyFile: KeyEncryptionKey;
  readonly stateCacheBytes: number;
  readonly writeBufferBytes?: number;
  readonly log: Logger;
}

/** Does not open any files yet. */
export function createStoreFiles(options: StoreFilesOptions): StoreFiles {
  const { directory, keyFile, stateCacheBytes, log } = options;
  const disk = new NodeDisk(directory);
  const keys = new KeyRing(disk, keyFile, REAL_RANDOM);
  const state = new RocksStateStore({
    openRocks: loadRocks(),
    path: `${directory}/state`,
    keys,
    // Create the key while holding the kernel-level file lock, because another process that is starting up could be
    // creating keys in the same directory.
    createDataKey: () => {
      keys.open();
      return keys.create('state', REAL_CLOCK.nowMs());
    },
    cacheBytes: stateCacheBytes,
    writeBufferBytes: options.writeBufferBytes,
    compactionThreads: getPoolSizes().compactionThreads,
    onMigrate: () => {
      log.warn(
        'converting a state store from an older version: it is copied and verified, then the old files are removed; older versions can no longer open it',
        { file: `${directory}/state` },
      );
    },
  });
  return {
    state,
    recover: (applied, replaced) => recoverWal({ disk, keys, applied, replaced }),
    openLog: (after) => DiskLog.open({ disk, keys }, after),
    createLogKey: (recovery) => {
      const key = keys.create('wal', REAL_CLOCK.nowMs());
      keys.retain('wal', new Set([...recovery.keyNumbers, key.number]));
      return key;
    },
  };
}
