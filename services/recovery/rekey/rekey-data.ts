/**
 * Writes the database and the uploaded files under a new key. The restore runs on a temporary PostgreSQL, because an update
 * would leave the old ciphertext in dead rows and in the WAL. Files are encrypted again as the restore writes them.
 */
import { existsSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { hex } from '../../../core/bytes.ts';
import { ParleyError } from '../../../core/errors.ts';
import type { DatabaseTarget } from '../../../platform/database/database-target.ts';
import type { FileStore } from '../../media/ports.ts';
import type { BackupNode } from '../backup/backup-node.ts';
import { withDatabase } from '../backup/create/stored-accounts.ts';
import { forwardFileStore } from '../backup/restore/forward-file-store.ts';
import { throwUnreadableStore } from '../backup/restore/restore-database-checks.ts';
import { throwStoreError } from '../backup/restore/restore-files.ts';
import {
  type Owner,
  readDatabaseOwner,
  readFileStoreOwner,
  writeDatabaseOwner,
  writeFileStoreOwner,
} from '../inventory/ownership.ts';
import { inspectDatabase } from '../inventory/store-contents.ts';
import type { DataReport, RekeyNodes, RekeyProgress, StagedData } from './contract.ts';
import { rekeyTables } from './rekey-tables.ts';

const FOLDER = 'old-database';
const SEARCH_NOTE =
  'The server builds a new search index. Delete the old one in OpenSearch, because the old key reveals its words.';

/** Rejects unless the external database and file store are empty, or hold only what an interrupted run with the same key wrote. */
export async function assertDataStoresEmpty({ to, runId }: RekeyNodes): Promise<void> {
  if (!to.hasAccounts) return;
  const { postgresUrl, mediaDir, mediaS3Url } = to.config;
  const isOwn = (owner: Owner | undefined): boolean =>
    owner?.state === 'incomplete' && owner.migrationId === runId;
  if (!postgresUrl.isEmpty())
    await withDatabase(to, async (database) => {
      const owner = await readDatabaseOwner(database);
      if (isOwn(owner)) return;
      if (owner !== undefined || (await inspectDatabase(database, to.openKeyWrap())) !== 'empty')
        throw usedStoreError('database', 'PARLEY_POSTGRES_URL');
    });
  if (mediaDir === '' && mediaS3Url.isEmpty()) return;
  const { store } = await to.openFiles();
  const owner = store && (await readFileStoreOwner(store).catch(throwUnreadableStore));
  if (isOwn(owner)) return;
  if (!mediaS3Url.isEmpty()) {
    if (owner !== undefined) throw usedStoreError('bucket', 'PARLEY_MEDIA_S3_URL');
  } else if (existsSync(mediaDir) && readdirSync(mediaDir).some((name) => name !== 'lost+found'))
    throw usedStoreError('directory', 'PARLEY_MEDIA_DIR');
}

export async function stageData(nodes: RekeyNodes, progress: RekeyProgress): Promise<StagedData> {
  const { from, to } = nodes;
  if (!from.hasAccounts)
    return {
      node: from,
      write: () => Promise.resolve({ secrets: [], notes: [] }),
      close: () => Promise.resolve(),
    };
  const folder = join(to.config.dataDir, FOLDER);
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const { store } = await to.openFiles();
  const database = await from.startTemporaryDatabase(folder);
  const node = stageNode(from, database.target, store && markOnFirstWrite(store, nodes));
  let closed: Promise<void> | undefined;
  const close = (): Promise<void> =>
    (closed ??= database.close().then(() => rmSync(folder, { recursive: true, force: true })));
  return { node, close, write: () => writeData(nodes, { node, close }, progress) };
}

/** The node reads the backup's files with the old key, and writes them to a store that has the new key. */
function stageNode(
  node: BackupNode,
  target: DatabaseTarget,
  store: FileStore | undefined,
): BackupNode {
  return {
    ...node,
    at: (dataDir) => stageNode(node.at(dataDir), target, store),
    openAccountsDatabase: async () => ({ target, close: () => Promise.resolve() }),
    openFiles: async () => ({ store, secret: (await node.openFiles()).secret }),
  };
}

/** Marks the store as incomplete before its first file, so that no server uses it and a repeated run may. */
function markOnFirstWrite(store: FileStore, { from, oldSecret, runId }: RekeyNodes): FileStore {
  let marked: Promise<void> | undefined;
  const mark = (): Promise<void> =>
    (marked ??= writeFileStoreOwner(store, {
      clusterId: hex(from.readCluster(oldSecret).clusterId),
      state: 'incomplete',
      migrationId: runId,
    }));
  return forwardFileStore(store, {
    begin: (key) => mark().then(() => store.begin(key)),
    writeMarker: mark,
  });
}

async function writeData(
  nodes: RekeyNodes,
  staged: Omit<StagedData, 'write'>,
  { startStage, onProgress }: RekeyProgress,
): Promise<DataReport> {
  const { to, oldSecret, newSecret, runId } = nodes;
  const owner: Owner = { clusterId: hex(to.readCluster(newSecret).clusterId) };
  startStage?.('Encrypting accounts with the new key');
  const report = await withDatabase(to, async (database) => {
    await writeDatabaseOwner(database, { ...owner, state: 'incomplete', migrationId: runId });
    const converted = await withDatabase(staged.node, (from) =>
      rekeyTables({ from, to: database, oldSecret, newSecret, onProgress }),
    );
    // A repeated run rejects complete stores, so the slow steps come first.
    await staged.close();
    await writeDatabaseOwner(database, owner);
    return converted;
  });
  const { store } = await to.openFiles();
  if (store !== undefined) await writeFileStoreOwner(store, owner).catch(throwStoreError);
  return to.config.searchUrl.isEmpty()
    ? report
    : { ...report, notes: [...report.notes, SEARCH_NOTE] };
}

function usedStoreError(store: string, setting: string): ParleyError {
  return new ParleyError(
    'BAD_FIELD',
    `the ${store} at ${setting} is not empty, and --new-key never changes existing data: set ${setting} to a new, empty ${store}`,
  );
}
