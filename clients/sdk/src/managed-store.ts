/**
 * Wraps a resource that must be opened and closed in a store that manages both automatically. The resource stays open
 * while the store has subscribers. React may read the value long before it subscribes, or never subscribe. In strict
 * mode, it unsubscribes and immediately resubscribes.
 */
import type { Store } from './store.ts';

interface Closable {
  close(): void;
}

/** Must be longer than an application's first render. */
const UNHEARD_MS_MAX = 10_000;

export class ManagedStore<T, S extends Store<T> & Closable> implements Store<T> {
  readonly #open: () => S;
  #source: S | undefined;
  #listeners = 0;

  constructor(open: () => S) {
    this.#open = open;
  }

  get source(): S {
    if (this.#source === undefined) {
      this.#source = this.#open();
      this.#closeIfUnused(UNHEARD_MS_MAX);
    }
    return this.#source;
  }

  get(): T {
    return this.source.get();
  }

  subscribe(fn: () => void): () => void {
    const stop = this.source.subscribe(fn);
    this.#listeners += 1;
    return () => {
      stop();
      this.#listeners -= 1;
      this.#closeIfUnused(0);
    };
  }

  #closeIfUnused(afterMs: number): void {
    setTimeout(() => {
      if (this.#listeners > 0) return;
      this.#source?.close();
      this.#source = undefined;
    }, afterMs);
  }
}
