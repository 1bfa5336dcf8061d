/** A store in one SQLite database, for native apps. The app supplies the driver. */
import { ClientError } from '../protocol/errors.ts';
import { serializeValue } from './memory.ts';
import type {
  CacheTable,
  DatabaseName,
  OwnTable,
  StoredPair,
  StoreKey,
  StorePort,
  StorePut,
  StoreRange,
} from './store-port.ts';

/** A connection to SQLite 3.38 or later that nothing else uses. An `expo-sqlite` database fits this interface. */
export interface SqliteConnection {
  execAsync(sql: string): Promise<void>;
  getAllAsync(sql: string, parameters: (string | number)[]): Promise<unknown[]>;
  closeAsync(): Promise<void>;
}

/** `secure_delete` overwrites deleted messages, which would otherwise stay in the file's free pages. */
const SCHEMA = `
  pragma synchronous = full;
  pragma secure_delete = on;
  create table if not exists fence (id integer primary key, value integer not null);
  insert or ignore into fence values (1, 0);
  create table if not exists records (
    name text not null, sort_key text not null, key text not null, value text not null,
    primary key (name, sort_key))`;

export function sqliteStore(connect: () => Promise<SqliteConnection>): StorePort {
  return new SqliteStore(connect);
}

class SqliteStore implements StorePort {
  readonly #connect: () => Promise<SqliteConnection>;
  #connection: SqliteConnection | undefined;
  #hasWal = false;
  #queueTail: Promise<unknown> = Promise.resolve();

  constructor(connect: () => Promise<SqliteConnection>) {
    this.#connect = connect;
  }

  open(): Promise<void> {
    return this.#enqueue(async () => {
      this.#connection ??= await this.#connect();
      await this.#connection.execAsync(SCHEMA);
      const [row] = await this.#query<{ journal_mode: string }>('pragma journal_mode');
      this.#hasWal = row?.journal_mode === 'wal';
    });
  }

  close(): Promise<void> {
    return this.#enqueue(async () => {
      const connection = this.#connection;
      this.#connection = undefined;
      await connection?.closeAsync();
    });
  }

  claim(): Promise<number> {
    return this.#transact(async () => {
      await this.#query('update fence set value = value + 1');
      return this.#readFence();
    });
  }

  readOwn(table: OwnTable, range: StoreRange): Promise<readonly StoredPair[]> {
    return this.#read(`own/${table}`, range);
  }

  readCache(table: CacheTable, range: StoreRange): Promise<readonly StoredPair[]> {
    return this.#read(`cache/${table}`, range);
  }

  writeOwn(puts: readonly StorePut<OwnTable>[], fence: number): Promise<void> {
    return this.#write('own', puts, fence);
  }

  writeCache(puts: readonly StorePut<CacheTable>[], fence: number): Promise<void> {
    return this.#write('cache', puts, fence);
  }

  async wipe(database: DatabaseName): Promise<void> {
    await this.#enqueue(() =>
      this.#query('delete from records where name glob ?', `${database}/*`),
    );
    await this.#emptyWal();
  }

  async #read(name: string, range: StoreRange): Promise<readonly StoredPair[]> {
    const { from, through, limit = Number.POSITIVE_INFINITY, reverse = false } = range;
    const rows = await this.#enqueue(() =>
      this.#query<{ key: string; value: string }>(
        `select key, value from records where name = ? and sort_key between ? and ?
          order by sort_key ${reverse ? 'desc' : 'asc'} limit ?`,
        name,
        encodeKey(from),
        encodeKey(through),
        Number.isFinite(limit) ? limit : -1,
      ),
    );
    return rows.map(({ key, value }) => ({
      key: JSON.parse(key) as StoreKey,
      value: JSON.parse(value) as unknown,
    }));
  }

  /** Passes the batch as one JSON array, because each statement costs several calls into native code. */
  async #write(
    database: DatabaseName,
    puts: readonly StorePut<string>[],
    fence: number,
  ): Promise<void> {
    const rows = new Map<string, unknown>();
    for (const put of puts) {
      const [name, sortKey] = [`${database}/${put.table}`, encodeKey(put.key)];
      rows.set(`${name}/${sortKey}`, [name, sortKey, JSON.stringify(put.key), serializeValue(put)]);
    }
    const batch = JSON.stringify([...rows.values()]);
    const hasDeletes = puts.some(({ value }) => value === undefined);
    await this.#transact(async () => {
      if ((await this.#readFence()) !== fence)
        throw new ClientError('FENCED', 'another client instance took over');
      if (hasDeletes)
        await this.#query(
          'delete from records where (name, sort_key) in (select value ->> 0, value ->> 1 from json_each(?))',
          batch,
        );
      await this.#query(
        `insert or replace into records select value ->> 0, value ->> 1, value ->> 2, value ->> 3
          from json_each(?) where value ->> 3 is not null`,
        batch,
      );
    });
    // A tombstone replaces a message, or the preview in a conversation's record.
    if (this.#hasWal && (hasDeletes || batch.includes('deleted'))) await this.#emptyWal();
  }

  /** If the app has turned on WAL mode, the log keeps earlier versions of each page until it is truncated. */
  async #emptyWal(): Promise<void> {
    if (this.#hasWal) await this.#enqueue(() => this.#query('pragma wal_checkpoint(truncate)'));
  }

  async #readFence(): Promise<number> {
    const [row] = await this.#query<{ value: number }>('select value from fence');
    return row?.value ?? 0;
  }

  #transact<T>(work: () => Promise<T>): Promise<T> {
    return this.#enqueue(async () => {
      await this.#query('begin immediate');
      try {
        const result = await work();
        await this.#query('commit');
        return result;
      } catch (error) {
        // After some errors, such as a full disk, SQLite has already rolled back.
        await this.#query('rollback').catch(() => undefined);
        throw error;
      }
    });
  }

  async #query<Row>(sql: string, ...parameters: (string | number)[]): Promise<Row[]> {
    if (this.#connection === undefined)
      throw new Error('the database is closed: call open() first');
    return (await this.#connection.getAllAsync(sql, parameters)) as Row[];
  }

  /** Runs one operation at a time, so that no statement becomes part of another operation's transaction. */
  #enqueue<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#queueTail.then(work, work);
    this.#queueTail = result;
    return result;
  }
}

/**
 * Encodes a key as printable ASCII that sorts like `compareKeys`. A space ends a string. Code units below and above
 * the unescaped range get the prefixes `!` and `~`.
 */
function encodeKey(key: StoreKey): string {
  const escape = (unit: string): string =>
    (unit < '"' ? '!' : '~') + unit.charCodeAt(0).toString(16).padStart(4, '0');
  const parts = key.map((part) =>
    typeof part === 'number' ? `n${encodeNumber(part)}` : `s${part.replace(/[^"-}]/g, escape)} `,
  );
  return `k${parts.join('')}`;
}

/** IEEE 754 numbers sort as bytes once the sign bit is flipped, along with all other bits of a negative number. */
function encodeNumber(value: number): string {
  const view = new DataView(new ArrayBuffer(8));
  view.setFloat64(0, value === 0 ? 0 : value);
  const [high, low] = [view.getUint32(0), view.getUint32(4)];
  const words = value < 0 ? [~high, ~low] : [high ^ 0x80_00_00_00, low];
  return words.map((word) => (word >>> 0).toString(16).padStart(8, '0')).join('');
}
