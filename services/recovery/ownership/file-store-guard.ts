/** Keeps a node from using a file store that does not belong to its cluster. */
import { toErrorMessage } from '../../../core/errors.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import type { Database } from '../../../platform/database/database.ts';
import {
  readDatabaseOwner,
  readFileStoreOwner,
  updateDatabaseOwner,
  writeFileStoreOwner,
} from '../inventory/ownership.ts';
import { sampleFiles } from '../inventory/store-contents.ts';
import type { FileStore } from '../../media/ports.ts';
import type { Config } from '../../../platform/config/config-table.ts';
import { getFileLocation, LOCAL_FILES } from '../../../platform/config/media-settings.ts';
import { readUsedStores, recordUsedStores } from './used-stores.ts';
import {
  assertOwner,
  describeStore,
  emptyStoreError,
  outdatedStoreError,
  wrongStoreError,
} from './wrong-store.ts';

interface FileCheckOptions {
  readonly config: Config;
  readonly clusterId: string;
  readonly log: Logger;
}

/** Rejects if the store is wrong or unavailable. Claims an unowned store that matches the database. */
export async function claimFileStore(
  options: FileCheckOptions,
  files: FileStore | undefined,
  database: Database,
): Promise<void> {
  const { config, clusterId, log } = options;
  const location = getFileLocation(config);
  // Another node writes the marker before the location, so they are read in the opposite order.
  const previous = (await readDatabaseOwner(database))?.files ?? '';
  if (files === undefined) return checkWithoutStore(options, database, previous);
  const owner = await readFileStoreOwner(files);
  if (owner?.clusterId === clusterId) assertOwner(config, 'files', owner, clusterId);
  // Files that were copied by hand leave a valid marker behind.
  const isBackToLocal = location === LOCAL_FILES && ![location, ''].includes(previous);
  if (owner?.clusterId !== clusterId || isBackToLocal) {
    const found = await sampleFiles(database, files);
    if (owner !== undefined && owner.clusterId !== clusterId) {
      // Released versions let two installations share a store.
      if (found === 'missing' || found === 'none recorded')
        assertOwner(config, 'files', owner, clusterId);
      return log.warn(
        `${describeStore(config, 'files')} is shared with another installation: move to a separate one with "parley migrate"`,
      );
    }
    if (isBackToLocal && (found === 'missing' || found === 'older'))
      throw outdatedStoreError(config, 'files');
    const isUnmounted =
      found === 'none recorded' && location === config.mediaDir && previous === location;
    if (found === 'missing' || isUnmounted) throw emptyStoreError(config, 'files');
  }
  // After a rollback, the abandoned copy still has a valid marker.
  const isLeavingLocal = owner !== undefined && previous === LOCAL_FILES && location !== previous;
  if (isLeavingLocal && ['missing', 'older'].includes(await sampleFiles(database, files)))
    throw emptyStoreError(config, 'files');
  try {
    if (owner === undefined) await writeFileStoreOwner(files, { clusterId });
    if (previous !== location)
      await updateDatabaseOwner(database, (current) => ({
        clusterId,
        ...current,
        files: location,
      }));
    recordUsedStores(config.dataDir, { files: location });
  } catch (error) {
    // A full or read-only store can still serve its files.
    log.warn('cannot record the owner of the file store', { cause: toErrorMessage(error) });
  }
}

async function checkWithoutStore(
  { log }: FileCheckOptions,
  database: Database,
  previous: string,
): Promise<void> {
  if ((await sampleFiles(database, undefined)) === 'none recorded') return;
  const problem =
    'this installation has uploaded files, but this cluster node has no file store: set PARLEY_MEDIA_DIR or PARLEY_MEDIA_S3_URL, and run "parley migrate" if the files are still in a data directory';
  // A cluster that a released version left in this state must still be able to upgrade.
  if (previous === '') log.warn(problem);
  else
    throw wrongStoreError(
      'files',
      `${problem}. To continue without the files, run "parley adopt files"`,
    );
}

/** Runs before a broker can write a log engine's snapshots. It needs no database, and `StoredCluster` detects another cluster. */
export async function checkSnapshotStore(
  { config, clusterId }: FileCheckOptions,
  files: FileStore,
): Promise<void> {
  const location = getFileLocation(config);
  const owner = await readFileStoreOwner(files);
  if (owner?.clusterId === clusterId) {
    assertOwner(config, 'files', owner, clusterId);
    recordUsedStores(config.dataDir, { files: location });
  } else if (
    owner === undefined &&
    location === config.mediaDir &&
    readUsedStores(config.dataDir).files === location
  )
    throw emptyStoreError(config, 'files');
}
