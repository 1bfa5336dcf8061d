/** Accesses a backup's destination through the node that coordinates the backup, so only that node needs to reach it. */
import { invariant } from '../../../../core/invariant.ts';
import { CHUNK_BYTES, type StepCaller } from '../create/backup-steps.ts';
import type { BackupStorage, StoredFile } from '../contract.ts';

export class RelayedStorage implements BackupStorage {
  readonly label = 'the backup destination';
  readonly #call: StepCaller;
  readonly #from: number;
  #last: Promise<unknown> = Promise.resolve();

  /** `from` is this node's ID. */
  constructor(call: StepCaller, from: number) {
    this.#call = call;
    this.#from = from;
  }

  read(name: string): Promise<Uint8Array | undefined> {
    return this.#enqueue(async () => {
      const chunks: Uint8Array[] = [];
      for (let at = 0; ; at += CHUNK_BYTES) {
        const { bytes, data } = await this.#call('read', { from: this.#from, name, at });
        if (bytes < 0) return undefined;
        chunks.push(data);
        if (at + CHUNK_BYTES >= bytes) return Buffer.concat(chunks);
      }
    });
  }

  write(name: string, content: Uint8Array): Promise<void> {
    const file = { from: this.#from, name, bytes: content.length };
    return this.#enqueue(async () => {
      for (let at = 0; at === 0 || at < content.length; at += CHUNK_BYTES)
        await this.#call('write', { ...file, at }, content.subarray(at, at + CHUNK_BYTES));
    });
  }

  async settle(): Promise<void> {
    await this.#call('settle', {});
  }

  remove(): Promise<void> {
    invariant(false, 'backup.only-coordinator-prunes');
  }

  /** Only one listing of a folder can be in progress. */
  async *list(folder: string): AsyncGenerator<StoredFile> {
    for (let page = 0; ; page++) {
      const { files } = await this.#call('list', { from: this.#from, folder, page });
      if (files.length === 0) return;
      yield* files;
    }
  }

  /** The coordinator buffers one file per node. */
  #enqueue<T>(transfer: () => Promise<T>): Promise<T> {
    const result = this.#last.then(transfer);
    this.#last = result.catch(() => undefined);
    return result;
  }
}
