/** Stores files that are waiting to be uploaded in IndexedDB. */
import { type IDBPDatabase, openDB } from 'idb';
import type { FileShelf, StoredFile } from './file-store.ts';

const TABLE = 'files';

/** Use one `name` per account, for example `parley-files-usr_…`. */
export function indexedDbFiles(name: string): FileShelf {
  let opening: Promise<IDBPDatabase> | undefined;
  const database = (): Promise<IDBPDatabase> =>
    (opening ??= openDB(name, 1, {
      upgrade: (fresh) => void fresh.createObjectStore(TABLE),
      terminated: () => {
        opening = undefined;
      },
    }));
  return {
    put: async (key, files) => void (await (await database()).put(TABLE, files, key)),
    get: async (key) => (await (await database()).get(TABLE, key)) as StoredFile[] | undefined,
    remove: async (key) => (await database()).delete(TABLE, key),
    clear: async () => (await database()).clear(TABLE),
  };
}
