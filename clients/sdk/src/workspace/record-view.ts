/** An observable list that is computed from the user's records. */
import type { HostPort } from '../host.ts';
import { Cell, type Store } from '../store.ts';
import type { UserRecord, UserRecords } from './user-records.ts';

export interface RecordSource {
  readonly host: HostPort;
  readonly records: UserRecords;
  /** Applies the changes on this device and queues them for the server. */
  write(changes: readonly UserRecord[]): void;
}

export abstract class RecordView<T> implements Store<readonly T[]> {
  protected readonly source: RecordSource;
  readonly #items = new Cell<readonly T[]>([], (a, b) => JSON.stringify(a) === JSON.stringify(b));

  constructor(source: RecordSource) {
    this.source = source;
  }

  get(): readonly T[] {
    return this.#items.get();
  }

  subscribe(fn: () => void): () => void {
    return this.#items.subscribe(fn);
  }

  refresh(): void {
    this.#items.set(this.compute(this.source.records));
  }

  protected abstract compute(records: UserRecords): T[];
}
