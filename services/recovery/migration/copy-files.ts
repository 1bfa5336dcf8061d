/** Copies the contents of a file store to another one, and reads every copy back. Intact copies are not written again. */
import { createHash, type Hash } from 'node:crypto';
import { open, type FileHandle } from 'node:fs/promises';
import { sameBytes } from '../../../core/bytes.ts';
import { ParleyError } from '../../../core/errors.ts';
import { SNAPSHOT_FOLDER, type BackupStorage } from '../backup/contract.ts';
import type { Database } from '../../../platform/database/database.ts';
import type { FileRef, FileStore } from '../../media/ports.ts';
import { writeWholeFile } from '../../media/write-file.ts';
import {
  type RecordedFile,
  listRecordedFiles,
  findRecordedFiles,
  recordsFiles,
} from '../../media/recorded-files.ts';
import { isAcceptedAsLost } from '../../media/lost-files.ts';

export interface FileStores {
  readonly database: Database;
  readonly from: FileStore;
  readonly to: FileStore;
}

export interface FileTotals {
  files: number;
  bytes: number;
  /** The number of recorded files that are missing or damaged in the source. */
  missing: number;
  /** The media IDs of the first missing files. */
  readonly missingIds: string[];
}

/** Each file holds up to two parts of 8 MiB in memory. */
const FILES_AT_ONCE = 4;
const MISSING_IDS_MAX = 10;
const JOURNAL_KEY = /^[\w-]*([\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12})$/;

/** Counts the recorded files, and finds those that neither store has. Writes nothing. */
export function surveyFiles({ database, from, to }: FileStores): Promise<FileTotals> {
  return visitFiles(database, async ({ file }) => (await from.has(file)) || to.has(file));
}

/**
 * The journal lists the keys that earlier attempts wrote. If the server has deleted any of those files since, their copies
 * are removed, because nothing else would ever delete them.
 */
export async function copyFiles(
  stores: FileStores,
  journalPath: string,
  advance: (count: number) => void,
): Promise<FileTotals> {
  const journal = await open(journalPath, 'a+', 0o600);
  try {
    await removeDeletedCopies(stores, journalPath);
    return await visitFiles(stores.database, async ({ file }) => {
      const isCopied = await copyFile(stores, file, journal);
      advance(1);
      return isCopied;
    });
  } finally {
    await journal.close();
  }
}

/** Makes the destination's log engine snapshots equal to the source's. Both arguments are the roots of file stores. */
export async function copySnapshots(from: BackupStorage, to: BackupStorage): Promise<void> {
  const names = new Set<string>();
  for await (const { name } of from.list(SNAPSHOT_FOLDER)) {
    const bytes = await from.read(name);
    if (bytes === undefined) continue;
    names.add(name);
    const isCopied = async (): Promise<boolean> => {
      const copy = await to.read(name);
      return copy !== undefined && sameBytes(copy, bytes);
    };
    if (await isCopied()) continue;
    await to.write(name, bytes);
    if (!(await isCopied())) throw differentCopyError(name);
  }
  if (names.size === 0) return;
  for await (const { name } of to.list(SNAPSHOT_FOLDER))
    if (!names.has(name)) await to.remove(name);
  await to.settle();
}

/** `visit` returns false for a missing file. */
async function visitFiles(
  database: Database,
  visit: (file: RecordedFile) => Promise<boolean>,
): Promise<FileTotals> {
  const totals: FileTotals = { files: 0, bytes: 0, missing: 0, missingIds: [] };
  if (!(await recordsFiles(database))) return totals;
  // A worker that fails closes the shared iterator, which stops the others.
  const queue = listRecordedFiles(database);
  const workers = Array.from({ length: FILES_AT_ONCE }, async () => {
    for await (const recorded of queue)
      if (await visit(recorded)) {
        totals.files++;
        totals.bytes += recorded.file.sizeBytes;
      } else if (!(await isAcceptedAsLost(database, recorded.mediaId))) {
        totals.missing++;
        if (totals.missing <= MISSING_IDS_MAX) totals.missingIds.push(recorded.mediaId);
      }
  });
  await Promise.allSettled(workers);
  await Promise.all(workers);
  return totals;
}

/** Returns false if neither store has an intact copy. */
async function copyFile(
  { from, to }: FileStores,
  file: FileRef,
  journal: FileHandle,
): Promise<boolean> {
  if (!(await from.has(file))) return to.has(file);
  if (await to.has(file)) {
    const [existing, original] = [await hashFile(to, file), await hashFile(from, file)];
    // A failed write would remove the readable rest of a damaged copy.
    if (original === undefined || existing === original) return existing !== undefined;
  }
  // The leading line break ends a line that a crash cut short.
  await journal.write(`\n${file.key}`);
  const hash = createHash('sha256');
  try {
    await writeWholeFile(to, file.key, hashChunks(from.read(file), hash));
  } catch (error) {
    if (isDamaged(error)) return false;
    throw error;
  }
  if ((await hashFile(to, file)) !== hash.digest('hex')) throw differentCopyError(file.key);
  return true;
}

async function removeDeletedCopies(
  { database, to }: FileStores,
  journalPath: string,
): Promise<void> {
  for await (const key of (await open(journalPath)).readLines()) {
    const uuid = JOURNAL_KEY.exec(key)?.[1];
    if (uuid === undefined) continue;
    const recorded = await findRecordedFiles(database, [uuid]);
    if (!recorded.some(({ file }) => file.key === key))
      await to.remove({ key, uploadId: '', sizeBytes: 0 });
  }
}

/** Returns undefined if the file is missing or damaged. */
async function hashFile(store: FileStore, file: FileRef): Promise<string | undefined> {
  if (!(await store.has(file))) return undefined;
  const hash = createHash('sha256');
  try {
    for await (const chunk of store.read(file)) hash.update(chunk);
  } catch (error) {
    if (isDamaged(error)) return undefined;
    throw error;
  }
  return hash.digest('hex');
}

async function* hashChunks(
  chunks: AsyncIterable<Uint8Array>,
  hash: Hash,
): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    hash.update(chunk);
    yield chunk;
  }
}

function isDamaged(error: unknown): boolean {
  return error instanceof ParleyError && error.reason === 'CORRUPT_ENTRY';
}

function differentCopyError(name: string): ParleyError {
  return new ParleyError(
    'CHECKSUM_MISMATCH',
    `the new file store returned different contents for ${name}: check that store, and repeat the command`,
  );
}
