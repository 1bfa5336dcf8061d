/** Writes the files that the restored database records, and that the file store lacks, from the backups. */
import { ParleyError, toErrorMessage, wrapError } from '../../../../core/errors.ts';
import type { DatabaseSession } from '../../../../platform/database/database.ts';
import type { FieldCipher } from '../../../../platform/database/field-cipher.ts';
import { decodePart } from '../../../media/adapters/part-file.ts';
import { toStorageKey } from '../../../media/file-names.ts';
import { decodeFileName } from '../../../media/name-encryption.ts';
import { writeWholeFile } from '../../../media/write-file.ts';
import { type RecordedFile, listRecordedFiles } from '../../../media/recorded-files.ts';
import { processAgain, recordMissingFile } from '../../../media/restore.ts';
import type { OpenedFiles } from '../backup-node.ts';
import { type BackupStore, ignoreDamage } from '../store/backup-store.ts';
import type { Backup, BackupFile } from '../contract.ts';
import { FileIndex } from '../store/file-index.ts';
import { IDS_MAX, type RestoreReport } from './restore-report.ts';
import { findStoredFile, mapFiles, toDeletedPath } from '../create/stored-files.ts';

interface RestoreFilesOptions {
  readonly backups: BackupStore;
  /** The backups to search, in order of preference. The first is the one that is being restored. */
  readonly sources: readonly Backup[];
  readonly files: OpenedFiles;
  readonly cipher: FieldCipher;
  /** False if 0.7.0 can still open the restored data. */
  readonly canEndLinks: boolean;
  /** The restored logs cannot reference a file that was created after this time. */
  readonly endMs: number;
  readonly onProgress?: ((doneBytes: number, allBytes: number) => void) | undefined;
}

type Outcome = 'present' | 'written' | 'deleted' | 'missing';

/** Never replaces or removes a complete file. */
export async function restoreFiles(
  session: DatabaseSession,
  options: RestoreFilesOptions,
): Promise<Pick<RestoreReport, 'restoredFiles' | 'lostFileNames'>> {
  const { backups, sources, onProgress } = options;
  const indexes: FileIndex[] = [];
  for (const backup of sources) indexes.push(await FileIndex.open(backups, backup));
  const allBytes = Math.max(...sources.map(({ mediaBytes }) => mediaBytes));
  const recorded = listRecordedFiles({
    query: (statement, values) => session.run(statement, values),
  });
  const lostFileNames: { mediaId: string; name: string }[] = [];
  let [written, doneBytes, lastLost] = [0, 0, ''];
  for await (const [{ mediaId, file }, outcome] of mapFiles(recorded, (one) =>
    restoreFile(options, indexes, one).catch(throwStoreError),
  )) {
    doneBytes += file.sizeBytes;
    onProgress?.(doneBytes, Math.max(doneBytes, allBytes));
    if (outcome === 'written') written++;
    if (outcome === 'written' || outcome === 'present' || mediaId === lastLost) continue;
    lastLost = mediaId;
    // The original is listed first. If only a rendition is missing, the server creates it again.
    if (file.key !== toStorageKey(mediaId) && (await processAgain(session, mediaId))) continue;
    // A file in the restored backup counts as lost even if a wrong clock dated it later.
    const isListed = indexes[0] && (await findStoredFile(indexes[0], file));
    const end = isListed ? 'infinity' : new Date(options.endMs);
    const kept = await recordMissingFile(session, mediaId, {
      end,
      isDeleted: outcome === 'deleted',
    });
    if (kept !== undefined && lostFileNames.length < IDS_MAX)
      lostFileNames.push({ mediaId, name: decodeFileName(options.cipher, kept) });
  }
  return { restoredFiles: written, lostFileNames };
}

async function restoreFile(
  options: RestoreFilesOptions,
  indexes: readonly FileIndex[],
  { file, isDeleted }: RecordedFile,
): Promise<Outcome> {
  const { store } = options.files;
  const endsLinks = isDeleted && options.canEndLinks;
  if (store !== undefined && (await store.has(file))) {
    await store.setLinksEnabled(file, !endsLinks);
    return 'present';
  }
  for (const index of indexes) {
    const entries = await findStoredFile(index, file);
    if (entries === undefined) continue;
    if (store === undefined)
      throw new ParleyError(
        'BAD_FIELD',
        'the backup contains uploaded files, but this node has no file store: set PARLEY_MEDIA_DIR or PARLEY_MEDIA_S3_URL as on the gateways',
      );
    const content = readContent(options, entries);
    if ((await writeWholeFile(store, file.key, content).catch(ignoreDamage)) === undefined)
      continue;
    if (endsLinks) await store.setLinksEnabled(file, false);
    return 'written';
  }
  return indexes.some((index) => index.has(toDeletedPath(file))) ? 'deleted' : 'missing';
}

async function* readContent(
  { backups, files }: RestoreFilesOptions,
  entries: readonly BackupFile[],
): AsyncGenerator<Uint8Array> {
  for (const { path, parts } of entries) {
    const pieces = await Promise.all(parts.map((part) => backups.read(part, path)));
    yield* decodePart(files.secret, Buffer.concat(pieces));
  }
}

/** The enclosing transaction would report any other error as a database error. */
export function throwStoreError(cause: unknown): never {
  if (cause instanceof ParleyError) throw cause;
  throw wrapError(
    'BACKEND_UNAVAILABLE',
    `the uploaded files could not be restored (${toErrorMessage(cause)}): check the file store, and repeat the command`,
    cause,
  );
}
