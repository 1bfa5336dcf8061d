/**
 * The decrypted files on disk. A file stays while a cached message references it, up to a size limit. A file without a
 * cached message stays only until the next start, because nothing would report that message's deletion.
 */
import type { HostPort } from '../host.ts';
import type { FilePlace } from '../media/download.ts';
import type { Message } from '../protocol/contract.ts';
import { ClientError } from '../protocol/errors.ts';
import type { CacheTable, StorePort, StorePut } from '../storage/store-port.ts';
import type { FileFolder } from './file-folder.ts';
import type { ItemDatabase } from './item-database.ts';

export interface CachedFile {
  readonly id: string;
  readonly mediaId: string;
  readonly path: string;
  readonly bytes: number;
  /** The cached messages that reference the file, as `conversation/sequence`. */
  places: readonly string[];
  usedMs: number;
}

interface FileCacheDependencies {
  readonly folder: FileFolder;
  readonly items: ItemDatabase;
  readonly store: Pick<StorePort, 'readCache'>;
  readonly host: Pick<HostPort, 'nowMs'>;
  readonly bytesMax: number;
}

/** Each start reads the index and lists the folder. */
const FILES_MAX = 2_000;
/** The time of a file's last use is saved at most this often. */
const USED_MS = 3_600_000;

export class FileCache {
  readonly #deps: FileCacheDependencies;
  /** Least recently used first. */
  readonly #files = new Map<string, CachedFile>();

  constructor(deps: FileCacheDependencies) {
    this.#deps = deps;
  }

  /** Reads the index, and deletes the files that it does not list. */
  async load(): Promise<void> {
    const { items, folder } = this.#deps;
    const rows = await items.readAll('cached').catch(() => []);
    const files = rows.map((text) => JSON.parse(text) as CachedFile);
    for (const file of files.sort((a, b) => a.usedMs - b.usedMs)) this.#files.set(file.id, file);
    folder.keepOnly(files.map(({ path }) => path));
  }

  find(id: string): CachedFile | undefined {
    const file = this.#files.get(id);
    if (file === undefined || this.#deps.folder.has(file.path)) return file;
    // The system empties the cache folder when it needs space.
    this.#remove(file);
    return undefined;
  }

  /** A file that is larger than the limit stays until the next file is added. */
  add(fields: Omit<CachedFile, 'places' | 'usedMs'>): CachedFile {
    const replaced = this.#files.get(fields.id);
    if (replaced !== undefined) this.#remove(replaced);
    let bytes = fields.bytes;
    for (const each of this.#files.values()) bytes += each.bytes;
    for (const oldest of this.#files.values()) {
      if (bytes <= this.#deps.bytesMax && this.#files.size < FILES_MAX) break;
      bytes -= oldest.bytes;
      this.#remove(oldest);
    }
    const file = { ...fields, places: [], usedMs: this.#deps.host.nowMs() };
    this.#files.set(file.id, file);
    return file;
  }

  /** Evicts files until the disk has room for `bytes`. Returns false, and evicts nothing, if that is impossible. */
  makeSpace(bytes: number): boolean {
    const { folder } = this.#deps;
    if (folder.hasSpace(bytes)) return true;
    const files = [...this.#files.values()];
    if (!folder.hasSpace(files.reduce((rest, file) => rest - file.bytes, bytes))) return false;
    for (const oldest of files) if (!folder.hasSpace(bytes)) this.#remove(oldest);
    return folder.hasSpace(bytes);
  }

  /** Records that a message showed the file. Rejects if the message has been deleted, even during the download. */
  async use(file: CachedFile, { conversationId, sequence }: FilePlace): Promise<void> {
    const key = [conversationId, sequence];
    const place = key.join('/');
    const nowMs = this.#deps.host.nowMs();
    const isKnown = file.places.includes(place);
    if (this.#files.get(file.id) === file && this.#files.delete(file.id))
      this.#files.set(file.id, file);
    if (isKnown && nowMs - file.usedMs < USED_MS) return;
    file.usedMs = nowMs;
    // The place is added first, so that `follow` notices a deletion during the read.
    if (!isKnown) file.places = [...file.places, place];
    const range = { from: key, through: key };
    const [row] = await this.#deps.store.readCache('messages', range).catch(() => []);
    const isDeleted = (row?.value as Message | undefined)?.deleted === true;
    const isFollowed = file.places.includes(place) && references(row?.value, file);
    if (!isFollowed) file.places = file.places.filter((each) => each !== place);
    if (isDeleted && file.places.length === 0) this.#remove(file);
    else if (isFollowed) this.#save(file);
    if (isDeleted) throw new ClientError('TARGET_DELETED', 'the message has been deleted');
  }

  /** Call this before the puts are written, so that a crash cannot leave the file of a deleted message. */
  follow(puts: readonly StorePut<CacheTable>[]): void {
    const messages = new Map<string, unknown>();
    for (const { table, key, value } of puts)
      if (table === 'messages') messages.set(key.join('/'), value);
    if (messages.size === 0) return;
    for (const file of this.#files.values()) {
      if (file.places.length === 0) this.#adopt(file, messages);
      else if (file.places.some((place) => messages.has(place))) this.#recheck(file, messages);
    }
  }

  /** Deletes the files that no cached message references. */
  deleteUnreferenced(): void {
    for (const file of this.#files.values()) if (file.places.length === 0) this.#remove(file);
  }

  async clear(): Promise<void> {
    this.#files.clear();
    this.#deps.folder.keepOnly([]);
    await this.#deps.items.deleteAll('cached');
  }

  /** An uploaded file is cached before its message has a sequence number. */
  #adopt(file: CachedFile, messages: ReadonlyMap<string, unknown>): void {
    const found = [...messages].filter(([, message]) => references(message, file));
    file.places = found.map(([place]) => place);
    if (found.length > 0) this.#save(file);
  }

  #recheck(file: CachedFile, messages: ReadonlyMap<string, unknown>): void {
    const { places } = file;
    file.places = places.filter(
      (place) => !messages.has(place) || references(messages.get(place), file),
    );
    if (file.places.length === 0) this.#remove(file);
    else if (file.places.length < places.length) this.#save(file);
  }

  /** After a failure, the next start deletes the file. */
  #save(file: CachedFile): void {
    if (this.#files.get(file.id) === file)
      this.#deps.items.write(`cached/${file.path}`, JSON.stringify(file)).catch(() => undefined);
  }

  #remove(file: CachedFile): void {
    if (this.#files.get(file.id) === file) this.#files.delete(file.id);
    this.#deps.items.delete(`cached/${file.path}`).catch(() => undefined);
    try {
      this.#deps.folder.delete(file.path);
    } catch {
      // The next start deletes it, and messages must be saved meanwhile.
    }
  }
}

function references(message: unknown, { mediaId }: CachedFile): boolean {
  const { attachments, card } = (message as Message | undefined)?.content?.message ?? {};
  if (attachments === undefined && card === undefined) return false;
  return JSON.stringify([attachments, card]).includes(JSON.stringify(mediaId));
}
