/** Keeps the files of unsent messages on disk, and their keys and paths in SQLite. */
import { fromBase64 } from '../media/bytes.ts';
import type { FileShelf, StoredFile } from '../media/file-store.ts';
import type { OutgoingFile } from '../media/media-interface.ts';
import { ByteBlob } from './byte-blob.ts';
import { createPath, DiskBlob, type FileFolder } from './file-folder.ts';
import { decodeFiles, encodeFiles } from './file-records.ts';
import type { ItemDatabase } from './item-database.ts';

type BlobRecord = Pick<DiskBlob, 'path' | 'type' | 'size'>;

export class DiskShelf implements FileShelf {
  readonly #items: ItemDatabase;
  readonly #folder: FileFolder;
  /** The entries that could not be written, as on a full disk. Their uploads still read the files. */
  readonly #unsaved = new Map<string, readonly StoredFile[]>();
  #queueTail: Promise<unknown> = Promise.resolve();

  constructor(items: ItemDatabase, folder: FileFolder) {
    this.#items = items;
    this.#folder = folder;
  }

  async put(key: string, files: readonly StoredFile[]): Promise<void> {
    if (files.length === 0) return;
    await this.enqueue(async () => {
      this.#unsaved.set(key, files);
      await this.#put(key, files);
      this.#unsaved.delete(key);
    });
  }

  get(key: string): Promise<readonly StoredFile[] | undefined> {
    return this.enqueue(
      async () => this.#unsaved.get(key) ?? (await this.#get(key)) ?? this.#migrate(key),
    );
  }

  remove(key: string): Promise<void> {
    return this.enqueue(async () => {
      const unsaved = listBlobPaths(this.#unsaved.get(key) ?? []);
      if (this.#unsaved.delete(key)) await this.#deleteIfUnused(unsaved);
      await this.#items.remove(key);
      const text = await this.#items.read(`waiting/${key}`);
      if (text === undefined) return;
      await this.#items.delete(`waiting/${key}`);
      await this.#deleteIfUnused(listPaths(text));
    });
  }

  /** Like `put`, and deletes the files that the entry no longer lists. */
  replace(key: string, files: readonly OutgoingFile[]): Promise<void> {
    if (files.length === 0) return this.remove(key);
    return this.enqueue(async () => {
      const text = await this.#items.read(`waiting/${key}`);
      await this.#put(key, files);
      if (text !== undefined) await this.#deleteIfUnused(listPaths(text));
    });
  }

  clear(): Promise<void> {
    return this.enqueue(async () => {
      this.#unsaved.clear();
      this.#folder.keepOnly([]);
      await this.#items.deleteAll('waiting');
      await this.#items.clear();
    });
  }

  /** Deletes the files that an earlier run of the app attached but never sent. */
  deleteUnused(): Promise<void> {
    return this.enqueue(async () => this.#folder.keepOnly(await this.#listAllPaths()));
  }

  /** The SDK does not wait for `put` before it calls `get` or `remove`, so operations run in the order of their calls. */
  enqueue<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#queueTail.then(work, work);
    this.#queueTail = result;
    return result;
  }

  async #put(key: string, files: readonly OutgoingFile[]): Promise<void> {
    const text = await encodeFiles(files, async (blob): Promise<BlobRecord> => {
      const { type, size } = blob;
      if (blob instanceof DiskBlob && blob.folder === this.#folder)
        return { path: blob.path, type, size };
      const path = createPath('', type);
      await this.#folder.save(blob, path);
      return { path, type, size };
    });
    await this.#items.write(`waiting/${key}`, text);
  }

  async #get(key: string): Promise<readonly StoredFile[] | undefined> {
    const text = await this.#items.read(`waiting/${key}`);
    if (text === undefined) return undefined;
    return decodeFiles(text, (record: BlobRecord) => new DiskBlob(this.#folder, record));
  }

  /** Moves a base64 row of `files: true` to disk. If the disk is full, the upload runs from memory. */
  async #migrate(key: string): Promise<readonly StoredFile[] | undefined> {
    const files = await this.#items.get(
      key,
      ({ base64, type }) => new ByteBlob([fromBase64(base64)], { type }),
    );
    if (files === undefined) return undefined;
    try {
      await this.#put(key, files);
    } catch {
      return files;
    }
    await this.#items.remove(key);
    return this.#get(key);
  }

  /** A file can belong to a draft and to several messages. */
  async #deleteIfUnused(paths: readonly string[]): Promise<void> {
    const used = new Set(await this.#listAllPaths());
    for (const path of paths) if (!used.has(path)) this.#folder.delete(path);
  }

  async #listAllPaths(): Promise<string[]> {
    const saved = (await this.#items.readAll('waiting')).flatMap(listPaths);
    return [...saved, ...listBlobPaths([...this.#unsaved.values()].flat())];
  }
}

function listBlobPaths(files: readonly OutgoingFile[]): string[] {
  return files
    .flatMap(({ blob, thumbnail }) => [blob, thumbnail?.blob])
    .flatMap((blob) => (blob instanceof DiskBlob ? blob.path : []));
}

function listPaths(text: string): string[] {
  const paths: string[] = [];
  decodeFiles(text, (record: BlobRecord) => {
    paths.push(record.path);
    return record;
  });
  return paths;
}
