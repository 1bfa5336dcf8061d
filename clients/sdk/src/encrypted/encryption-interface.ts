/**
 * The client behavior that differs for end-to-end encrypted conversations. The implementation comes with `endToEnd()`
 * (`E2eePort.conversations`), so only applications that use encryption load it.
 */
import type { Conversation, Info, MemberList } from '../conversation-interface.ts';
import type { Encrypted, NewGroup } from '../encrypted-interface.ts';
import type { HostPort } from '../host.ts';
import type { ConversationLog } from '../log/conversation-log.ts';
import type { ContentPort } from '../protocol/content-port.ts';
import type {
  ConversationId,
  DeviceId,
  ListMessagesAnswer,
  Message,
  Sequence,
  User,
  UserId,
} from '../protocol/contract.ts';
import type { Outbox } from '../outbox/outbox.ts';
import type { ResilientStore } from '../storage/resilient-store.ts';
import type { CacheTable, StorePut } from '../storage/store-port.ts';
import type { Store } from '../store.ts';
import type { SyncEvent, SyncMachine } from '../sync/sync-machine.ts';

export interface EncryptedConversations extends ContentPort, Encrypted {
  /** Called when the device's own data is loaded and writable. */
  start(): void;
  /** Called when the client is connected. */
  onOnline(): void;
  /**
   * Replaces encrypted content with its plaintext before the sync state machine receives the batch, and adds events for
   * any other resulting changes. `puts` are written with the batch. Returns undefined if there is nothing to wait for.
   */
  open(batch: SyncEvent[], puts: StorePut<CacheTable>[]): Promise<void> | undefined;
  /**
   * Handles a call that depends on data only this device has, either locally or by adding that data to the request.
   * Returns undefined if the call should go to the server unchanged.
   */
  intercept<T>(method: string, request: unknown): Promise<T> | undefined;
  /** Adds the accounts in the MLS tree to the server's member list. */
  withReaders(id: ConversationId, listed: MemberList): Promise<MemberList>;
  /** Calls `fn` whenever the tree may have changed. Returns a function that unsubscribes. */
  watchReaders(id: ConversationId, fn: () => void): () => void;
  /** Returns the additional fields for `Conversation.info`. */
  info(
    id: ConversationId,
  ): Partial<Pick<Info, 'plainBecause' | 'encrypted' | 'plaintextThrough'>> | undefined;
  /** When this resolves, all work has finished and no calls are pending. */
  stop(): Promise<void>;
}

/** The parts of the enclosing client that the encryption layer uses. */
export interface EncryptionContext {
  readonly client: {
    readonly url: string;
    readonly host: HostPort;
    readonly account: {
      readonly deviceId: DeviceId;
      readonly features: Store<ReadonlySet<string> | undefined>;
    };
    readonly connection: {
      callWhenReady<T>(method: string, request: unknown): Promise<T>;
      untilReady(): Promise<void>;
    };
    readonly history: {
      readPage(
        id: ConversationId,
        request: { readonly before: Sequence; readonly limit: number },
      ): Promise<ListMessagesAnswer>;
    };
    readonly outbox: Pick<Outbox, 'getBody' | 'add' | 'machine'>;
    readonly people: { getCached(id: UserId): User | undefined };
    me(): UserId;
    isReady(): boolean;
    canWrite(): boolean;
    call<T>(method: string, request: unknown): Promise<T>;
    getLog(id: ConversationId): ConversationLog | undefined;
    createGroup(group: NewGroup): Conversation;
  };
  readonly store: ResilientStore;
  /** Each start and takeover creates a new instance. */
  getSync(): {
    readonly machine: Pick<SyncMachine, 'logs'>;
    push(event: SyncEvent): void;
    settled(): Promise<void>;
  };
  /** Called when another user's message is decrypted shortly after it arrived. */
  onArrived(arrived: { readonly conversationId: ConversationId; readonly message: Message }): void;
}
