/** Reads an uploaded export in place, so that no decrypted copy is written to disk. */
import { setTimeout as sleep } from 'node:timers/promises';
import { freeBytes } from '../../../core/bytes.ts';
import { MIB } from '../../../core/units.ts';
import type { ByteRange, FileRef, FileStore } from '../../media/ports.ts';
import type { ArchiveSource } from '../formats/archive.ts';
import { isTemporary } from '../import/import-port.ts';

/** A zip is read in many small pieces, and each read from a bucket is a request. */
const BLOCK_BYTES = MIB / 2;
const UNCACHED_BYTES_MAX = 2 * MIB;
const TRIES_MAX = 10;

export class StoredArchive implements ArchiveSource {
  readonly name: string;
  readonly sizeBytes: number;
  /**
   * Rejects if the file store fails. The failed read stays pending, because the readers would take an error for a damaged
   * entry and skip it.
   */
  readonly failure: Promise<never>;
  readonly #store: Pick<FileStore, 'read'>;
  readonly #file: FileRef;
  readonly #blocksMax: number;
  /** The least recently used block is first. */
  readonly #blocks = new Map<number, Promise<Buffer>>();
  #fail: (error: unknown) => void = () => undefined;

  constructor(store: Pick<FileStore, 'read'>, file: FileRef, name: string, cacheBytes: number) {
    this.#blocksMax = cacheBytes / BLOCK_BYTES;
    this.name = name;
    this.sizeBytes = file.sizeBytes;
    this.#store = store;
    this.#file = file;
    this.failure = new Promise((_, reject) => (this.#fail = reject));
  }

  async *read(from: number, until: number): AsyncGenerator<Buffer> {
    const end = Math.min(until, this.sizeBytes);
    for (let at = from; at < end;) {
      const start = at - (at % BLOCK_BYTES);
      // No other entry needs the blocks that lie entirely within this range.
      const wholeEnd = Math.min(end - (end % BLOCK_BYTES), at + UNCACHED_BYTES_MAX);
      if (at === start && at < wholeEnd) {
        yield* await this.#fetch({ from: at, until: wholeEnd });
        at = wholeEnd;
        continue;
      }
      const piece = (await this.#getBlock(start)).subarray(at - start, end - start);
      if (piece.length === 0) return;
      at += piece.length;
      // The caller gets a copy, because the block is freed when it leaves the cache.
      yield Buffer.from(piece);
    }
  }

  #getBlock(start: number): Promise<Buffer> {
    const block = this.#blocks.get(start) ?? this.#fetchBlock(start);
    this.#blocks.delete(start);
    this.#blocks.set(start, block);
    const [oldest = start] = this.#blocks.keys();
    if (this.#blocks.size > this.#blocksMax) {
      // Reads that are waiting for this block resume first.
      void this.#blocks.get(oldest)?.then(freeBytes);
      this.#blocks.delete(oldest);
    }
    return block;
  }

  async #fetchBlock(from: number): Promise<Buffer> {
    const chunks = await this.#fetch({ from, until: Math.min(from + BLOCK_BYTES, this.sizeBytes) });
    const block = Buffer.concat(chunks);
    for (const chunk of chunks) freeBytes(chunk);
    return block;
  }

  #fetch(range: ByteRange): Promise<readonly Buffer[]> {
    return new Promise((resolve) => void this.#fetchWithRetries(range).then(resolve, this.#fail));
  }

  async #fetchWithRetries(range: ByteRange): Promise<readonly Buffer[]> {
    for (let tries = 1; ; tries++)
      try {
        const chunks: Buffer[] = [];
        for await (const chunk of this.#store.read(this.#file, range))
          chunks.push(Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length));
        return chunks;
      } catch (thrown) {
        if (!isTemporary(thrown) || tries === TRIES_MAX) throw thrown;
        await sleep(tries * 1000);
      }
  }
}
