/** Copies the accounts database, and the files that it records, into a backup. Also tests that copy. */
import { ParleyError } from '../../../../core/errors.ts';
import { invariant } from '../../../../core/invariant.ts';
import { Database, type Row } from '../../../../platform/database/database.ts';
import { migrate, NO_TIMEOUT, runTransaction } from '../../../../platform/database/migrate.ts';
import {
  type DumpBatch,
  dumpAccounts,
  readDump,
  replaceTables,
} from '../../../accounts/identity/users/accounts-dump.ts';
import {
  type RecordedFile,
  listRecordedFiles,
  toRecordedFiles,
  FILE_TABLE,
} from '../../../media/recorded-files.ts';
import { DURABLE_TABLES } from '../../inventory/tables.ts';
import type { BackupNode } from '../backup-node.ts';
import type { BackupStore } from '../store/backup-store.ts';
import type { Backup } from '../contract.ts';
import { FileIndex } from '../store/file-index.ts';
import { LineChunker, readLines } from '../store/line-chunker.ts';
import { listStorageSettings } from '../restore/restore-shape.ts';
import {
  findStoredFile,
  hasAllParts,
  type StoredFiles,
  storeFiles,
  type StoreFilesOptions,
  toDeletedPath,
} from './stored-files.ts';

interface StoredAccounts
  extends StoredFiles,
    Pick<Backup, 'users' | 'accounts' | 'storageSettings'> {
  readonly omitsFiles: boolean;
}

/** Call this after pinning the shards, so that the accounts are never older than the messages that reference them. */
export function storeAccountsAndFiles(options: StoreFilesOptions): Promise<StoredAccounts> {
  const { node, backups } = options;
  const omitsFiles = node.config.backupFiles === 'off';
  const own = { openAccountsDatabase: () => node.openAccountsDatabase({ checksOwner: true }) };
  return withDatabase(own, async (database) => {
    const lines = new LineChunker((part) => backups.store(backups.key.seal(part)));
    // The files are copied after the snapshot ends, because a long transaction blocks migrations and erasures.
    const recorded = new FileQueue();
    let isMedia = false;
    const users = await dumpAccounts(database, DURABLE_TABLES, async (line) => {
      await lines.add(line);
      if (!line.startsWith('R ')) isMedia = line === `T ${FILE_TABLE}`;
      else if (isMedia && !omitsFiles)
        for (const file of toRecordedFiles(JSON.parse(line.slice(2)) as Row))
          await recorded.add(file);
    });
    const accounts = await lines.end();
    return {
      users,
      accounts,
      omitsFiles,
      storageSettings: listStorageSettings(node.config),
      ...(await storeFiles(options, database, recorded.read())),
    };
  });
}

interface VerifyOptions {
  /** A standalone node in a temporary directory. Its database is overwritten, and its file store is not opened. */
  readonly node: BackupNode;
  readonly backups: BackupStore;
  readonly backup: Backup;
}

/** Rejects unless the backup's accounts can be loaded, and the backup contains every file that they record. */
export async function verifyAccountsAndFiles({
  node,
  backups,
  backup,
}: VerifyOptions): Promise<void> {
  invariant(node.config.postgresUrl.isEmpty(), 'backup-test.own-database');
  if (backup.accounts.length === 0) return;
  await withDatabase(node, async (database) => {
    await createDurableTables(database);
    await runTransaction(
      database,
      (session) => replaceTables(session, DURABLE_TABLES, readAccounts(backups, backup)),
      { silenceMsMax: NO_TIMEOUT },
    );
    // Versions before 0.4.0 never copied a bucket.
    const isOldBucket = backup.missingFiles === undefined && !node.config.mediaS3Url.isEmpty();
    if (backup.omitsFiles ?? (isOldBucket && backup.mediaBytes === 0)) return;
    const index = await FileIndex.open(backups, backup);
    let [missing, example, hasUnlisted] = [0, '', false];
    for await (const { mediaId, file } of listRecordedFiles(database)) {
      if (index.has(toDeletedPath(file))) continue;
      const stored = await findStoredFile(index, file);
      if (stored !== undefined && (await hasAllParts(backups, stored))) continue;
      if (example !== mediaId) missing++;
      example = mediaId;
      hasUnlisted ||= stored === undefined;
    }
    if (missing > 0)
      throw new ParleyError(
        'CORRUPT_ENTRY',
        hasUnlisted
          ? `uploaded files are missing from the backup (${missing}, such as ${example}): keep your older backups, and check PARLEY_MEDIA_DIR or PARLEY_MEDIA_S3_URL with "parley doctor"`
          : `the damage affects uploaded files (${missing}, such as ${example})`,
      );
  });
}

/** Yields the rows of a backup's accounts. */
export function readAccounts(
  backups: BackupStore,
  { id, accounts }: Backup,
): AsyncGenerator<DumpBatch> {
  const read = async (part: string): Promise<Uint8Array> =>
    backups.key.open(await backups.read(part, `the accounts of backup ${id}`));
  return readDump(DURABLE_TABLES, readLines(accounts, read));
}

export async function createDurableTables(database: Database): Promise<void> {
  for (const { schema, migrations } of DURABLE_TABLES)
    await migrate(database, migrations, undefined, schema);
}

export async function withDatabase<T>(
  node: Pick<BackupNode, 'openAccountsDatabase'>,
  work: (database: Database) => Promise<T>,
): Promise<T> {
  const { target, close } = await node.openAccountsDatabase();
  const database = new Database({ target, poolMax: 1, applicationName: 'parley-backup' });
  try {
    return await work(database);
  } finally {
    await database.stop();
    await close();
  }
}

/** A compressed list, which needs about 50 bytes per file. */
class FileQueue {
  readonly #lines = new LineChunker((part) =>
    Promise.resolve(Buffer.from(part).toString('latin1')),
  );

  add(file: RecordedFile): Promise<void> {
    return this.#lines.add(JSON.stringify(file));
  }

  async *read(): AsyncGenerator<RecordedFile> {
    const parts = await this.#lines.end();
    for await (const line of readLines(parts, (part) =>
      Promise.resolve(Buffer.from(part, 'latin1')),
    ))
      yield JSON.parse(line) as RecordedFile;
  }
}
