/** Remembers in the data directory what the database and the file store must contain. An outdated record causes no alarm. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { WriteCounters } from '../inventory/write-counters.ts';
import type { FileRef } from '../../media/ports.ts';
import { writeFileAtomicAsync } from '../../../platform/system/atomic-write.ts';
import { SerialTask } from './serial-task.ts';

interface Writes {
  /** The cluster and its epoch. A restore or a recovery starts a new record. */
  readonly identity: string;
  readonly counters: WriteCounters;
  /** The operator chose this database with `parley adopt`, whatever it contains. */
  readonly isAdopted: boolean;
  /** The latest uploads through this node, oldest first. */
  readonly files: readonly FileRef[];
  /** The uploads that vanished, until they return or the operator accepts the loss. */
  readonly missingFiles: readonly FileRef[];
}

const FILE = 'known-writes.json';
const EMPTY: Writes = { identity: '', counters: {}, isAdopted: false, files: [], missingFiles: [] };

export class KnownWrites {
  readonly #path: string;
  readonly #saving = new SerialTask(() => this.#write());
  #current = EMPTY;
  #saved = '';

  constructor(dataDir: string) {
    this.#path = join(dataDir, FILE);
  }

  get current(): Writes {
    return this.#current;
  }

  /** Discards a record that has another identity, if one is given. */
  load(identity?: string): this {
    try {
      this.#saved = readFileSync(this.#path, 'utf8');
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion
      this.update(JSON.parse(this.#saved) as Writes);
    } catch {
      // A missing or damaged record counts as empty.
    }
    if (identity !== undefined && identity !== this.#current.identity)
      this.#current = { ...EMPTY, identity };
    return this;
  }

  update(changes: Partial<Writes>): this {
    this.#current = { ...this.#current, ...changes };
    return this;
  }

  /** Never rejects. While the disk is full, the checks use the record in memory, and the next call retries. */
  save(): Promise<void> {
    return this.#saving.run().catch(() => undefined);
  }

  async #write(): Promise<void> {
    const text = `${JSON.stringify(this.#current)}\n`;
    if (text !== this.#saved) await writeFileAtomicAsync(this.#path, text);
    this.#saved = text;
  }
}
