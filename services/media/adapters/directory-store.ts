/**
 * Stores files in a directory, encrypted at rest, with one disk file per part (part-file.ts). Clients access them
 * through signed URLs on the gateway, which serves them with `storePart` and `readRange`. The files are in a folder named after
 * the last two characters of the key:
 *
 * - <key>.<part>: a part of a completed file
 * - <key>.<part>.part: a part of an upload
 * - <key>.0.part.at<position>: a piece of a part that is still arriving
 * - <key>.0.part: exists while the upload is open, because URLs may outlive the upload
 * - <key>.0.unlinked: exists while the file's download URLs must not work
 */
import { createHash, randomBytes } from 'node:crypto';
import { basename, dirname, join } from 'node:path';
import { getErrorCode, ignoreReason, ParleyError } from '../../../core/errors.ts';
import {
  OWNER_MARKER,
  PART_BYTES,
  PIECE_BYTES_MIN,
  getPartSize,
  countParts,
  type ByteRange,
  type FileRef,
  type ProbedStore,
  type Part,
  type PartLink,
  type PieceStore,
  type ServeOptions,
  type StoredPiece,
} from '../ports.ts';
import type { SignedLinks } from '../signed-links.ts';
import { decodePart, readPartInfo, readPart, writePart, type PartTarget } from './part-file.ts';
import { FileDisk } from '../file-disk.ts';
import { Drive, type DriveFile } from '../../../platform/system/drives.ts';

/** The path at which the gateway serves the signed URLs. */
export const FILES_PATH = '/v1/files';
const KEY = /^[A-Za-z0-9-]{8,80}$/;
/** Soft mounts and FUSE report an outage with these codes instead of hanging. */
const OUTAGE_CODE = /^E(IO|STALE|NOTCONN|CONNABORTED|TIMEDOUT|HOSTDOWN|HOSTUNREACH)$/;

interface DirectoryStoreOptions {
  readonly directory: string;
  /** The secret used to encrypt the files. */
  readonly secret: Uint8Array;
  readonly links: SignedLinks;
  /** Writes stop well before the disk has only this much free space. Restores and migrations omit it. */
  readonly freePercentMin?: number | undefined;
}

export class DirectoryStore implements ProbedStore {
  readonly #directory: string;
  readonly #drive: Drive;
  readonly #secret: Uint8Array;
  readonly #links: SignedLinks;
  readonly #disk: FileDisk | undefined;
  readonly pieces: PieceStore = {
    list: (key) => this.#listPieces(key),
    put: (key, position, bytes) => {
      const sha256 = createHash('sha256').update(bytes).digest();
      const path = this.#getPiecePath(key, position);
      return this.#writeFile(key, path, { sizeBytes: bytes.length, sha256 }, [bytes]);
    },
    read: (key, position) =>
      this.#drive
        .readFile(this.#getPiecePath(key, position))
        .then((file) => Buffer.concat([...decodePart(this.#secret, file)]), ignoreMissing)
        .catch(ignoreReason('CORRUPT_ENTRY')),
    remove: (key, position) => this.#drive.rm(this.#getPiecePath(key, position)),
    // Every version removes a file by its prefix, which includes its pieces.
    removeOrphans: () => Promise.resolve(),
  };

  constructor({ directory, secret, links, freePercentMin }: DirectoryStoreOptions) {
    this.#directory = directory;
    this.#drive = new Drive(directory, { mapError: toOutageError });
    this.#secret = secret;
    this.#links = links;
    this.#disk = freePercentMin === undefined ? undefined : new FileDisk(directory, freePercentMin);
  }

  get isHung(): boolean {
    return this.#drive.isHung;
  }

  async probe(): Promise<void> {
    await this.#drive.statfs().catch((error: unknown) => {
      if (error instanceof ParleyError && error.reason === 'BACKEND_UNAVAILABLE') throw error;
    });
  }

  async begin(key: string): Promise<string> {
    const path = this.#getUploadPath(key, 0);
    await this.#drive.mkdir(dirname(path));
    await closeAfter(await this.#drive.open(path, 'w').catch(throwStorageError), Promise.resolve());
    return '';
  }

  verifiesHashes(): boolean {
    return true;
  }

  limitLinkExpiry(wantedMs: number): Promise<number> {
    return Promise.resolve(wantedMs);
  }

  createPartLink({ key }: FileRef, part: Part, expiresMs: number): Promise<PartLink> {
    const url = this.#links.sign({
      method: 'PUT',
      path: `${FILES_PATH}/${key}/${part.number}`,
      expiresMs,
      query: {
        size: String(part.sizeBytes),
        sha256: Buffer.from(part.sha256).toString('base64url'),
      },
    });
    return Promise.resolve({ url, headers: {} });
  }

  createLink({ key, sizeBytes }: FileRef, shown: ServeOptions): Promise<string> {
    const { mimeType: type, name, isInline, expiresMs } = shown;
    const query = { size: String(sizeBytes), type, name, show: isInline ? 'inline' : 'attachment' };
    const path = `${FILES_PATH}/${key}`;
    return Promise.resolve(this.#links.sign({ method: 'GET', path, expiresMs, query }));
  }

  put(file: FileRef, part: Part, bytes: Uint8Array): Promise<void> {
    return this.storePart(file.key, part, [bytes]);
  }

  /** Stores a part. The part is durable once this resolves. On failure, nothing is stored. */
  async storePart(
    key: string,
    part: Part,
    body: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  ): Promise<void> {
    const path = this.#getUploadPath(key, part.number);
    await this.#writeFile(key, path, part, body);
    await this.#drive.syncDirectory(dirname(path));
  }

  async #writeFile(
    key: string,
    path: string,
    part: Omit<Part, 'number'>,
    body: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  ): Promise<void> {
    await this.#requireOpenUpload(key);
    const unfinished = `${path}.${randomBytes(6).toString('hex')}`;
    const file = await this.#drive.open(unfinished, 'wx').catch(throwStorageError);
    try {
      const target = this.#limitWrites(file);
      await writePart(target, this.#secret, part, toAsyncIterable(body)).catch(throwStorageError);
      await file.close();
      await this.#drive.rename(unfinished, path);
      // The upload may have been deleted in the meantime, and that would only have removed the parts that existed at
      // the time.
      await this.#requireOpenUpload(key).catch(async (error: unknown) => {
        await this.#drive.rm(path);
        throw error;
      });
    } catch (error) {
      await file.close().catch(() => undefined);
      await this.#drive.rm(unfinished).catch(() => undefined);
      throw error;
    }
  }

  async #listPieces(key: string): Promise<readonly StoredPiece[]> {
    const pieces: StoredPiece[] = [];
    for (const position of await this.#listPiecePositions(key)) {
      const file = await this.#openIfExists(this.#getPiecePath(key, position));
      const head = file && (await closeAfter(file, readPartInfo(file)));
      if (head !== undefined) pieces.push({ position, sizeBytes: head.sizeBytes });
    }
    return pieces;
  }

  async #listPiecePositions(key: string): Promise<readonly number[]> {
    const path = this.#getPiecePath(key, 0);
    const prefix = basename(path).slice(0, -1);
    const entries = await this.#drive.readdir(dirname(path)).catch(ignoreMissing);
    return (entries ?? [])
      .map(({ name }) => (name.startsWith(prefix) ? name.slice(prefix.length) : ''))
      .filter((position) => /^\d+$/.test(position))
      .map(Number);
  }

  async listParts({ key, sizeBytes }: FileRef): Promise<readonly Part[]> {
    const parts: Part[] = [];
    for (let number = 1; number <= countParts(sizeBytes); number++) {
      const upload = await this.#openIfExists(this.#getUploadPath(key, number));
      const file = upload ?? (await this.#openIfExists(this.#getPath(key, number)));
      if (file === undefined) continue;
      const head = await closeAfter(file, readPartInfo(file));
      if (head !== undefined) parts.push({ number, ...head });
    }
    return parts;
  }

  /** Once renamed, the parts can no longer change, even if upload URLs are still valid. */
  async finish({ key, sizeBytes }: FileRef, parts: readonly Part[]): Promise<void> {
    await this.#drive.rm(this.#getUploadPath(key, 0));
    for (const { number } of parts)
      await this.#drive
        .rename(this.#getUploadPath(key, number), this.#getPath(key, number))
        .catch(ignoreMissing);
    // A file can be shorter than declared, and no quota would count a part beyond its end.
    for (let number = parts.length + 1; number <= countParts(sizeBytes); number++)
      await this.#drive.rm(this.#getUploadPath(key, number));
    if (sizeBytes > PIECE_BYTES_MIN)
      for (const position of await this.#listPiecePositions(key))
        await this.pieces.remove(key, position);
    await this.#drive.syncDirectory(dirname(this.#getPath(key, 1)));
  }

  read(file: FileRef, range?: ByteRange): AsyncIterable<Uint8Array> {
    return this.readRange(file, range ?? { from: 0, until: file.sizeBytes });
  }

  /** Yields the bytes from `from` (inclusive) to `until` (exclusive). Throws MEDIA_UNKNOWN if the file does not exist. */
  async *readRange(
    { key }: Pick<FileRef, 'key'>,
    { from, until }: ByteRange,
  ): AsyncGenerator<Uint8Array> {
    for (let at = from; at < until;) {
      const number = Math.floor(at / PART_BYTES) + 1;
      const start = (number - 1) * PART_BYTES;
      const end = Math.min(until, start + PART_BYTES);
      const file = await this.#openIfExists(this.#getPath(key, number));
      if (file === undefined) throw new ParleyError('MEDIA_UNKNOWN', 'file not found');
      try {
        yield* readPart(file, this.#secret, { from: at - start, until: end - start });
      } finally {
        await file.close();
      }
      at = end;
    }
  }

  async has({ key, sizeBytes }: FileRef): Promise<boolean> {
    for (let number = 1; number <= countParts(sizeBytes); number++) {
      const file = await this.#openIfExists(this.#getPath(key, number));
      const head = file && (await closeAfter(file, readPartInfo(file)));
      if (head?.sizeBytes !== getPartSize(sizeBytes, number)) return false;
    }
    return true;
  }

  readMarker(): Promise<string | undefined> {
    return this.#drive.readFile(join(this.#directory, OWNER_MARKER)).then(String, ignoreMissing);
  }

  async writeMarker(text: string): Promise<void> {
    await this.#drive.mkdir(this.#directory);
    const path = join(this.#directory, OWNER_MARKER);
    // Several nodes may write the marker at once.
    const unfinished = `${path}.${randomBytes(6).toString('hex')}.tmp`;
    try {
      const file = await this.#drive.open(unfinished, 'w');
      await closeAfter(
        file,
        file.writeFile(text).then(() => file.sync()),
      );
      await this.#drive.rename(unfinished, path);
    } finally {
      await this.#drive.rm(unfinished);
    }
    await this.#drive.syncDirectory(this.#directory);
    // The parent of a mount point may be unreadable.
    await this.#drive.syncDirectory(dirname(this.#directory)).catch(() => undefined);
  }

  async setLinksEnabled({ key }: FileRef, isEnabled: boolean): Promise<void> {
    const path = this.#getUnlinkedPath(key);
    if (isEnabled) return this.#drive.rm(path);
    const marker = await this.#drive.open(path, 'w').catch(ignoreMissing);
    if (marker === undefined) return;
    await marker.close();
    await this.#drive.syncDirectory(dirname(path));
  }

  async isDownloadable(key: string): Promise<boolean> {
    const exists = async (path: string): Promise<boolean> => {
      const file = await this.#openIfExists(path);
      await file?.close();
      return file !== undefined;
    };
    return !(await exists(this.#getUnlinkedPath(key))) && exists(this.#getPath(key, 1));
  }

  async remove({ key }: FileRef): Promise<void> {
    const path = this.#getPath(key, 0);
    const prefix = basename(path).slice(0, -1);
    const entries = await this.#drive.readdir(dirname(path)).catch(ignoreMissing);
    for (const { name } of entries ?? [])
      if (name.startsWith(prefix)) await this.#drive.rm(join(dirname(path), name));
  }

  /** Checks each write instead of reserving the part's size, so that a stalled request holds no space that it has not used. */
  #limitWrites(file: DriveFile): PartTarget {
    const disk = this.#disk;
    if (disk === undefined) return file;
    return {
      datasync: () => file.datasync(),
      writev: (buffers) => {
        const bytes = buffers.reduce((sum, { length }) => sum + length, 0);
        return disk.write(bytes, () => file.writev(buffers));
      },
    };
  }

  #getPath(key: string, number: number): string {
    if (!KEY.test(key)) throw new ParleyError('MEDIA_UNKNOWN', 'file not found');
    return join(this.#directory, key.slice(-2), `${key}.${number}`);
  }

  /** Rejects with MEDIA_UNKNOWN once the upload has ended. */
  async #requireOpenUpload(key: string): Promise<void> {
    const mark = await this.#openIfExists(this.#getUploadPath(key, 0));
    if (mark === undefined) throw new ParleyError('MEDIA_UNKNOWN', 'upload not found');
    await mark.close();
  }

  #openIfExists(path: string): Promise<DriveFile | undefined> {
    return this.#drive.open(path, 'r').catch(ignoreMissing);
  }

  #getUnlinkedPath(key: string): string {
    return `${this.#getPath(key, 0)}.unlinked`;
  }

  #getPiecePath(key: string, position: number): string {
    return `${this.#getUploadPath(key, 0)}.at${position}`;
  }

  #getUploadPath(key: string, number: number): string {
    return `${this.#getPath(key, number)}.part`;
  }
}

async function closeAfter<T>(file: DriveFile, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } finally {
    await file.close();
  }
}

function ignoreMissing(error: unknown): undefined {
  if (getErrorCode(error) !== 'ENOENT') throw error;
}

async function* toAsyncIterable(
  body: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): AsyncIterable<Uint8Array> {
  yield* body;
}

function toOutageError(cause: unknown): unknown {
  const code = getErrorCode(cause) ?? '';
  if (!OUTAGE_CODE.test(code)) return cause;
  const message = `file storage is temporarily unavailable (${code})`;
  return new ParleyError('BACKEND_UNAVAILABLE', message, {}, { cause, retryAfterMs: 1_000 });
}

function throwStorageError(error: unknown): never {
  if (getErrorCode(error) === 'ENOSPC' || getErrorCode(error) === 'EDQUOT')
    throw new ParleyError(
      'OVERLOADED',
      'there is no space left for files',
      {},
      { cause: error, retryAfterMs: 60_000 },
    );
  throw error;
}
