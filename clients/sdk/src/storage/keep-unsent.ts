/** Stores the unsent messages and drafts of a client that fell back to memory, as soon as its store works again. */
import { type HostPort, platformHost } from '../host.ts';
import type { OwnTable, StorePort, StorePut } from './store-port.ts';

/** The client reads these tables only at startup. Other writes, such as keys, may be based on reads of the empty memory. */
const KEPT: readonly OwnTable[] = ['outbox', 'lanes', 'drafts', 'groups'];
/** With more changed keys than this, the client stays in memory only. */
const PENDING_MAX = 10_000;

/** Wraps a store for `createClient`. After a failure, the store is tried again at each write and when the page wakes. */
export function keepUnsent(store: StorePort, host: HostPort = platformHost()): StorePort {
  store.fallBack = (memory, fence) => {
    const backlog = new Backlog(store, fence, host);
    return {
      open: () => memory.open(),
      readCache: (...args) => memory.readCache(...args),
      writeCache: (...args) => memory.writeCache(...args),
      claim: () => memory.claim(),
      readOwn(table, range) {
        // An outbox that was loaded from memory would overwrite the stored one.
        if (KEPT.includes(table)) backlog.discard();
        return memory.readOwn(table, range);
      },
      async writeOwn(puts, held) {
        await memory.writeOwn(puts, held);
        backlog.add(puts);
      },
      wipe(database) {
        if (database === 'own') backlog.discard();
        return memory.wipe(database);
      },
      async close() {
        await backlog.flush();
        backlog.discard();
        await store.close();
      },
    };
  };
  return store;
}

class Backlog {
  readonly #store: StorePort;
  readonly #fence: number;
  readonly #unsubscribe: () => void;
  /** The latest write to each key. */
  readonly #pending = new Map<string, StorePut<OwnTable>>();
  #isDiscarded = false;
  #flushing: Promise<void> | undefined;

  constructor(store: StorePort, fence: number, host: HostPort) {
    this.#store = store;
    this.#fence = fence;
    this.#unsubscribe = host.onSignal(() => void this.flush());
  }

  add(puts: readonly StorePut<OwnTable>[]): void {
    // Another tab's send leaves the queue when it enters the outbox.
    for (const put of puts)
      if (KEPT.includes(put.table) || put.key[0] === 'queue')
        this.#pending.set(JSON.stringify([put.table, put.key]), put);
    if (this.#isDiscarded || this.#pending.size > PENDING_MAX) this.discard();
    void this.flush();
  }

  discard(): void {
    this.#isDiscarded = true;
    this.#pending.clear();
    this.#unsubscribe();
  }

  /** Never rejects. The fence keeps it from writing after another tab has taken over. */
  flush(): Promise<void> | undefined {
    if (this.#pending.size > 0) this.#flushing ??= this.#write();
    return this.#flushing;
  }

  async #write(): Promise<void> {
    try {
      // The failure may affect only the cache.
      await this.#store.open().catch(() => undefined);
      while (this.#pending.size > 0) {
        const written = new Map(this.#pending);
        await this.#store.writeOwn([...written.values()], this.#fence);
        for (const [name, put] of written)
          if (this.#pending.get(name) === put) this.#pending.delete(name);
      }
    } catch {
      // The writes stay pending.
    }
    this.#flushing = undefined;
  }
}
