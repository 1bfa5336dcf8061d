/** Provides access to an export's files, whether the export is a zip, a folder or a single file. Nothing is extracted. */
import { isUtf8 } from 'node:buffer';
import { createReadStream } from 'node:fs';
import { open, readdir, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer as readAll } from 'node:stream/consumers';
import { crc32, inflateRawSync } from 'node:zlib';
import {
  Entry,
  fromRandomAccessReaderPromise,
  getFileNameLowLevel,
  openPromise,
  RandomAccessReader,
  validateFileName,
  type ZipFile,
} from 'yauzl';
import { freeBytes } from '../../../core/bytes.ts';
import { ParleyError, toErrorMessage } from '../../../core/errors.ts';

export interface Archive {
  /** File sizes by path. The top-level folder is omitted from the paths. */
  readonly files: ReadonlyMap<string, number>;
  /** Rejects if the file is damaged, encrypted or missing. */
  open(path: string): Promise<AsyncIterable<Uint8Array>>;
  /** Reads a zip's files, and rejects with BAD_FIELD if one of them does not match its checksum. */
  verify?(onProgress: (bytes: number) => void): Promise<void>;
  close(): void;
}

/** An export that is not a local file. */
export interface ArchiveSource {
  readonly name: string;
  readonly sizeBytes: number;
  /** The caller owns the chunks. */
  read(from: number, until: number): AsyncIterable<Buffer>;
}

/** Limitation: the maximum number of files in an archive. */
const FILES_MAX = 1_000_000;
/** Limitation: the maximum number of nested folders in a zip. */
const DEPTH_MAX = 64;
/** Limitation: a zip is treated as a zip bomb if it expands beyond both this size and this ratio. */
const UNPACKED_BYTES_MAX: number = 2 * 1024 ** 3;
const UNPACKED_RATIO_MAX = 200;
/** Matches the metadata files that operating systems create alongside users' files. */
const JUNK = /(^|\/)(__MACOSX|\.DS_Store|\._[^/]*|Thumbs\.db|desktop\.ini)(\/|$)/i;
const READ_ERRORS: Readonly<Record<string, string>> = {
  ENOENT: 'it does not exist. Check the path',
  ENOTDIR: 'a part of the path is not a folder. Check the path',
  EACCES: 'permission denied. Give the user who runs this command read access',
};
const ZIP_OPTIONS = { lazyEntries: true, autoClose: false, decodeStrings: false };
const INFLATE_AT_ONCE_BYTES_MAX = 1024 * 1024;
const ZIP_MARK = 'PK';
const UTF8_FLAG = 0x800;
const STORED = 0;
const DAY_FILE = /^\d{4}-\d{2}-\d{2}\.json$/;

/** `leftOut` is called for file names that are not allowed. Rejects with BAD_FIELD if the path is not an export. */
export async function openArchive(
  path: string,
  leftOut: (what: string, where: string) => void,
): Promise<Archive> {
  try {
    return await openPath(path, leftOut);
  } catch (thrown) {
    if (!(thrown instanceof Error && 'syscall' in thrown && 'code' in thrown)) throw thrown;
    const cause = READ_ERRORS[String(thrown.code)] ?? thrown.message;
    const failed = 'path' in thrown ? String(thrown.path) : path;
    throw new ParleyError('BAD_FIELD', `${failed} cannot be read: ${cause}`, {}, { cause: thrown });
  }
}

/** Like `openArchive`, for a zip or a single history file. */
export async function openArchiveSource(
  source: ArchiveSource,
  leftOut: (what: string, where: string) => void,
): Promise<Archive> {
  const { name, sizeBytes } = source;
  if ((await readAll(source.read(0, ZIP_MARK.length))).toString('latin1') !== ZIP_MARK)
    return {
      files: new Map([[name, sizeBytes]]),
      open: async () => source.read(0, sizeBytes),
      close: () => undefined,
    };
  const reader = new SourceReader(source);
  const opening = fromRandomAccessReaderPromise(reader, sizeBytes, ZIP_OPTIONS);
  return stripRoot(
    await openZip(name, opening, leftOut, (zip, entry) => reader.openEntry(zip, entry)),
  );
}

class SourceReader extends RandomAccessReader {
  readonly #source: ArchiveSource;

  constructor(source: ArchiveSource) {
    super();
    this.#source = source;
  }

  /** Avoids yauzl's five streams per entry, which cost more than inflating a typical file of a Slack export. */
  async openEntry(zip: ZipFile, entry: Entry): Promise<AsyncIterable<Buffer>> {
    const { compressedSize, uncompressedSize } = entry;
    const isLarge = Math.max(compressedSize, uncompressedSize) > INFLATE_AT_ONCE_BYTES_MAX;
    const isDeflated = entry.compressionMethod !== STORED;
    if (!entry.canDecodeFileData() || (isDeflated && (isLarge || uncompressedSize === 0)))
      return zip.openReadStreamPromise(entry);
    const { fileDataStart } = await zip.readLocalFileHeaderPromise(entry, { minimal: true });
    const chunks = this.#readExactly(fileDataStart, fileDataStart + compressedSize);
    return isDeflated ? inflateAtOnce(chunks, uncompressedSize) : chunks;
  }

  override _readStreamForRange(start: number, end: number): Readable {
    return Readable.from(this.#source.read(start, end), { objectMode: false });
  }

  /** The inherited method creates four streams for every header. */
  override read(
    ...[buffer, offset, length, position, done]: Parameters<RandomAccessReader['read']>
  ): void {
    const fill = async (): Promise<void> => {
      let at = offset;
      for await (const chunk of this.#readExactly(position, position + length))
        at += chunk.copy(buffer, at);
    };
    fill().then(() => done(null), done);
  }

  async *#readExactly(from: number, until: number): AsyncGenerator<Buffer> {
    let at = from;
    for await (const chunk of this.#source.read(from, until)) {
      at += chunk.length;
      yield chunk;
    }
    if (at < until) throw new Error('the file is truncated');
  }
}

async function* inflateAtOnce(
  chunks: AsyncIterable<Buffer>,
  sizeBytes: number,
): AsyncGenerator<Buffer> {
  const deflated: Buffer[] = [];
  for await (const chunk of chunks) deflated.push(chunk);
  const bytes = inflateRawSync(Buffer.concat(deflated), { maxOutputLength: sizeBytes });
  if (bytes.length < sizeBytes) throw new Error('the file is shorter than declared');
  yield bytes;
}

async function openPath(
  path: string,
  leftOut: (what: string, where: string) => void,
): Promise<Archive> {
  const found = await stat(path);
  if (!found.isDirectory())
    return (await isZip(path))
      ? stripRoot(await openZip(path, openPromise(path, ZIP_OPTIONS), leftOut))
      : openSingleFile(path, found.size);
  const files = await listFiles(path);
  const [only, ...others] = [...files.keys()];
  if (only !== undefined && others.length === 0 && (await isZip(join(path, only))))
    return openArchive(join(path, only), leftOut);
  return stripRoot({
    files,
    open: async (name) => createReadStream(join(path, name)),
    close: () => undefined,
  });
}

/** Given a file path that the history refers to, returns the path under which that file is stored in the archive. */
export function findFile(archive: Archive, path: string): string | undefined {
  if (archive.files.has(path)) return path;
  const plain = path.replaceAll('\\', '/').replace(/^\.?\//, '');
  return getNameVariants(plain).find((each) => archive.files.has(each));
}

/**
 * Returns the possible spellings of a name after it has passed through different file systems, or through tools that
 * misread UTF-8 as CP437 or Latin-1.
 */
export function getNameVariants(name: string): readonly string[] {
  const forms = [name, name.normalize('NFC'), name.normalize('NFD')];
  const misread = forms.flatMap((form) => {
    const bytes = Buffer.from(form);
    return [getFileNameLowLevel(0, bytes, [], true), bytes.toString('latin1')];
  });
  return [...new Set([...forms, ...misread])];
}

function openSingleFile(path: string, size: number): Archive {
  return {
    files: new Map([[basename(path), size]]),
    open: async () => createReadStream(path),
    close: () => undefined,
  };
}

async function isZip(path: string): Promise<boolean> {
  const file = await open(path);
  try {
    const { buffer } = await file.read(Buffer.alloc(2), 0, 2, 0);
    return buffer.toString('latin1') === ZIP_MARK;
  } finally {
    await file.close();
  }
}

async function listFiles(root: string): Promise<ReadonlyMap<string, number>> {
  const files = new Map<string, number>();
  const folders = [''];
  for (let folder = folders.pop(); folder !== undefined; folder = folders.pop()) {
    for (const entry of await readdir(join(root, folder), { withFileTypes: true })) {
      const path = folder === '' ? entry.name : `${folder}/${entry.name}`;
      if (JUNK.test(path)) continue;
      // Symlinks are not followed, because they may point anywhere.
      if (entry.isDirectory()) folders.push(path);
      else if (entry.isFile()) files.set(path, (await stat(join(root, path))).size);
      if (files.size > FILES_MAX) throw tooManyFilesError();
    }
  }
  return files;
}

async function openZip(
  path: string,
  opening: Promise<ZipFile>,
  leftOut: (what: string, where: string) => void,
  openEntry: SourceReader['openEntry'] = (zip, entry) => zip.openReadStreamPromise(entry),
): Promise<Archive> {
  const zip = await opening.catch((thrown: unknown) => {
    throw damagedZipError(path, thrown);
  });
  const entries = new Map<string, Entry>();
  const files = new Map<string, number>();
  let unpacked = 0;
  try {
    for await (const entry of zip.eachEntry()) {
      const { generalPurposeBitFlag, fileNameRaw, extraFields, uncompressedSize } = entry;
      // Slack and macOS write UTF-8 file names without setting the UTF-8 flag.
      const flags = generalPurposeBitFlag | (isUtf8(fileNameRaw) ? UTF8_FLAG : 0);
      const name = getFileNameLowLevel(flags, fileNameRaw, extraFields, false);
      if (name.endsWith('/') || JUNK.test(name)) continue;
      if (validateFileName(name) !== null) {
        leftOut('files with paths outside the archive', name);
        continue;
      }
      if (name.split('/', DEPTH_MAX + 2).length > DEPTH_MAX + 1)
        throw new ParleyError(
          'BAD_FIELD',
          `${path} has a file that is more than ${DEPTH_MAX} folders deep, so it is not a valid export: remove that file, or create the export again`,
        );
      unpacked += uncompressedSize;
      if (unpacked > Math.max(UNPACKED_BYTES_MAX, zip.fileSize * UNPACKED_RATIO_MAX))
        throw new ParleyError(
          'PAYLOAD_TOO_LARGE',
          `${path} would unpack to more than ${UNPACKED_RATIO_MAX} times its size, so it is not a valid export`,
        );
      entries.set(name, trimEntry(entry));
      files.set(name, uncompressedSize);
      if (files.size > FILES_MAX) throw tooManyFilesError();
    }
  } catch (thrown) {
    zip.close();
    throw thrown instanceof ParleyError ? thrown : damagedZipError(path, thrown);
  }
  return {
    files,
    open: async (name) => {
      const entry = entries.get(name);
      if (entry === undefined) throw new ParleyError('BAD_FIELD', `${name} is not in the archive`);
      // The stream fails if it yields more data than the entry declared.
      return openEntry(zip, entry);
    },
    verify: async (onProgress) => {
      for (const [name, entry] of entries)
        await verifyEntry(entry, () => openEntry(zip, entry), onProgress).catch(
          (thrown: unknown) => {
            throw damagedZipError(path, new Error(`${name}: ${toErrorMessage(thrown)}`));
          },
        );
    },
    close: () => zip.close(),
  };
}

/** Keeps only the fields that reading needs. The others take about a kilobyte, and Slack writes a file per channel and day. */
function trimEntry(entry: Entry): Entry {
  return Object.assign(new Entry(), {
    generalPurposeBitFlag: entry.generalPurposeBitFlag,
    compressionMethod: entry.compressionMethod,
    crc32: entry.crc32,
    compressedSize: entry.compressedSize,
    uncompressedSize: entry.uncompressedSize,
    relativeOffsetOfLocalHeader: entry.relativeOffsetOfLocalHeader,
  });
}

/** yauzl checks sizes, but not checksums. */
async function verifyEntry(
  entry: Entry,
  openEntry: () => Promise<AsyncIterable<Buffer>>,
  onProgress: (bytes: number) => void,
): Promise<void> {
  if (entry.isEncrypted()) throw new Error('the file is protected with a password');
  let checksum = 0;
  for await (const chunk of await openEntry()) {
    checksum = crc32(chunk, checksum);
    onProgress(chunk.length);
    // zlib may still use the buffer of an inflated chunk.
    if (entry.compressionMethod === STORED) freeBytes(chunk);
  }
  if (checksum !== entry.crc32) throw new Error('the file does not match its checksum');
}

/** Users often zip the folder that contains the export, so this strips that folder from all paths. */
function stripRoot(archive: Archive): Archive {
  const root = findRoot([...archive.files.keys()]);
  if (root === '') return archive;
  const files = new Map([...archive.files].map(([path, size]) => [path.slice(root.length), size]));
  return { ...archive, files, open: (path) => archive.open(root + path) };
}

function findRoot(paths: readonly string[]): string {
  const [first = ''] = paths;
  const root = first.slice(0, first.indexOf('/') + 1);
  if (root === '' || !paths.every((path) => path.startsWith(root))) return '';
  const inside = paths.map((path) => path.slice(root.length));
  // A folder that only contains daily files is a single channel, not a whole export.
  const isWhole = inside.some((path) => /^[^/]+\.jsonl?$/.test(path) && !DAY_FILE.test(path));
  return isWhole ? root : extendRoot(root, inside);
}

function extendRoot(root: string, inside: readonly string[]): string {
  const further = findRoot(inside);
  return further === '' ? '' : root + further;
}

function damagedZipError(path: string, cause: unknown): ParleyError {
  const message = toErrorMessage(cause);
  const why = message.startsWith('End of central') ? ': the file is truncated' : `: ${message}`;
  return new ParleyError(
    'BAD_FIELD',
    `${path} is a damaged zip${why}`,
    { rule: 'damaged-zip' },
    { cause },
  );
}

function tooManyFilesError(): ParleyError {
  return new ParleyError('PAYLOAD_TOO_LARGE', `the export has more than ${FILES_MAX} files`);
}
