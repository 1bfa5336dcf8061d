/**
 * The part of `expo-file-system` 58 that the SDK calls, on real files. Like the native module, it throws for a missing
 * folder, for a file that already exists, and for deleting a file that does not exist.
 */
import * as fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import type { expoFiles } from '@parley/sdk/react-native';

type FileSystemModule = Parameters<typeof expoFiles>[0];
type Location = string | { readonly uri: string };
type CreateOptions = { intermediates?: boolean; idempotent?: boolean; overwrite?: boolean };

export interface NodeFileSystem extends FileSystemModule {
  /** `freeBytes` limits writes, so that a test can fill the disk. Reads wait for `gate`. */
  readonly disk: { freeBytes: number; gate?: Promise<void> };
}

/** `root` gets the folders `Documents` and `Caches`. */
export function createFileSystem(root: string): NodeFileSystem {
  const disk: NodeFileSystem['disk'] = { freeBytes: 2 ** 40 };

  function reserve(bytes: number): void {
    if (bytes > disk.freeBytes) throw new Error('write failed: ENOSPC (No space left on device)');
    disk.freeBytes -= bytes;
  }

  class Entry {
    path: string;

    constructor(first: Location, ...rest: string[]) {
      this.path = join(fileURLToPath(typeof first === 'string' ? first : first.uri), ...rest);
    }

    get name(): string {
      return basename(this.path);
    }

    get exists(): boolean {
      const stats = fs.statSync(this.path, { throwIfNoEntry: false });
      return stats?.isDirectory() === this instanceof Directory;
    }

    delete(): void {
      const files = fs.statSync(this.path).isFile() ? [''] : fs.readdirSync(this.path);
      for (const name of files) disk.freeBytes += fs.statSync(join(this.path, name)).size;
      fs.rmSync(this.path, { recursive: true });
    }
  }

  class Directory extends Entry {
    get uri(): string {
      return `${pathToFileURL(this.path).href}/`;
    }

    create({ intermediates = false, idempotent = false }: CreateOptions = {}): void {
      if (this.exists && idempotent) return;
      if (intermediates) fs.mkdirSync(dirname(this.path), { recursive: true });
      fs.mkdirSync(this.path);
    }

    list(): (Directory | File)[] {
      return fs
        .readdirSync(this.path, { withFileTypes: true })
        .map((entry) => new (entry.isDirectory() ? Directory : File)(this, entry.name));
    }
  }

  class File extends Entry {
    get uri(): string {
      return pathToFileURL(this.path).href;
    }

    get size(): number {
      return this.exists ? fs.statSync(this.path).size : 0;
    }

    create({ intermediates = false, overwrite = false }: CreateOptions = {}): void {
      if (intermediates) fs.mkdirSync(dirname(this.path), { recursive: true });
      fs.writeFileSync(this.path, '', { flag: overwrite ? 'w' : 'wx' });
    }

    async copy(destination: { readonly uri: string }): Promise<void> {
      reserve(this.size);
      await fs.promises.copyFile(this.path, new URL(destination.uri), fs.constants.COPYFILE_EXCL);
    }

    open(mode = 'rw') {
      const descriptor = fs.openSync(this.path, mode === 'r' ? 'r' : 'r+');
      return {
        offset: 0,
        async readBytes(length: number): Promise<Uint8Array<ArrayBuffer>> {
          await disk.gate;
          const bytes = new Uint8Array(length);
          const count = fs.readSync(descriptor, bytes, 0, length, this.offset);
          this.offset += count;
          return count === length ? bytes : bytes.slice(0, count);
        },
        async writeBytes(bytes: Uint8Array): Promise<void> {
          reserve(bytes.length);
          this.offset += fs.writeSync(descriptor, bytes, 0, bytes.length, this.offset);
        },
        close: () => fs.closeSync(descriptor),
      };
    }
  }

  const createRoot = (name: string): Directory => {
    fs.mkdirSync(join(root, name), { recursive: true });
    return new Directory(pathToFileURL(root).href, name);
  };
  const Paths = {
    document: createRoot('Documents'),
    cache: createRoot('Caches'),
    get availableDiskSpace(): number {
      return disk.freeBytes;
    },
  };
  return { File, Directory, Paths, disk };
}
