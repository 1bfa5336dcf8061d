/**
 * A device's storage. Transactions take time and complete in order. A crash loses unfinished transactions, but may
 * randomly commit one of them without reporting it. The storage outlives its clients and can be copied as a backup.
 */
import {
  memoryStore,
  type DatabaseName,
  type StoredPair,
  type StorePort,
  type StorePut,
  type StoreRange,
} from '@parley/sdk';
import type { SimRandom } from './sim-random.ts';
import type { Scope } from './virtual-time.ts';

const TABLES: Readonly<Record<DatabaseName, readonly string[]>> = {
  own: ['meta', 'outbox', 'lanes', 'drafts', 'groups', 'marks', 'intents'],
  cache: ['meta', 'conversations', 'messages', 'pages', 'users', 'members'],
};
const EVERYTHING: StoreRange = { from: [], through: ['\uffff'] };
const WRITE_MS_MAX = 20;
const NOTIFY_MS_MAX = 22;

type OwnTable = Parameters<StorePort['readOwn']>[0];
type CacheTable = Parameters<StorePort['readCache']>[0];

export class DeviceStorage {
  #kept: StorePort = memoryStore();

  /** Opens the storage for one run of a client. Operations still pending when that run ends are lost. */
  open(scope: Scope, random: SimRandom): StorePort {
    return new ScopedStorage(this.#kept, scope, random);
  }

  /** Snapshots the current contents for a later restore, optionally without the cache, which a browser may drop. */
  async backup(withCache: boolean): Promise<() => Promise<void>> {
    const pairs = new Map<string, readonly StoredPair[]>();
    for (const table of TABLES.own)
      pairs.set(`own/${table}`, await this.#kept.readOwn(table as OwnTable, EVERYTHING));
    for (const table of withCache ? TABLES.cache : [])
      pairs.set(`cache/${table}`, await this.#kept.readCache(table as CacheTable, EVERYTHING));
    return async () => {
      const restored = memoryStore();
      const fence = await restored.claim();
      const puts = <T extends string>(database: DatabaseName): StorePut<T>[] =>
        TABLES[database].flatMap((table) =>
          (pairs.get(`${database}/${table}`) ?? []).map(({ key, value }) => ({
            table: table as T,
            key,
            value,
          })),
        );
      await restored.writeOwn(puts<OwnTable>('own'), fence);
      await restored.writeCache(puts<CacheTable>('cache'), fence);
      this.#kept = restored;
    };
  }
}

class ScopedStorage implements StorePort {
  readonly #kept: StorePort;
  readonly #scope: Scope;
  readonly #random: SimRandom;
  #doneMs = 0;
  #notifiedMs = 0;

  constructor(kept: StorePort, scope: Scope, random: SimRandom) {
    this.#kept = kept;
    this.#scope = scope;
    this.#random = random;
  }

  open(): Promise<void> {
    return this.#kept.open();
  }

  close(): Promise<void> {
    return this.#kept.close();
  }

  claim(): Promise<number> {
    return this.#later(() => this.#kept.claim());
  }

  wipe(database: DatabaseName): Promise<void> {
    return this.#later(() => this.#kept.wipe(database));
  }

  readOwn(table: OwnTable, range: StoreRange): Promise<readonly StoredPair[]> {
    return this.#later(() => this.#kept.readOwn(table, range));
  }

  readCache(table: CacheTable, range: StoreRange): Promise<readonly StoredPair[]> {
    return this.#later(() => this.#kept.readCache(table, range));
  }

  writeOwn(puts: readonly StorePut<OwnTable>[], fence: number): Promise<void> {
    const copy = structuredClone(puts);
    return this.#later(() => this.#kept.writeOwn(copy, fence));
  }

  writeCache(puts: readonly StorePut<CacheTable>[], fence: number): Promise<void> {
    const copy = structuredClone(puts);
    return this.#later(() => this.#kept.writeCache(copy, fence));
  }

  /** Runs transactions one at a time and reports each result afterward. The client may crash between the two steps. */
  #later<T>(work: () => Promise<T>): Promise<T> {
    this.#doneMs = this.#next(this.#doneMs, WRITE_MS_MAX);
    this.#notifiedMs = this.#next(Math.max(this.#notifiedMs, this.#doneMs), NOTIFY_MS_MAX);
    const notifyAtMs = this.#notifiedMs;
    return new Promise((resolve, reject) => {
      this.#scope.at(this.#doneMs, () => {
        work().then(
          (value) => this.#scope.at(notifyAtMs, () => resolve(value)),
          (error: unknown) => this.#scope.at(notifyAtMs, () => reject(error as Error)),
        );
      });
    });
  }

  #next(beforeMs: number, withinMs: number): number {
    return Math.max(beforeMs, this.#scope.globalMs + this.#random.delay(0.05, withinMs));
  }
}
