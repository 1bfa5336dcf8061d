/** Stores files that are waiting to be uploaded in IndexedDB. */
import { type IDBPDatabase, openDB } from 'idb';
import type { FileShelf, StoredFile } from './file-store.ts';

const TABLE = 'files';

/** Use one `name` per account, for example `parley-files-usr_…`. */
export function indexedDbFiles(name: string): FileShelf {
  let opening: Promise<IDBPDatabase> | undefined;
  // `openDB` throws synchronously if the browser blocks storage.
  const open = async (): Promise<IDBPDatabase> =>
    openDB(name, 1, { upgrade: (fresh) => void fresh.createObjectStore(TABLE) });
  /** Reconnects once, because iOS closes the connections of a background page without an event. */
  const run = <T>(fn: (database: IDBPDatabase) => Promise<T>): Promise<T> => {
    const used = (opening ??= open());
    return used.then(fn).catch(() => {
      used.then((database) => database.close()).catch(() => undefined);
      if (opening === used) opening = undefined;
      return (opening ??= open()).then(fn);
    });
  };
  return {
    put: async (key, files) => {
      await run((database) => database.put(TABLE, files, key));
    },
    get: (key) => run<StoredFile[] | undefined>((database) => database.get(TABLE, key)),
    remove: (key) => run((database) => database.delete(TABLE, key)),
    clear: () => run((database) => database.clear(TABLE)),
  };
}
