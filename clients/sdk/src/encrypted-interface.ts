/** The additional client API for end-to-end encrypted conversations. */
import type { Conversation } from './conversation-interface.ts';
import type { ConversationId, UserId } from './protocol/contract.ts';
import type { Store } from './store.ts';

export interface NewGroup {
  readonly name: string;
  readonly members: readonly UserId[];
  readonly encryption?: 'mls';
  /** Determines the group's ID. Defaults to a random UUID. */
  readonly requestId?: string;
}

export interface Encrypted {
  /** True once this client has seen an encrypted conversation. Until then, do not prompt the user about keys. */
  readonly inUse: Store<boolean>;
  /**
   * Like `Client.createGroup`, but the server can never read the group's messages or its name. Every member needs keys.
   * Until they all have them, `info.failed` is KEYS_EXHAUSTED and the group's messages are queued.
   */
  createGroup(group: Pick<NewGroup, 'name' | 'members'>): Conversation;
  /**
   * Whether any of the account's devices knows that the conversation is encrypted. Unlike `info.encrypted`, this checks
   * the vault. Await it before you send any user content to the server, such as a link to preview.
   */
  isEncrypted(id: ConversationId): Promise<boolean>;
  /** Returns the users who cannot be added to an encrypted group: guests, and any users or bots that do not have keys yet. */
  withoutKeys(users: readonly UserId[]): Promise<readonly UserId[]>;
  /** Call this when the user is about to search. It prepares the local data so that the first search is as fast as later ones. */
  prepareSearch(): void;
  /**
   * Exports the encrypted conversations that this device can read, line by line, in the server's export format
   * (docs/reference/export-format.md). A server export does not include these conversations. Files are included by
   * reference only. Fetches any missing data from the server.
   */
  history(): AsyncIterable<string>;
}
