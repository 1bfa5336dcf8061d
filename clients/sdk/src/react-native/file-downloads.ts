/** Writes downloads into the file cache, one chunk at a time. */
import { CHUNK_BYTES } from '../../../../core/portable/media/encrypted-file.ts';
import {
  type Download,
  downloadChunks,
  type OpenOptions,
  untilAborted,
} from '../media/download.ts';
import { findRemovedPlaces, formatPlace } from '../media/message-places.ts';
import { ClientError } from '../protocol/errors.ts';
import type { CacheTable, StorePut } from '../storage/store-port.ts';
import { fetchInRanges } from './fetch-in-ranges.ts';
import type { CachedFile, FileCache } from './file-cache.ts';
import { createPath, diskFullError, type FileFolder } from './file-folder.ts';

type Request = Pick<Download, 'server' | 'file' | 'place'> & { readonly bytesMax: number };

/** Callers who open the same file share its download, which is canceled when all of them have canceled. */
interface SharedDownload {
  readonly result: Promise<CachedFile>;
  readonly canceler: AbortController;
  readonly callers: Set<OpenOptions>;
}

interface PartialFile {
  readonly id: string;
  readonly place: string;
  readonly path: string;
  bytes: number;
}

export class FileDownloads {
  readonly #folder: FileFolder;
  readonly #cache: FileCache;
  readonly #running = new Map<string, SharedDownload>();
  /** The last download that failed, from which the next attempt resumes. */
  #unfinished: PartialFile | undefined;

  constructor(folder: FileFolder, cache: FileCache) {
    this.#folder = folder;
    this.#cache = cache;
  }

  async open(request: Request, options: OpenOptions): Promise<CachedFile> {
    const { file, bytesMax } = request;
    const id = toId(request, bytesMax);
    // The user's own uploads are cached under their media ID.
    const cached = [file.mediaId, toId(request), id].flatMap(
      (each) => this.#cache.find(each) ?? [],
    );
    if (cached[0] !== undefined) return cached[0];
    const shared = this.#running.get(id) ?? this.#start(id, request);
    const caller = { ...options };
    this.#running.set(id, shared);
    shared.callers.add(caller);
    try {
      return await untilAborted(options.signal, shared.result);
    } finally {
      shared.callers.delete(caller);
      if (shared.callers.size === 0) {
        this.#running.delete(id);
        shared.canceler.abort();
      }
    }
  }

  /** Deletes the part of a file that was downloaded before its message left the device. */
  follow(puts: readonly StorePut<CacheTable>[]): void {
    const place = this.#unfinished?.place;
    if (place === undefined || !findRemovedPlaces(puts).has(place)) return;
    try {
      this.#keepUnfinished(undefined);
    } catch {
      // The next start deletes it, and messages must be saved meanwhile.
    }
  }

  /** Resolves once no download can write another file. */
  async cancelAll(): Promise<void> {
    const running = [...this.#running.values()];
    for (const { canceler } of running) canceler.abort();
    await Promise.allSettled(running.map(({ result }) => result));
    this.#keepUnfinished(undefined);
  }

  #start(id: string, request: Request): SharedDownload {
    const canceler = new AbortController();
    const callers = new Set<OpenOptions>();
    const onProgress = (done: number): void => {
      for (const caller of callers) caller.onProgress?.(done);
    };
    const result = this.#download(id, request, { signal: canceler.signal, onProgress });
    return { result, canceler, callers };
  }

  async #download(id: string, request: Request, options: OpenOptions): Promise<CachedFile> {
    const { mediaId, name, mimeType, sizeBytes = 0 } = request.file;
    const place = formatPlace(request.place);
    const partial = this.#takeUnfinished(id) ?? {
      id,
      place,
      path: createPath(name, mimeType),
      bytes: 0,
    };
    const { path } = partial;
    try {
      // The sender declares the size, so only bytes that have arrived evict other files.
      const chunks = downloadChunks({
        ...request,
        ...options,
        fetch: fetchInRanges,
        firstChunk: partial.bytes / CHUNK_BYTES,
      });
      for await (const chunk of chunks) {
        if (!this.#cache.makeSpace(chunk.length)) throw diskFullError();
        await this.#folder.write(path, partial.bytes, chunk);
        partial.bytes += chunk.length;
      }
      if (partial.bytes === 0) await this.#folder.write(path, 0, new Uint8Array());
      if (options.signal?.aborted) throw new ClientError('CANCELED', 'the download was canceled');
    } catch (error) {
      const wasInterrupted = error instanceof ClientError && error.reason === 'BACKEND_UNAVAILABLE';
      if (wasInterrupted && this.#folder.has(path)) this.#keepUnfinished(partial);
      else this.#folder.delete(path);
      throw error;
    }
    const { bytes } = partial;
    return this.#cache.add({ id: bytes === sizeBytes ? toId(request) : id, mediaId, path, bytes });
  }

  #takeUnfinished(id: string): PartialFile | undefined {
    const partial = this.#unfinished;
    if (partial?.id !== id || !this.#folder.has(partial.path)) return undefined;
    this.#unfinished = undefined;
    return partial;
  }

  #keepUnfinished(partial: PartialFile | undefined): void {
    if (this.#unfinished !== undefined) this.#folder.delete(this.#unfinished.path);
    this.#unfinished = partial;
  }
}

/**
 * Includes the key, so that a message with a wrong key cannot spoil another message's file. A limited download may get a
 * rendition, which must not be mistaken for the file.
 */
function toId({ file }: Request, bytesMax = Infinity): string {
  return JSON.stringify([file.mediaId, file.key ?? '', String(bytesMax)]);
}
