/** A folder of `expo-file-system`. Each file has a subfolder with a random name, so that it can keep its own name. */
import { platformHost } from '../host.ts';
import { ClientError } from '../protocol/errors.ts';
import { newUuid } from '../protocol/uuid.ts';
import type { FileSystemModule, ParleyDeviceModule } from './native-modules.ts';

/** The part of `Blob` that uploads use. */
export interface ReadableFile {
  readonly size: number;
  readonly type: string;
  slice(start?: number, end?: number): ReadableFile;
  arrayBuffer(): Promise<ArrayBuffer>;
}

/** Files leave this much space free, so that the databases can still save messages. */
const RESERVE_BYTES: number = 10 * 2 ** 20;
const COPY_CHUNK_BYTES: number = 2 ** 20;
const NAME_CHARS_MAX = 60;
/** Players and viewers on iOS choose the format by the extension. */
const EXTENSIONS: ReadonlyMap<string, string> = new Map([
  ['image/jpeg', 'jpg'],
  ['video/quicktime', 'mov'],
  ['audio/mp4', 'm4a'],
  ['audio/mpeg', 'mp3'],
  ['text/plain', 'txt'],
]);

/** A range of a file that is read on demand. The `slice` of Expo's own `File` reads the whole file. */
export class DiskBlob implements ReadableFile {
  readonly folder: FileFolder;
  /** Relative to the folder, because iOS moves an app's data during updates. */
  readonly path: string;
  readonly type: string;
  readonly size: number;
  readonly #offset: number;

  constructor(folder: FileFolder, file: { path: string; type: string; size: number }, offset = 0) {
    this.folder = folder;
    this.path = file.path;
    this.type = file.type;
    this.size = file.size;
    this.#offset = offset;
  }

  slice(start = 0, end: number = this.size): DiskBlob {
    const size = Math.max(0, Math.min(end, this.size) - start);
    return new DiskBlob(this.folder, { path: this.path, type: '', size }, this.#offset + start);
  }

  async arrayBuffer(): Promise<ArrayBuffer> {
    const bytes = await this.folder.read(this.path, this.#offset, this.size);
    return (bytes.length === bytes.buffer.byteLength ? bytes : bytes.slice()).buffer;
  }
}

export class FileFolder {
  readonly #expo: FileSystemModule;
  readonly #parts: readonly [uri: string, ...names: string[]];
  readonly #device: ParleyDeviceModule | null | undefined;
  readonly #onCreate: (uri: string) => void;

  /** `onCreate` is called with the folder's URI before each new file is written. */
  constructor(
    expo: FileSystemModule,
    parts: readonly [uri: string, ...names: string[]],
    device: ParleyDeviceModule | null | undefined,
    onCreate: (uri: string) => void = () => undefined,
  ) {
    this.#expo = expo;
    this.#parts = parts;
    this.#device = device;
    this.#onCreate = onCreate;
  }

  getUri(path: string): string {
    return this.#getFile(path).uri;
  }

  has(path: string): boolean {
    return this.#getFile(path).exists;
  }

  hasSpace(bytes: number): boolean {
    const needed = bytes + RESERVE_BYTES;
    if ((this.#expo.Paths.availableDiskSpace ?? Infinity) >= needed) return true;
    // On iOS, Expo's figure omits the space that the system purges on demand, which is slower to measure.
    return (this.#device?.getAvailableDiskSpace?.() ?? 0) >= needed;
  }

  /** Returns 0 if the size is unknown. */
  measure(uri: string): number {
    return new this.#expo.File(uri).size ?? 0;
  }

  /** Copies the file at `uri`, and returns its size. */
  copy(uri: string, path: string): Promise<number> {
    return this.#change(path, this.measure(uri), async () => {
      await new this.#expo.File(uri).copy(this.#getFile(path));
      return this.measure(this.getUri(path));
    });
  }

  /** Like `copy`, for a file that may be in memory. */
  async save(blob: ReadableFile, path: string): Promise<void> {
    if (blob instanceof DiskBlob) {
      await this.copy(blob.folder.getUri(blob.path), path);
      return;
    }
    let offset = 0;
    do {
      const chunk = await blob.slice(offset, offset + COPY_CHUNK_BYTES).arrayBuffer();
      await this.write(path, offset, new Uint8Array(chunk));
      offset += COPY_CHUNK_BYTES;
    } while (offset < blob.size);
  }

  /** Creates the file if `offset` is 0. */
  write(path: string, offset: number, bytes: Uint8Array): Promise<void> {
    return this.#change(path, bytes.length, async () => {
      const file = this.#getFile(path);
      if (offset === 0) file.create({ overwrite: true });
      else if (file.size !== offset) throw new Error('the partial file was removed');
      await this.overwrite(path, offset, bytes);
    });
  }

  async overwrite(path: string, offset: number, bytes: Uint8Array): Promise<void> {
    const handle = this.#getFile(path).open('rw');
    try {
      handle.offset = offset;
      await handle.writeBytes(bytes);
    } finally {
      handle.close();
    }
  }

  async read(path: string, offset: number, length: number): Promise<Uint8Array<ArrayBuffer>> {
    const handle = this.#getFile(path).open('r');
    try {
      handle.offset = offset;
      const bytes = await handle.readBytes(length);
      if (bytes.length < length) throw new Error('the file has been truncated');
      return bytes;
    } finally {
      handle.close();
    }
  }

  delete(path: string): void {
    const directory = this.#getDirectory(getSubfolder(path));
    if (directory.exists) directory.delete();
  }

  /** Deletes all other files. */
  keepOnly(paths: readonly string[]): void {
    const root = this.#getDirectory();
    if (!root.exists) return;
    const kept = new Set(paths.map(getSubfolder));
    for (const entry of root.list()) if (!kept.has(entry.name)) entry.delete();
  }

  /** Deletes the file if `write` fails. */
  async #change<T>(path: string, bytes: number, write: () => Promise<T>): Promise<T> {
    try {
      if (!this.hasSpace(bytes)) throw diskFullError();
      const directory = this.#getDirectory(getSubfolder(path));
      if (!directory.exists) {
        directory.create({ intermediates: true, idempotent: true });
        this.#onCreate(this.#getDirectory().uri);
      }
      return await write();
    } catch (cause) {
      const isFull = !this.hasSpace(0) || /ENOSPC|No space left/.test(String(cause));
      this.delete(path);
      if (cause instanceof ClientError) throw cause;
      if (isFull) throw diskFullError(cause);
      const message = `the file could not be saved (${String(cause)}): try again`;
      throw new ClientError('BACKEND_UNAVAILABLE', message, {
        metadata: { cause: 'file_not_saved' },
        cause,
      });
    }
  }

  #getFile(path: string): InstanceType<FileSystemModule['File']> {
    return new this.#expo.File(...this.#parts, ...path.split('/'));
  }

  #getDirectory(...names: string[]): InstanceType<FileSystemModule['Directory']> {
    return new this.#expo.Directory(...this.#parts, ...names);
  }
}

/** Returns an unused path. The name and the type come from the sender, so they can contain anything. */
export function createPath(name = '', mimeType = ''): string {
  const type = mimeType.split(';')[0] ?? '';
  const [, stem = name, ownExtension] = /^(.*)\.([a-z0-9]{1,8})$/i.exec(name) ?? [];
  const extension =
    ownExtension ?? EXTENSIONS.get(type) ?? /\/([a-z0-9]{1,4})$/.exec(type)?.[1] ?? 'bin';
  const safe = stem.replace(/[^\w\u00c0-\u1fff\u3040-\ud7af-]+/g, '_').slice(0, NAME_CHARS_MAX);
  return `${newUuid(platformHost())}/${safe || 'file'}.${extension}`;
}

export function diskFullError(cause?: unknown): ClientError {
  return new ClientError(
    'QUOTA_EXCEEDED',
    'the device’s storage is full: free up space and try again',
    { metadata: { cause: 'disk_full' }, cause },
  );
}

function getSubfolder(path: string): string {
  return path.slice(0, path.indexOf('/'));
}
