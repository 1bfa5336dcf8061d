/** Supplies the keys, the file store and the log positions with which services/recovery/backup copies and restores accounts and files. */
import { join } from 'node:path';
import {
  decodeApplied,
  decodeEpochStart,
  decodeReplaced,
  SHARD_PART,
} from '../../broker/runtime/flush/shard-meta.ts';
import { hex } from '../../core/bytes.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import type { BackupNode, BegunEpoch } from '../../services/recovery/backup/backup-node.ts';
import { createFileNameCipher } from '../../services/media/name-encryption.ts';
import { REAL_CLOCK, REAL_RANDOM } from '../../platform/system/real-time.ts';
import { type KeyEncryptionKey, openKeyFile } from '../../storage-engine/key-file.ts';
import { shardKey } from '../../storage-engine/keys.ts';
import type { Config } from '../../platform/config/config-table.ts';
import { buildDirectorySlice } from '../../platform/config/media-settings.ts';
import { divideMemory } from '../../platform/config/memory-budget.ts';
import { readCluster } from '../../platform/data-directory/cluster.ts';
import { createSecretWrap } from '../../platform/data-directory/key-wrap.ts';
import { openFileStore } from '../../services/recovery/ownership/open-file-store.ts';
import { createStoreFiles } from '../../platform/data-directory/store-storage.ts';

export function createAccountsAccess(
  config: Config,
): Pick<BackupNode, 'openKeyWrap' | 'openFileNameCipher' | 'openFiles' | 'readBegunEpoch'> {
  const readKey = (): KeyEncryptionKey =>
    openKeyFile(config.keyFile, { isDataDirectoryNew: false, random: REAL_RANDOM });
  return {
    openKeyWrap: () => createSecretWrap(readKey().secret),
    openFileNameCipher: () => createFileNameCipher(readKey().secret),
    openFiles: async () => {
      const { secret } = readKey();
      const store = await openFileStore(config, secret);
      return { store, secret: buildDirectorySlice(config, secret).secret };
    },
    readBegunEpoch: (log) => readBegunEpoch(config, readKey(), log),
  };
}

async function readBegunEpoch(
  config: Config,
  keyFile: KeyEncryptionKey,
  log: Logger,
): Promise<BegunEpoch> {
  const { clusterId, epoch, shards } = readCluster(
    config.dataDir,
    createSecretWrap(keyFile.secret),
  );
  const directory = join(config.dataDir, 'store-0');
  const { state } = createStoreFiles({
    ...config,
    ...divideMemory(config),
    directory,
    keyFile,
    log,
  });
  const starts = new Map<number, number>();
  let completeUntilMs = REAL_CLOCK.nowMs();
  await state.open();
  try {
    for (let shard = 0; shard < shards; shard++) {
      const [start, replaced, applied] = await state.getMany([
        shardKey(shard, SHARD_PART.epochStart),
        shardKey(shard, SHARD_PART.replaced),
        shardKey(shard, SHARD_PART.applied),
      ]);
      // If another survivor begins the shard, the stored start belongs to an earlier epoch.
      const isGivenUp = replaced !== undefined && decodeReplaced(replaced).index === 0;
      if (start === undefined || isGivenUp) continue;
      starts.set(shard, decodeEpochStart(start));
      completeUntilMs = Math.min(completeUntilMs, applied ? decodeApplied(applied).stampMs : 0);
    }
  } finally {
    await state.close();
  }
  return { clusterId: hex(clusterId), epoch, shards, starts, completeUntilMs };
}
