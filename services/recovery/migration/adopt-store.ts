/** `parley adopt`: makes the configured database or file store this installation's own, whatever it contains. */
import {
  readDatabaseOwner,
  writeDatabaseOwner,
  writeFileStoreOwner,
} from '../inventory/ownership.ts';
import { inspectDatabase } from '../inventory/store-contents.ts';
import { hasEmbeddedDatabase, recordUsedDatabase } from '../ownership/database-guard.ts';
import type { Config } from '../../../platform/config/config-table.ts';
import { getFileLocation } from '../../../platform/config/media-settings.ts';
import { KnownWrites } from '../losses/known-writes.ts';
import { openFileStore } from '../ownership/open-file-store.ts';
import { recordUsedStores } from '../ownership/used-stores.ts';
import { otherKeyError, type StoreName } from '../ownership/wrong-store.ts';
import { withConfiguredDatabase, withStoppedNode, type StoppedNode } from './stopped-node.ts';

export function adoptStore(config: Config, store: StoreName): Promise<void> {
  return withStoppedNode(config, store === 'database' ? adoptDatabase : adoptFiles);
}

async function adoptDatabase({ config, clusterId, wrap }: StoppedNode): Promise<void> {
  await withConfiguredDatabase(config, async (database) => {
    if ((await inspectDatabase(database, wrap)) === 'other key') throw otherKeyError(config);
    recordUsedDatabase(config, await readDatabaseOwner(database));
    await writeDatabaseOwner(database, { clusterId });
  });
  await new KnownWrites(config.dataDir).load().update({ isAdopted: true }).save();
}

async function adoptFiles({ config, clusterId, secret }: StoppedNode): Promise<void> {
  const store = await openFileStore(config, secret);
  if (store) await writeFileStoreOwner(store, { clusterId });
  const files = getFileLocation(config);
  recordUsedStores(config.dataDir, { files });
  await new KnownWrites(config.dataDir).load().update({ files: [] }).save();
  if (config.postgresUrl.isEmpty() && !hasEmbeddedDatabase(config)) return;
  await withConfiguredDatabase(config, async (database) => {
    const owner = await readDatabaseOwner(database);
    if (owner?.clusterId === clusterId) await writeDatabaseOwner(database, { ...owner, files });
  });
}
