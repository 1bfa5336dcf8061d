/** Combines the key lookups of reads that run together, because a request to the state store costs as much as dozens of keys. */
import type { StateStore } from '../../../storage-engine/contract.ts';

type Values = (Uint8Array | undefined)[];

/** Further lookups start a new request, because the store's thread decrypts all values of a response in one turn. */
const KEYS_MAX = 256;

export class SharedLookups {
  readonly #state: Pick<StateStore, 'getMany'>;
  #open: { readonly keys: Uint8Array[]; readonly values: Promise<Values> } | undefined;

  constructor(state: Pick<StateStore, 'getMany'>) {
    this.#state = state;
  }

  /** Like `StateStore.getMany`. The keys of one call are read from a single snapshot. */
  async getMany(keys: readonly Uint8Array[]): Promise<Values> {
    if (this.#open === undefined || this.#open.keys.length >= KEYS_MAX) {
      const all: Uint8Array[] = [];
      const values = Promise.resolve().then(() => {
        if (this.#open?.keys === all) this.#open = undefined;
        return this.#state.getMany(all);
      });
      this.#open = { keys: all, values };
    }
    const end = this.#open.keys.push(...keys);
    return (await this.#open.values).slice(end - keys.length, end);
  }
}
