/** The shelf is a single record that lists the contents of the first screen. The next startup reads it before anything else. */
import type { ConversationRow, Filter } from '../conversation-interface.ts';
import type { ConversationId, User, UserId } from '../protocol/contract.ts';
import type { HostPort } from '../host.ts';
import type { ResilientStore } from './resilient-store.ts';

const SAVE_AFTER_MS = 3_000;

export interface FirstScreenRecord {
  readonly conversations: readonly ConversationId[];
  readonly user: User;
  /** The users whose names are displayed in these conversations. Absent in records stored by earlier versions. */
  readonly people?: readonly User[];
}

interface FirstScreenClient {
  readonly host: HostPort;
  readonly account: { readonly user: { get(): User } };
  readonly people: { known(id: UserId): User | undefined };
  list(query: { readonly filter: Filter }): {
    get(): { readonly rows: readonly ConversationRow[] };
    close(): void;
  };
}

export class FirstScreenCache {
  readonly #store: ResilientStore;
  readonly #client: FirstScreenClient;
  #cancel: (() => void) | undefined;

  constructor(store: ResilientStore, client: FirstScreenClient) {
    this.#store = store;
    this.#client = client;
  }

  changed(): void {
    this.#cancel ??= this.#client.host.after(SAVE_AFTER_MS, () => {
      this.flush().catch(() => undefined);
    });
  }

  /** Saves any pending change. */
  async flush(): Promise<void> {
    if (this.#cancel === undefined) return;
    this.#cancel();
    this.#cancel = undefined;
    const client = this.#client;
    const list = client.list({ filter: 'all' });
    const { rows } = list.get();
    list.close();
    const value: FirstScreenRecord = {
      conversations: rows.map(({ id }) => id),
      user: client.account.user.get(),
      people: rows.flatMap(({ peer, last }) =>
        [peer, last?.sender].flatMap((id) => (id && client.people.known(id)) || []),
      ),
    };
    await this.#store
      .writeCache([{ table: 'meta', key: ['shelf'], value }])
      // The save is retried on the next change. A passive tab is not supposed to save anyway.
      .catch(() => undefined);
  }
}
