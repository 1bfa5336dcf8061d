/**
 * The SDK's device storage consists of two databases. `own` holds data that does not exist anywhere else (outbox,
 * drafts, markers) and is never dropped silently. `cache` may be lost at any time.
 *
 * Every write is one atomic transaction that is durable when the promise resolves. Writes to the same database take
 * effect in the order they were requested. Values must not exceed VALUE_BYTES_MAX when serialized as JSON.
 */
export type DatabaseName = 'own' | 'cache';

export const TABLES = {
  own: ['meta', 'outbox', 'lanes', 'drafts', 'groups', 'marks', 'intents'],
  cache: ['meta', 'conversations', 'messages', 'pages', 'users', 'members'],
} as const;

export type OwnTable = (typeof TABLES)['own'][number];
export type CacheTable = (typeof TABLES)['cache'][number];

/** Keys are compared element by element, and numbers sort before strings. */
export type StoreKey = readonly (string | number)[];

export interface StorePut<T extends string> {
  readonly table: T;
  readonly key: StoreKey;
  /** A plain JSON value. If omitted, the key is deleted. */
  readonly value?: unknown;
}

export interface StoreRange {
  /** Both bounds are inclusive. */
  readonly from: StoreKey;
  readonly through: StoreKey;
  readonly limit?: number;
  /** If true, results are returned in descending key order. */
  readonly reverse?: boolean;
}

export interface StoredPair {
  readonly key: StoreKey;
  readonly value: unknown;
}

export interface StorePort {
  /** Idempotent. Rejects if the platform denies storage, in which case the client runs in memory. */
  open(): Promise<void>;
  close(): Promise<void>;
  readOwn(table: OwnTable, range: StoreRange): Promise<readonly StoredPair[]>;
  readCache(table: CacheTable, range: StoreRange): Promise<readonly StoredPair[]>;
  /** Takes ownership of both databases. The returned fence is larger than any previous fence. */
  claim(): Promise<number>;
  /** If `fence` is not the latest claim, both methods reject with ClientError FENCED and do not change anything. */
  writeOwn(puts: readonly StorePut<OwnTable>[], fence: number): Promise<void>;
  writeCache(puts: readonly StorePut<CacheTable>[], fence: number): Promise<void>;
  /** Removes everything except the fence. */
  wipe(database: DatabaseName): Promise<void>;
  /** Called when the client gives up on this store, which it claimed with `fence`. Returns the store to continue with. */
  fallBack?(memory: StorePort, fence: number): StorePort;
}

/**
 * Large enough for any message that a server accepts. 64 KiB of protobuf grows by at most 6x as JSON, in the worst case
 * where every byte is a control character. If a value is rejected, its entire batch fails to be stored.
 */
export const VALUE_BYTES_MAX: number = 512 * 1024;

/**
 * Tabs that do not own the data pass this fence to `writeOwn`, which must then skip its check. Only a store that is used
 * with the `tabs` option has to support it.
 */
export const SHARED_FENCE = -1;

/** Returns the range of all keys that start with `prefix`. */
export function under(...prefix: (string | number)[]): StoreRange {
  return { from: prefix, through: [...prefix, '\uffff'] };
}
