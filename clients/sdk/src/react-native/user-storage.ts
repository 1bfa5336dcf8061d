/** One user's data on the device: two SQLite databases, files, and a key in secure storage. */
import { type SqliteConnection, sqliteStore } from '../storage/sqlite.ts';
import type { StorePort } from '../storage/store-port.ts';
import { DiskFiles, type FileStorage } from './disk-files.ts';
import { ItemDatabase } from './item-database.ts';
import type { NativeModules } from './native-modules.ts';
import { WrappingKey } from './wrapping-key.ts';

export interface DatabaseNames {
  readonly messages: string;
  readonly items: string;
}

export interface StorageOptions {
  readonly modules: NativeModules;
  readonly files?: boolean | FileStorage;
  readonly e2ee?: object;
}

export class UserStorage {
  readonly store: StorePort;
  readonly items: ItemDatabase;
  readonly files: DiskFiles | undefined;
  readonly wrappingKey: WrappingKey | undefined;
  /** Called after each write to the outbox. */
  onOutboxChange: () => void = () => undefined;

  constructor({ modules, files, e2ee }: StorageOptions, names: DatabaseNames) {
    const { SQLite, Platform, ParleyDevice } = modules;
    const name = names.messages.replace(/[^\w-]/g, '_');
    const connect = async (file: string): Promise<SqliteConnection> => {
      const database = await SQLite.openDatabaseAsync(file);
      if (database.databasePath !== undefined)
        ParleyDevice?.excludeFromBackup(database.databasePath);
      return database;
    };
    const store = sqliteStore(() => connect(names.messages));
    const items = new ItemDatabase(() => connect(names.items));
    this.items = items;
    this.store = this.#observe(store);
    this.files =
      typeof files === 'object' && Platform.OS !== 'web'
        ? new DiskFiles({ ...files, name, items, store, device: ParleyDevice })
        : undefined;
    this.wrappingKey = e2ee && new WrappingKey(modules, name);
  }

  async erase({ keepUnsent }: { keepUnsent: boolean }): Promise<void> {
    await this.store.open();
    await this.store.wipe('cache');
    if (keepUnsent) return;
    await this.store.wipe('own');
    await (this.files?.clearWaiting() ?? this.items.clear());
  }

  async close(): Promise<void> {
    await this.files?.settle();
    await Promise.all([this.store.close(), this.items.close()]);
  }

  /** Makes the files and the wrapping key follow the client's own deletions, such as those after a revocation. */
  #observe(store: StorePort): StorePort {
    return {
      open: () => store.open(),
      close: () => store.close(),
      claim: () => store.claim(),
      readOwn: (table, range) => store.readOwn(table, range),
      readCache: (table, range) => store.readCache(table, range),
      writeOwn: async (puts, fence) => {
        await store.writeOwn(puts, fence);
        if (puts.some(({ table }) => table === 'outbox')) this.onOutboxChange();
      },
      writeCache: (puts, fence) => {
        this.files?.follow(puts);
        return store.writeCache(puts, fence);
      },
      wipe: async (database) => {
        try {
          await store.wipe(database);
        } finally {
          await (database === 'own' ? this.wrappingKey?.delete() : this.files?.clearCache());
        }
      },
    };
  }
}
