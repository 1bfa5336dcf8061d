/** Looks up a backup's files by path without keeping its file list in memory. Lookups in list order are the fastest. */
import { hash } from 'node:crypto';
import { toParleyError } from '../../../../core/errors.ts';
import type { BackupStore } from './backup-store.ts';
import type { Backup, BackupFile } from '../contract.ts';
import { HashIndex } from './hash-index.ts';

/** A part lists several hundred files. */
const CACHED_PARTS_MAX = 16;

export class FileIndex {
  readonly #backups: BackupStore;
  readonly #id: string;
  /** The readable parts of the list. */
  readonly #list: string[] = [];
  readonly #partOfPath = new HashIndex();
  readonly #cache = new Map<string, ReadonlyMap<string, BackupFile>>();

  private constructor(backups: BackupStore, id: string) {
    this.#backups = backups;
    this.#id = id;
  }

  /** Omits the files in corrupt parts of the list. The index is empty if `backup` is undefined. */
  static async open(
    backups: BackupStore,
    backup: Pick<Backup, 'id' | 'list'> | undefined,
  ): Promise<FileIndex> {
    const index = new FileIndex(backups, backup?.id ?? '');
    for (const part of backup?.list ?? [])
      try {
        for await (const { path } of backups.listFiles({ id: index.#id, list: [part] }))
          index.#partOfPath.set(hash('sha256', path), index.#list.length);
        index.#list.push(part);
      } catch (error) {
        if (toParleyError(error).reason !== 'CORRUPT_ENTRY') throw error;
      }
    return index;
  }

  /** Does not read the list. */
  has(path: string): boolean {
    return this.#partOfPath.has(hash('sha256', path));
  }

  async get(path: string): Promise<BackupFile | undefined> {
    const part = this.#list[this.#partOfPath.get(hash('sha256', path)) ?? -1];
    if (part === undefined) return undefined;
    const files = this.#cache.get(part) ?? (await this.#readPart(part));
    this.#cache.delete(part);
    this.#cache.set(part, files);
    const [oldest = ''] = this.#cache.keys();
    if (this.#cache.size > CACHED_PARTS_MAX) this.#cache.delete(oldest);
    return files.get(path);
  }

  values(): AsyncGenerator<BackupFile> {
    return this.#backups.listFiles({ id: this.#id, list: this.#list });
  }

  async #readPart(part: string): Promise<ReadonlyMap<string, BackupFile>> {
    const files = new Map<string, BackupFile>();
    for await (const file of this.#backups.listFiles({ id: this.#id, list: [part] }))
      files.set(file.path, file);
    return files;
  }
}
