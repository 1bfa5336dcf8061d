/** Stores the account's settings and the indexes of its files. With `files: true`, it also stores unsent files, as base64. */
import type { FileShelf, StoredFile } from '../media/file-store.ts';
import type { SqliteConnection } from '../storage/sqlite.ts';
import { decodeBlob, encodeBlob } from './base64.ts';
import { decodeFiles, encodeFiles } from './file-records.ts';

/** `owner` identifies the server and user that the stored data belongs to, and is empty after a sign-out. */
type Setting = 'server' | 'owner' | `owner/${number}` | 'slot' | 'session';
type Index = 'waiting' | 'cached';
type ItemKey = Setting | `${Index | 'files'}/${string}`;

const SCHEMA =
  'pragma secure_delete = on; create table if not exists items (key text primary key, value text not null)';

export class ItemDatabase implements FileShelf {
  readonly #connect: () => Promise<SqliteConnection>;
  #database: SqliteConnection | undefined;
  #queueTail: Promise<unknown> = Promise.resolve();

  constructor(connect: () => Promise<SqliteConnection>) {
    this.#connect = connect;
  }

  readSetting(name: Setting): Promise<string | undefined> {
    return this.read(name);
  }

  writeSetting(name: Setting, value: string): Promise<void> {
    return this.write(name, value);
  }

  put(messageKey: string, files: readonly StoredFile[]): Promise<void> {
    return this.#write(`files/${messageKey}`, () =>
      encodeFiles(files, async (blob) => ({ base64: await encodeBlob(blob), type: blob.type })),
    );
  }

  async get(
    messageKey: string,
    decode: (record: { base64: string; type: string }) => object = decodeBlob,
  ): Promise<readonly StoredFile[] | undefined> {
    const text = await this.read(`files/${messageKey}`);
    return text === undefined ? undefined : decodeFiles(text, decode);
  }

  remove(messageKey: string): Promise<void> {
    return this.delete(`files/${messageKey}`);
  }

  /** Removes all files. The settings stay, for the next sign-in. */
  clear(): Promise<void> {
    return this.deleteAll('files');
  }

  async read(key: ItemKey): Promise<string | undefined> {
    return (await this.#select('select value from items where key = ?', key))[0];
  }

  readAll(index: Index): Promise<string[]> {
    return this.#select('select value from items where key glob ?', `${index}/*`);
  }

  write(key: ItemKey, value: string): Promise<void> {
    return this.#write(key, async () => value);
  }

  async delete(key: ItemKey): Promise<void> {
    await this.#enqueue(() => this.#query('delete from items where key = ?', key));
  }

  async deleteAll(index: Index | 'files'): Promise<void> {
    await this.#enqueue(() => this.#query('delete from items where key glob ?', `${index}/*`));
  }

  close(): Promise<void> {
    return this.#enqueue(async () => {
      await this.#database?.closeAsync().finally(() => (this.#database = undefined));
    });
  }

  async #select(sql: string, parameter: string): Promise<string[]> {
    const rows = await this.#enqueue(() => this.#query(sql, parameter));
    return (rows as { value: string }[]).map(({ value }) => value);
  }

  async #write(key: string, encode: () => Promise<string>): Promise<void> {
    await this.#enqueue(async () =>
      this.#query('insert or replace into items values (?, ?)', key, await encode()),
    );
  }

  async #query(sql: string, ...parameters: string[]): Promise<unknown[]> {
    if (this.#database === undefined) {
      const database = await this.#connect();
      await database.execAsync(SCHEMA);
      this.#database = database;
    }
    return this.#database.getAllAsync(sql, parameters);
  }

  /** The SDK does not wait for `put` before it calls `get` or `remove`, so operations run in the order of their calls. */
  #enqueue<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#queueTail.then(work, work);
    this.#queueTail = result;
    return result;
  }
}
