/** Reads the archive stubs in a pinned or restored data directory, without changing its files. */
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { scanStubs } from '../../../../broker/runtime/archive/stub-scan.ts';
import { NOOP_LOGGER } from '../../../../core/monitoring/observe.ts';
import { MIB } from '../../../../core/units.ts';
import type { OpenedStubs } from '../store/archive-pages.ts';
import { STORE } from './data-files.ts';
import { pinFiles } from './pin-files.ts';
import { REAL_RANDOM } from '../../../../platform/system/real-time.ts';
import { openKeyFile } from '../../../../storage-engine/key-file.ts';
import { createStoreFiles } from '../../../../platform/data-directory/store-storage.ts';

const IMMUTABLE = /\.(sst|blob)$/;

/** Opens a temporary clone, because opening a state store writes to it. */
export async function openStubs(dataDir: string, keyPath: string): Promise<OpenedStubs> {
  const keyFile = openKeyFile(keyPath, { isDataDirectoryNew: false, random: REAL_RANDOM });
  const directory = await mkdtemp(join(dataDir, 'stubs-'));
  const { state } = createStoreFiles({
    directory,
    keyFile,
    stateCacheBytes: 8 * MIB,
    log: NOOP_LOGGER,
  });
  const close = async (): Promise<void> => {
    await state.close();
    await rm(directory, { recursive: true, force: true });
  };
  try {
    for (const folder of ['keys', 'state']) {
      const [from, to] = [join(dataDir, STORE, folder), join(directory, folder)];
      await pinFiles(from, to, (name) => IMMUTABLE.test(name));
      await cp(from, to, { recursive: true, filter: (path) => !IMMUTABLE.test(path) });
    }
    await state.open();
  } catch (error) {
    await close();
    throw error;
  }
  return { scan: (shard, shards) => scanStubs(state, { shard, shards }), close };
}
