/**
 * The client behavior that is specific to end-to-end encrypted conversations. The implementation is provided by
 * `endToEnd()` (`E2eePort.conversations`), so it is only loaded by applications that use encryption.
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
import type { Store } from '../store.ts';
import type { BatchDecryptor } from '../sync/sync.ts';
import type { EncryptedList } from '../sync/sync.ts';
import type { SyncEvent, SyncMachine } from '../sync/sync-machine.ts';
import type { CallServer, Method } from '../protocol/server-calls.ts';

/** Encrypts drafts for the account's own devices. Both methods return undefined if this device has no usable key. */
export interface DraftCipher {
  encrypt(key: string, text: string): Promise<string | undefined>;
  decrypt(key: string, ciphertext: string): Promise<string | undefined>;
}

/** A call signal decrypts only with the binding that it was encrypted with. */
export interface SignalBinding {
  readonly conversationId: ConversationId;
  readonly senderUserId: UserId;
  /** Identifies the call and both participants. */
  readonly context: string;
}

export interface SignalCipher {
  encrypt(binding: SignalBinding, signal: object): Promise<string>;
  /** Rejects or returns undefined if the payload is not authentic. */
  decrypt(binding: SignalBinding, payload: string): Promise<unknown>;
}

/** The rows that a read marker would newly cover. If `root` is set, the marker applies to that thread. */
export interface ReadRange {
  readonly after: Sequence;
  readonly through: Sequence;
  readonly root?: Sequence;
}

/** The fields of `Info` that need encryption support. */
export type EncryptionInfo = Partial<
  Pick<Info, 'plainBecause' | 'encrypted' | 'plaintextThrough' | 'undecrypted' | 'resent'>
>;

export interface EncryptedConversations extends BatchDecryptor, ContentPort, Encrypted {
  readonly drafts?: DraftCipher | undefined;
  readonly signals?: SignalCipher | undefined;
  /** Called when the device's own data is loaded and writable. */
  start(): void;
  /** Called when the client is connected. */
  online(): void;
  /**
   * Intercepts calls that depend on data that only this device has, and either handles them locally or adds the data to
   * the request. Returns undefined if the call should go to the server unchanged.
   */
  intercept(method: Method, request: object): Promise<unknown> | undefined;
  /** Adds the accounts in the MLS tree to the server's member list. */
  withReaders(id: ConversationId, listed: MemberList): Promise<MemberList>;
  /** Calls `fn` whenever the tree may have changed. Returns a function that unsubscribes. */
  watchReaders(id: ConversationId, fn: () => void): () => void;
  /** Returns the additional fields for `Conversation.info`. */
  info(id: ConversationId): EncryptionInfo | undefined;
  /** Resolves with the highest read marker that reports no undecrypted message as read. Never rejects. */
  checkRead(id: ConversationId, range: ReadRange): Promise<Sequence>;
  /** Resolves once all work has finished and there are no pending calls. */
  stop(): Promise<void>;
}

/** The part of the encryption layer that also works in a follower, whose leader has the keys. */
export type EncryptionAccess = Pick<
  EncryptedConversations,
  | 'inUse'
  | 'drafts'
  | 'signals'
  | 'seal'
  | 'open'
  | 'expire'
  | 'info'
  | 'isEncrypted'
  | 'checkRead'
  | 'withReaders'
  | 'watchReaders'
  | 'prepareSearch'
>;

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
      readonly callWhenReady: CallServer;
      untilReady(): Promise<void>;
    };
    readonly history: {
      readPage(
        id: ConversationId,
        request: { readonly limit: number; readonly before?: Sequence; readonly after?: Sequence },
      ): Promise<ListMessagesAnswer>;
      readMessages(
        id: ConversationId,
        range: { from: Sequence; through: Sequence; limit: number; isNewest: boolean },
      ): Promise<readonly Message[]>;
    };
    readonly outbox: Pick<Outbox, 'getBody' | 'add' | 'entries' | 'machine'>;
    readonly people: {
      known(id: UserId): User | undefined;
      isBlocked(id: UserId | undefined): boolean;
    };
    me(): UserId;
    isReady(): boolean;
    mayWrite(): boolean;
    readonly call: CallServer;
    getLog(id: ConversationId): ConversationLog | undefined;
    /** Moves this device's read marker back. */
    rewindRead(log: ConversationLog, readThrough: Sequence): void;
    createGroup(group: NewGroup): Conversation;
  };
  readonly store: ResilientStore;
  /** A new instance is created on every start and takeover. */
  sync(): {
    readonly machine: Pick<SyncMachine, 'logs' | 'pushCount'>;
    push(event: SyncEvent): void;
    settled(): Promise<void>;
    waitForList(): Promise<void>;
    readonly encryptedList: EncryptedList | undefined;
  };
  refreshViews(): void;
  /** Called when a newly arrived message from another user has been decrypted. */
  arrived(arrived: { readonly conversationId: ConversationId; readonly message: Message }): void;
}
