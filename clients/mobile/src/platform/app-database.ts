/** The app's own data: the server's address, and photos that are waiting to be uploaded. */
import type { FileShelf } from '@parley/sdk/media';
import { openDatabaseAsync, type SQLiteDatabase } from 'expo-sqlite';
import { decodeBlob, encodeBlob } from '../photos/base64.ts';

type StoredFile = Parameters<FileShelf['put']>[1][number];
type FileRecord = Omit<StoredFile, 'blob' | 'key'> & {
  base64: string;
  type: string;
  key?: number[];
};

export class AppDatabase implements FileShelf {
  #database: SQLiteDatabase | undefined;
  #queueTail: Promise<unknown> = Promise.resolve();

  loadServerUrl(): Promise<string | undefined> {
    return this.#read('server');
  }

  saveServerUrl(url: string): Promise<void> {
    return this.#write('server', async () => url);
  }

  /** Identifies the server and user that the stored data belongs to. Empty after a sign-out. */
  async loadOwner(): Promise<string> {
    return (await this.#read('owner')) ?? '';
  }

  saveOwner(owner: string): Promise<void> {
    return this.#write('owner', async () => owner);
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
    await this.#enqueue((database) =>
      database.runAsync('delete from items where key = ?', `files/${messageKey}`),
    );
  }

  /** Removes all photos. The server's address stays, for the next sign-in. */
  async clear(): Promise<void> {
    await this.#enqueue((database) =>
      database.runAsync("delete from items where key glob 'files/*'"),
    );
  }

  async #read(key: string): Promise<string | undefined> {
    const row = await this.#enqueue((database) =>
      database.getFirstAsync<{ value: string }>('select value from items where key = ?', key),
    );
    return row?.value;
  }

  async #write(key: string, encode: () => Promise<string>): Promise<void> {
    await this.#enqueue(async (database) =>
      database.runAsync('insert or replace into items values (?, ?)', key, await encode()),
    );
  }

  /** The SDK does not wait for `put` before it calls `get` or `remove`, so operations run in the order of their calls. */
  #enqueue<T>(work: (database: SQLiteDatabase) => Promise<T>): Promise<T> {
    const run = async (): Promise<T> => work((this.#database ??= await openDatabase()));
    const result = this.#queueTail.then(run, run);
    this.#queueTail = result;
    return result;
  }
}

async function openDatabase(): Promise<SQLiteDatabase> {
  const database = await openDatabaseAsync('app.db');
  await database.execAsync(
    'pragma secure_delete = on; create table if not exists items (key text primary key, value text not null)',
  );
  return database;
}
