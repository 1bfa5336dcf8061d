/**
 * Gives each password user a slot, which is a numbered pair of databases. Slot 0 also stores the settings that name every
 * slot's owner. A sign-out frees its slot for the next user.
 */
import type { ItemDatabase } from './item-database.ts';
import { type DatabaseNames, type StorageOptions, UserStorage } from './user-storage.ts';

export class StorageSlots {
  readonly settings: ItemDatabase;
  readonly #options: StorageOptions;
  readonly #names: DatabaseNames;
  readonly #storages: UserStorage[] = [];

  constructor(options: StorageOptions, names: DatabaseNames) {
    this.#options = options;
    this.#names = names;
    this.settings = this.#getStorage(0).items;
  }

  /** Returns the most recent user's slot. */
  async readCurrent(): Promise<{ owner: string | undefined; storage: UserStorage }> {
    const slot = await this.#readSlot();
    return { owner: await this.#readOwner(slot), storage: this.#getStorage(slot) };
  }

  /** Frees the current slot. `clean` then erases all of its data. */
  async release(): Promise<void> {
    await this.settings.writeSetting(toOwnerSetting(await this.#readSlot()), '');
  }

  /** Erases the current slot, except for its owner's drafts and outbox. */
  async clean(): Promise<void> {
    const { owner, storage } = await this.readCurrent();
    await storage.erase({ keepUnsent: Boolean(owner) });
  }

  /** Makes the owner's slot, or else a free slot, the current slot. */
  async select(owner: string): Promise<void> {
    await this.clean();
    const owners: (string | undefined)[] = [];
    do owners.push(await this.#readOwner(owners.length));
    while (owners[owners.length - 1] !== undefined);
    let slot = owners.indexOf(owner);
    if (slot < 0) {
      slot = owners.findIndex((each) => !each);
      await this.#getStorage(slot).erase({ keepUnsent: false });
      await this.settings.writeSetting(toOwnerSetting(slot), owner);
    }
    await this.settings.writeSetting('slot', String(slot));
  }

  async #readSlot(): Promise<number> {
    return Number((await this.settings.readSetting('slot')) ?? 0);
  }

  #readOwner(slot: number): Promise<string | undefined> {
    return this.settings.readSetting(toOwnerSetting(slot));
  }

  #getStorage(slot: number): UserStorage {
    const rename = (name: string): string =>
      slot === 0 ? name : name.replace(/(\.\w+)?$/, `-${slot}$&`);
    return (this.#storages[slot] ??= new UserStorage(this.#options, {
      messages: rename(this.#names.messages),
      items: rename(this.#names.items),
    }));
  }
}

/** The 0.4.0 app has only slot 0. */
function toOwnerSetting(slot: number): 'owner' | `owner/${number}` {
  return slot === 0 ? 'owner' : `owner/${slot}`;
}
