/**
 * Copies uploaded files into a backup. Whichever store a file comes from, the backup holds it in the encrypted form of a
 * media directory, as one entry for each part.
 */
import { toParleyError } from '../../../../core/errors.ts';
import type { Database } from '../../../../platform/database/database.ts';
import { toUuid } from '../../../../platform/database/rows.ts';
import { encodePart, getEncodedSize } from '../../../media/adapters/part-file.ts';
import {
  countParts,
  type FileRef,
  getPartSize,
  PART_BYTES as UPLOAD_PART_BYTES,
} from '../../../media/ports.ts';
import { type RecordedFile, findRecordedFiles } from '../../../media/recorded-files.ts';
import { isAcceptedAsLost } from '../../../media/lost-files.ts';
import type { BackupNode, OpenedFiles } from '../backup-node.ts';
import type { BackupStore } from '../store/backup-store.ts';
import { type BackupFile, PART_BYTES } from '../contract.ts';
import type { FileIndex } from '../store/file-index.ts';
import type { Throttle } from './throttle.ts';

export interface StoreFilesOptions {
  readonly node: BackupNode;
  readonly backups: BackupStore;
  /** The files of the previous backup. */
  readonly known: FileIndex;
  readonly throttle: Pick<Throttle, 'wait'>;
  readonly addFile: (file: BackupFile) => Promise<void>;
  readonly onProgress?: ((doneBytes: number) => void) | undefined;
}

export interface StoredFiles {
  /** The number of entries that were added to the list. */
  readonly mediaFiles: number;
  readonly mediaBytes: number;
  /** The number of uploads that the database records, but that could not be read completely. */
  readonly missingFiles: number;
}

/** Concurrent requests hide a bucket's latency. */
const FILES_AT_ONCE = 8;
/** After this many consecutive timeouts or connection errors, the backup continues without the file store. */
const OUTAGES_MAX = 3;

/** A file that cannot be read is counted and skipped. */
export async function storeFiles(
  options: StoreFilesOptions,
  database: Database,
  recorded: AsyncIterable<RecordedFile>,
): Promise<StoredFiles> {
  const copier = new FileCopier(options, await options.node.openFiles());
  const totals = { mediaFiles: 0, mediaBytes: 0, missingFiles: 0 };
  let lastMissing = '';
  for await (const [one, stored] of mapFiles(recorded, ({ file }) => copier.copy(file))) {
    if (stored === undefined && (await isStillRecorded(database, one))) {
      if (one.mediaId !== lastMissing) totals.missingFiles++;
      lastMissing = one.mediaId;
      continue;
    }
    for (const entry of stored ?? [
      { path: toDeletedPath(one.file), bytes: 0, changed: '', parts: [] },
    ]) {
      await options.addFile(entry);
      totals.mediaFiles++;
      totals.mediaBytes += entry.bytes;
    }
    options.onProgress?.(totals.mediaBytes);
  }
  return totals;
}

/** Processes small files concurrently, and yields the results in order. No work is in flight when it yields or throws. */
export async function* mapFiles<T>(
  files: AsyncIterable<RecordedFile>,
  work: (file: RecordedFile) => Promise<T>,
): AsyncGenerator<readonly [RecordedFile, T]> {
  const batch: RecordedFile[] = [];
  const flush = async (): Promise<(readonly [RecordedFile, T])[]> => {
    const results = batch.splice(0).map(async (one) => [one, await work(one)] as const);
    await Promise.allSettled(results);
    return Promise.all(results);
  };
  for await (const one of files) {
    batch.push(one);
    const bytes = batch.reduce((sum, { file }) => sum + file.sizeBytes, 0);
    if (batch.length === FILES_AT_ONCE || bytes >= PART_BYTES) yield* await flush();
  }
  yield* await flush();
}

/** Returns the file's entries in order, or undefined if the backup does not list all of them. */
export async function findStoredFile(
  index: FileIndex,
  file: FileRef,
): Promise<readonly BackupFile[] | undefined> {
  const entries: BackupFile[] = [];
  for (let number = 1; number <= countParts(file.sizeBytes); number++) {
    const entry = await index.get(toPath(file, number));
    if (entry?.bytes !== getEncodedSize(getPartSize(file.sizeBytes, number))) return undefined;
    entries.push(entry);
  }
  return entries;
}

export async function hasAllParts(
  backups: BackupStore,
  entries: readonly BackupFile[],
): Promise<boolean> {
  for (const { parts } of entries)
    for (const part of parts) if (!(await backups.has(part))) return false;
  return true;
}

/** An empty entry with this path records that the file was deleted while the backup ran. */
export function toDeletedPath(file: FileRef): string {
  return toPath(file, 'deleted');
}

function toPath({ key }: FileRef, suffix: number | string): string {
  return `media/${key.slice(-2)}/${key}.${suffix}`;
}

/** The media service updates a file's row before it removes the contents. */
async function isStillRecorded(
  database: Database,
  { mediaId, file }: RecordedFile,
): Promise<boolean> {
  const recorded = await findRecordedFiles(database, [toUuid('med', mediaId)]);
  if (!recorded.some((one) => one.file.key === file.key)) return false;
  return !(await isAcceptedAsLost(database, mediaId));
}

class FileCopier {
  readonly #options: StoreFilesOptions;
  readonly #files: OpenedFiles;
  #outages = 0;
  /** Concurrent copies take turns, so that they share one cached list and one rate limit. */
  #turn: Promise<unknown> = Promise.resolve();

  constructor(options: StoreFilesOptions, files: OpenedFiles) {
    this.#options = options;
    this.#files = files;
  }

  /** Returns undefined if the file cannot be read. Rejects if the backup cannot be written. */
  async copy(file: FileRef): Promise<readonly BackupFile[] | undefined> {
    const { backups, known } = this.#options;
    // Files are immutable. If the store has lost this one, the previous backup has the only copy.
    const reused = await this.#inTurn(async () => {
      const before = await findStoredFile(known, file);
      return before !== undefined && (await hasAllParts(backups, before)) ? before : undefined;
    });
    if (reused !== undefined) return reused;
    const entries: BackupFile[] = [];
    for (let number = 1; number <= countParts(file.sizeBytes); number++) {
      const content = await this.#readPart(file, number);
      if (content === undefined) return undefined;
      entries.push(await this.#inTurn(() => this.#storePart(toPath(file, number), content)));
    }
    return entries;
  }

  async #readPart(file: FileRef, number: number, isRetry = false): Promise<Buffer | undefined> {
    const { store } = this.#files;
    if (store === undefined || this.#outages >= OUTAGES_MAX) return undefined;
    const from = (number - 1) * UPLOAD_PART_BYTES;
    const content = Buffer.allocUnsafe(getPartSize(file.sizeBytes, number));
    let filled = 0;
    try {
      for await (const chunk of store.read(file, { from, until: from + content.length })) {
        content.set(chunk, filled);
        filled += chunk.length;
      }
    } catch (error) {
      const { reason, cause } = toParleyError(error);
      // Amazon S3 reports a missing object this way to a key that may not list the bucket.
      const isDenied = cause instanceof Error && cause.name === 'AccessDenied';
      if (reason !== 'BACKEND_UNAVAILABLE' || isDenied || isRetry) return undefined;
      // The marker distinguishes an outage from a few unreadable objects, which must not stop every later backup.
      return store.readMarker().then(
        // The S3 library does not retry an interrupted download.
        () => this.#readPart(file, number, true),
        (): undefined => {
          this.#outages++;
        },
      );
    }
    this.#outages = 0;
    return filled === content.length ? content : undefined;
  }

  async #storePart(path: string, content: Uint8Array): Promise<BackupFile> {
    const { backups, throttle } = this.#options;
    const encoded = encodePart(this.#files.secret, content);
    const parts: string[] = [];
    for (let at = 0; at < encoded.length; at += PART_BYTES)
      parts.push(await backups.store(encoded.subarray(at, at + PART_BYTES)));
    await throttle.wait(encoded.length);
    return { path, bytes: encoded.length, changed: '', parts };
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#turn.then(work);
    this.#turn = result;
    return result;
  }
}
