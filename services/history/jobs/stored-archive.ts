/** Reads an uploaded export in place, so that no decrypted copy is written to disk. */
import { setTimeout as sleep } from 'node:timers/promises';
import { MIB } from '../../../core/units.ts';
import type { FileRef, FileStore } from '../../media/ports.ts';
import type { ArchiveSource } from '../archive.ts';
import { isTemporary } from '../import-port.ts';

/** A zip is read in many small pieces, and each read from a bucket is a request. */
const BLOCK_BYTES = MIB / 2;
const BLOCKS_MAX = 12;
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
  /** The least recently used block is first. */
  readonly #blocks = new Map<number, Promise<Buffer>>();
  #fail: (error: unknown) => void = () => undefined;

  constructor(store: Pick<FileStore, 'read'>, file: FileRef, name: string) {
    this.name = name;
    this.sizeBytes = file.sizeBytes;
    this.#store = store;
    this.#file = file;
    this.failure = new Promise((_, reject) => (this.#fail = reject));
  }

  async *read(from: number, until: number): AsyncGenerator<Buffer> {
    const end = Math.min(until, this.sizeBytes);
    for (let at = from; at < end; ) {
      const start = at - (at % BLOCK_BYTES);
      const piece = (await this.#getBlock(start)).subarray(at - start, end - start);
      if (piece.length === 0) return;
      yield piece;
      at += piece.length;
    }
  }

  #getBlock(start: number): Promise<Buffer> {
    const block =
      this.#blocks.get(start) ??
      new Promise<Buffer>((resolve) => void this.#fetchBlock(start).then(resolve, this.#fail));
    this.#blocks.delete(start);
    this.#blocks.set(start, block);
    const [oldest = start] = this.#blocks.keys();
    if (this.#blocks.size > BLOCKS_MAX) this.#blocks.delete(oldest);
    return block;
  }

  async #fetchBlock(from: number): Promise<Buffer> {
    const range = { from, until: Math.min(from + BLOCK_BYTES, this.sizeBytes) };
    for (let tries = 1; ; tries++)
      try {
        const chunks: Uint8Array[] = [];
        for await (const chunk of this.#store.read(this.#file, range)) chunks.push(chunk);
        return Buffer.concat(chunks);
      } catch (thrown) {
        if (!isTemporary(thrown) || tries === TRIES_MAX) throw thrown;
        await sleep(tries * 1000);
      }
  }
}
