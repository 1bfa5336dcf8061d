/** The two SQLite databases that hold one user's data. */
import { sqliteStore } from '../storage/sqlite.ts';
import type { StorePort } from '../storage/store-port.ts';
import { ItemDatabase } from './item-database.ts';
import type { NativeModules } from './native-modules.ts';

export interface DatabaseNames {
  readonly messages: string;
  readonly items: string;
}

export class UserStorage {
  readonly store: StorePort;
  readonly items: ItemDatabase;

  constructor({ SQLite }: NativeModules, names: DatabaseNames) {
    this.store = sqliteStore(() => SQLite.openDatabaseAsync(names.messages));
    this.items = new ItemDatabase(() => SQLite.openDatabaseAsync(names.items));
  }

  async erase({ keepUnsent }: { keepUnsent: boolean }): Promise<void> {
    await this.store.open();
    await this.store.wipe('cache');
    if (keepUnsent) return;
    await this.store.wipe('own');
    await this.items.clear();
  }

  async close(): Promise<void> {
    await Promise.all([this.store.close(), this.items.close()]);
  }
}
