/**
 * The IndexedDB store. It uses two databases, so that losing the cache never affects `own`. The fence is stored in
 * `own` and is read in every write transaction.
 *
 * Write transactions run one at a time, each transaction on `own` waits for the disk, and sending a message takes
 * several transactions. To keep up, new writes to `own` join the transaction that is already queued, so a slow device
 * ends up with larger transactions instead of a longer queue.
 */
import { type IDBPDatabase, type IDBPObjectStore, type IDBPTransaction, openDB } from 'idb';
import { ClientError } from '../protocol/errors.ts';
import {
  type CacheTable,
  type DatabaseName,
  type OwnTable,
  SHARED_FENCE,
  type StoredPair,
  type StoreKey,
  type StorePort,
  type StorePut,
  type StoreRange,
  TABLES,
  VALUE_BYTES_MAX,
} from './store-port.ts';

export { keepUnsent } from './keep-unsent.ts';

/**
 * The cache starts empty after a version change, because its data can be refetched from the server. The data in `own`
 * must be preserved.
 */
const VERSIONS: Readonly<Record<DatabaseName, number>> = { own: 1, cache: 2 };
const FENCE_KEY = ['fence'];
const READ_MAX = 1_000_000;

type Database = IDBPDatabase;
type AnyTable = OwnTable | CacheTable;
type ReadTable = IDBPObjectStore<unknown, [AnyTable], AnyTable, 'readonly'>;
type WriteTransaction = IDBPTransaction<unknown, AnyTable[], 'readwrite'>;

/** Only newer browsers have this method. */
interface RecordSource extends ReadTable {
  getAllRecords?(options: object): Promise<readonly StoredPair[]>;
}

/** A queued transaction on `own` that has not started yet. */
interface WriteBatch {
  readonly fence: number;
  readonly puts: StorePut<OwnTable>[];
  readonly done: Promise<void>;
}

/** Use one `name` per account, such as `parley-usr_…`. */
export function indexedDbStore(name: string): StorePort {
  return new IdbStore(name);
}

class IdbStore implements StorePort {
  readonly #name: string;
  readonly #open = new Map<DatabaseName, Database>();
  /** Reads of the same table that start in the same event loop iteration share a transaction. Rendering the first screen takes 50 reads. */
  readonly #reading = new Map<string, ReadTable>();
  #batch: WriteBatch | undefined;
  #opening: Promise<void> | undefined;

  constructor(name: string) {
    this.#name = name;
  }

  /** Always reconnects, because iOS closes the connections of a background page without an event. */
  open(): Promise<void> {
    return (this.#opening ??= this.#reconnect().finally(() => (this.#opening = undefined)));
  }

  async close(): Promise<void> {
    await this.#opening?.catch(() => undefined);
    this.#disconnect();
  }

  async #reconnect(): Promise<void> {
    this.#disconnect();
    // Both become usable together, so that a new write cannot overtake one that waits to be retried.
    const [own, cache] = await Promise.allSettled([
      this.#openDatabase('own'),
      this.#openDatabase('cache'),
    ]);
    // `keepUnsent` writes to `own` even if the cache cannot open.
    if (own.status === 'fulfilled') this.#open.set('own', own.value);
    if (cache.status === 'rejected') throw cache.reason;
    this.#open.set('cache', cache.value);
    if (own.status === 'rejected') throw own.reason;
  }

  /** Transactions that have started still finish. */
  #disconnect(): void {
    for (const database of this.#open.values()) database.close();
    this.#open.clear();
    this.#batch = undefined;
  }

  async claim(): Promise<number> {
    // The fence in `own` is authoritative. The same value is written to the cache, so both databases reject previous
    // owners.
    const fence = await this.#update('own', (held) => held + 1);
    await this.#update('cache', () => fence);
    return fence;
  }

  readOwn(table: OwnTable, range: StoreRange): Promise<readonly StoredPair[]> {
    return this.#read('own', table, range);
  }

  readCache(table: CacheTable, range: StoreRange): Promise<readonly StoredPair[]> {
    return this.#read('cache', table, range);
  }

  /** Resolves once the writes to `own` are on disk. */
  async writeOwn(puts: readonly StorePut<OwnTable>[], fence: number): Promise<void> {
    checkSizes(puts);
    if (this.#batch?.fence !== fence) this.#batch = this.#startBatch(fence);
    for (const put of puts) this.#batch.puts.push(put);
    return this.#batch.done;
  }

  async writeCache(puts: readonly StorePut<CacheTable>[], fence: number): Promise<void> {
    checkSizes(puts);
    const tables = [...new Set<AnyTable>(['meta', ...puts.map((put) => put.table)])];
    const transaction = this.#getDatabase('cache').transaction(tables, 'readwrite', {
      durability: 'relaxed',
    });
    const held: unknown = await transaction.objectStore('meta').get(FENCE_KEY);
    return commit(transaction, puts, held === fence);
  }

  async wipe(database: DatabaseName): Promise<void> {
    const tables: readonly AnyTable[] = TABLES[database];
    const transaction = this.#getDatabase(database).transaction([...tables], 'readwrite');
    const fence: unknown = await transaction.objectStore('meta').get(FENCE_KEY);
    await Promise.all([
      ...tables.map(async (table) => transaction.objectStore(table).clear()),
      ...(fence === undefined ? [] : [transaction.objectStore('meta').put(fence, FENCE_KEY)]),
      transaction.done,
    ]);
  }

  async #update(database: DatabaseName, next: (held: number) => number): Promise<number> {
    const transaction = this.#getDatabase(database).transaction('meta', 'readwrite');
    const held = (await transaction.store.get(FENCE_KEY)) as number | undefined;
    const fence = next(held ?? 0);
    await transaction.store.put(fence, FENCE_KEY);
    await transaction.done;
    return fence;
  }

  #startBatch(fence: number): WriteBatch {
    const tables: AnyTable[] = [...TABLES.own];
    const transaction = this.#getDatabase('own').transaction(tables, 'readwrite', {
      durability: 'strict',
    });
    const puts: StorePut<OwnTable>[] = [];
    // The fence is read once the earlier transactions have finished.
    const done = transaction
      .objectStore('meta')
      .get(FENCE_KEY)
      .finally(() => {
        if (this.#batch?.puts === puts) this.#batch = undefined;
      })
      .then((held: unknown) => commit(transaction, puts, held === fence || fence === SHARED_FENCE));
    return { fence, puts, done };
  }

  async #read(
    database: DatabaseName,
    table: AnyTable,
    range: StoreRange,
  ): Promise<readonly StoredPair[]> {
    const store = this.#getTable(database, table);
    const bounds = IDBKeyRange.bound(range.from, range.through);
    const limit = range.limit ?? READ_MAX;
    if (range.reverse !== true) {
      const [keys, values] = await Promise.all([
        store.getAllKeys(bounds, limit),
        store.getAll(bounds, limit),
      ]);
      return keys
        .map((key, i) => ({ key: key as unknown as StoreKey, value: values[i] as unknown }))
        .filter(isData);
    }
    // A cursor needs a round trip to the browser's storage process for each step.
    const records = await (store as RecordSource).getAllRecords?.({
      query: bounds,
      count: limit,
      direction: 'prev',
    });
    if (records) return records.map(({ key, value }) => ({ key, value })).filter(isData);
    const pairs: StoredPair[] = [];
    let cursor = await store.openCursor(bounds, 'prev');
    while (cursor !== null && pairs.length < limit) {
      pairs.push({ key: cursor.key as unknown as StoreKey, value: cursor.value as unknown });
      cursor = await cursor.continue();
    }
    return pairs.filter(isData);
  }

  #getTable(database: DatabaseName, table: AnyTable): ReadTable {
    const name = `${database}.${table}`;
    const shared = this.#reading.get(name);
    if (shared !== undefined) return shared;
    const { store } = this.#getDatabase(database).transaction(table, 'readonly');
    this.#reading.set(name, store);
    queueMicrotask(() => this.#reading.delete(name));
    return store;
  }

  async #openDatabase(database: DatabaseName): Promise<Database> {
    const opened: Database = await openDB(`${this.#name}.${database}`, VERSIONS[database], {
      upgrade: (upgraded) => {
        if (database === 'cache')
          for (const table of [...upgraded.objectStoreNames]) upgraded.deleteObjectStore(table);
        for (const table of TABLES[database]) upgraded.createObjectStore(table);
      },
      // Another tab has opened a newer version, or storage was cleared. The database is reopened the next time it is
      // used.
      blocking: () => opened.close(),
    });
    return opened;
  }

  #getDatabase(database: DatabaseName): Database {
    // Another transaction is starting, so later writes must not be reordered ahead of it.
    if (database === 'own') this.#batch = undefined;
    const open = this.#open.get(database);
    if (open === undefined) throw new DOMException('the database is closed', 'InvalidStateError');
    return open;
  }
}

/** The fence is stored alongside the data but is not part of it. */
function isData(pair: StoredPair): boolean {
  return pair.key[0] !== FENCE_KEY[0];
}

async function commit(
  transaction: WriteTransaction,
  puts: readonly StorePut<AnyTable>[],
  isOwner: boolean,
): Promise<void> {
  if (!isOwner) {
    transaction.abort();
    await transaction.done.catch(() => undefined);
    throw new ClientError('FENCED', 'another client instance took over');
  }
  const writes = puts.map((put) => write(transaction.objectStore(put.table), put));
  // An automatic commit would wait until the page, which may be busy rendering, has received each write's result.
  transaction.commit();
  await Promise.all([...writes, transaction.done]);
}

async function write(
  store: {
    put?: (value: unknown, key: IDBValidKey) => Promise<unknown>;
    delete?: (key: IDBValidKey) => Promise<void>;
  },
  put: StorePut<string>,
): Promise<void> {
  const key = [...put.key];
  if (put.value === undefined) await store.delete?.(key);
  else await store.put?.(put.value, key);
}

function checkSizes(puts: readonly StorePut<string>[]): void {
  for (const put of puts)
    if (put.value !== undefined && JSON.stringify(put.value).length > VALUE_BYTES_MAX)
      throw new ClientError('PAYLOAD_TOO_LARGE', `a value for ${put.table} is too large to store`);
}
