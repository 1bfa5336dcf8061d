/** Stores the account's settings, and files that are waiting to be uploaded. */
import type { FileShelf, StoredFile } from '../media/file-store.ts';
import type { SqliteConnection } from '../storage/sqlite.ts';
import { decodeBlob, encodeBlob } from './base64.ts';

/** `owner` identifies the server and user that the stored data belongs to, and is empty after a sign-out. */
type Setting = 'server' | 'owner' | `owner/${number}` | 'slot' | 'session';
type FileRecord = Omit<StoredFile, 'blob' | 'key'> & {
  base64: string;
  type: string;
  key?: number[];
};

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
    return this.#read(name);
  }

  writeSetting(name: Setting, value: string): Promise<void> {
    return this.#write(name, async () => value);
  }

  put(messageKey: string, files: readonly StoredFile[]): Promise<void> {
    const toRecord = async ({ blob, key, ...file }: StoredFile): Promise<FileRecord> => ({
      ...file,
      base64: await encodeBlob(blob),
      type: blob.type,
      ...(key && { key: [...key] }),
    });
    return this.#write(`files/${messageKey}`, async () =>
      JSON.stringify(await Promise.all(files.map(toRecord))),
    );
  }

  async get(messageKey: string): Promise<readonly StoredFile[] | undefined> {
    const text = await this.#read(`files/${messageKey}`);
    if (text === undefined) return undefined;
    return (JSON.parse(text) as FileRecord[]).map(({ base64, type, key, ...file }) => ({
      ...file,
      blob: decodeBlob({ base64, type }),
      ...(key && { key: Uint8Array.from(key) }),
    }));
  }

  async remove(messageKey: string): Promise<void> {
    await this.#enqueue(() =>
      this.#query('delete from items where key = ?', `files/${messageKey}`),
    );
  }

  /** Removes all files. The settings stay, for the next sign-in. */
  async clear(): Promise<void> {
    await this.#enqueue(() => this.#query("delete from items where key glob 'files/*'"));
  }

  close(): Promise<void> {
    return this.#enqueue(async () => {
      await this.#database?.closeAsync().finally(() => (this.#database = undefined));
    });
  }

  async #read(key: string): Promise<string | undefined> {
    const [row] = await this.#enqueue(() =>
      this.#query('select value from items where key = ?', key),
    );
    return (row as { value: string } | undefined)?.value;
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
