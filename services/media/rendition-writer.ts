/** Writes a file's smaller renditions next to it, in parts. */
import { createHash } from 'node:crypto';
import type { StoredRendition } from './media-tables.ts';
import { PART_BYTES, type FileStore, type Part } from './ports.ts';

export class RenditionWriter {
  readonly #store: FileStore;
  readonly #key: string;
  readonly #onRendition: (rendition: StoredRendition) => void;

  /** `key` is the key of the original file. */
  constructor(store: FileStore, key: string, made: (rendition: StoredRendition) => void) {
    this.#store = store;
    this.#key = key;
    this.#onRendition = made;
  }

  /** An empty rendition is discarded. */
  async write(
    about: Omit<StoredRendition, 'sizeBytes'>,
    content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  ): Promise<void> {
    const key = `${about.name}-${this.#key}`;
    const uploadId = await this.#store.begin(key);
    const sizeBytes = await this.#upload(key, uploadId, content).catch(async (error: unknown) => {
      await this.#store.remove({ key, uploadId, sizeBytes: 0 }).catch(() => undefined);
      throw error;
    });
    if (sizeBytes === 0) return this.#store.remove({ key, uploadId, sizeBytes });
    this.#onRendition({ ...about, sizeBytes });
  }

  /** Removes a rendition that may have been left behind by an interrupted attempt. */
  remove(name: string): Promise<void> {
    return this.#store.remove({ key: `${name}-${this.#key}`, uploadId: '', sizeBytes: 0 });
  }

  async #upload(
    key: string,
    uploadId: string,
    content: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  ): Promise<number> {
    const parts: Part[] = [];
    let chunks: Uint8Array[] = [];
    let filled = 0;
    let sizeBytes = 0;
    const flush = async (): Promise<void> => {
      const bytes = Buffer.concat(chunks);
      chunks = [];
      filled = 0;
      sizeBytes += bytes.length;
      const sha256 = createHash('sha256').update(bytes).digest();
      const part = { number: parts.length + 1, sizeBytes: bytes.length, sha256 };
      await this.#store.put({ key, uploadId, sizeBytes }, part, bytes);
      parts.push(part);
    };
    for await (const chunk of content)
      for (let at = 0; at < chunk.length; ) {
        const taken = chunk.subarray(at, at + PART_BYTES - filled);
        chunks.push(taken);
        filled += taken.length;
        at += taken.length;
        if (filled === PART_BYTES) await flush();
      }
    if (filled > 0) await flush();
    if (sizeBytes > 0) await this.#store.finish({ key, uploadId, sizeBytes }, parts);
    return sizeBytes;
  }
}
