/**
 * The public API for end-to-end encryption (`EndToEnd`), and the interface between the encryption layer and the client.
 * The client passes in content to encrypt or decrypt, and the encryption layer goes through the client to access the
 * server and the device.
 */
import type { HostPort } from '../host.ts';
import type {
  Body,
  ConversationId,
  ConversationResource,
  DeviceId,
  LossCause,
  Message,
  Sequence,
  UserId,
} from '../protocol/contract.ts';
import type { ContentPort } from '../protocol/content-port.ts';
import type { GroupInfo } from '../protocol/group-info-versions.ts';
import type { StorePut, OwnTable } from '../storage/store-port.ts';
import type {
  DraftCipher,
  SignalCipher,
  EncryptionContext,
  EncryptedConversations,
} from '../encrypted/encryption-interface.ts';
import type { EncryptedList } from '../sync/sync.ts';
import type { Store } from '../store.ts';
import type { CallServer } from '../protocol/server-calls.ts';

export type EncryptionPhase =
  /** The state is not known yet, or the client has never connected. */
  | 'starting'
  /** The server does not support end-to-end encryption. */
  | 'off'
  /** This device can read and write encrypted conversations. */
  | 'ready'
  /** This device does not have the account's keys. Link the device, enter the recovery key, or reset the keys. */
  | 'locked';

export interface EncryptionState {
  readonly phase: EncryptionPhase;
  /** True if a recovery key exists and is still valid. */
  readonly hasRecovery: boolean;
  /**
   * `invalidated`: the account's recovery key has stopped working. Tell the user until they create a new one. `legacy`:
   * the key works, but an SDK of version 0.5.0 or earlier created it, so the next key rotation invalidates it,
   * unless the user first enters it with `confirmRecoveryCode` or `recover`.
   */
  readonly recoveryProblem?: 'invalidated' | 'legacy' | undefined;
  /** Set from a call of `beginAnew` until the client is replaced or linked again. The device then has no earlier history. */
  readonly wasReset?: true;
}

/** The safety number for verifying another user's keys. */
export interface SafetyNumber {
  /** The 60-digit number, which is the same for both users. */
  readonly digits: string;
  /** True if this user has verified the number and it has not changed since. */
  readonly isVerified: boolean;
}

/** The result of `endToEnd()` from `@parley/sdk/e2ee`. Pass it to `createClient`. */
export interface EndToEnd extends E2eePort {
  readonly state: Store<EncryptionState>;
  /**
   * Permanently enables encryption in a conversation. Any member of a DM or group DM, or an admin of a group,
   * can call this method. Earlier messages remain readable. Rejects with KEYS_EXHAUSTED if a member does not have keys
   * yet, or with ENCRYPTION_MISMATCH if a member is a guest or a bot (`metadata.userId` identifies the member). Also
   * rejects with GROUP_FULL if the group is too large, and with BACKEND_UNAVAILABLE while offline.
   */
  enable(conversation: ConversationId): Promise<void>;
  /**
   * With `replaceUnusedKeys`, updates `state`, and unlocks this device if the account has never used its keys. Call it
   * before you offer to create an encrypted group or a recovery key. While offline, it only loads the stored keys.
   */
  unlockIfUnused(): Promise<void>;
  /**
   * Returns the safety number for the user's key in `conversation`, which defaults to your direct conversation with
   * that user. To show the number for a group member, pass the group's ID. Returns undefined if the user does not have
   * any keys.
   */
  safetyNumber(user: UserId, conversation?: ConversationId): Promise<SafetyNumber | undefined>;
  setVerified(user: UserId, isVerified: boolean, conversation?: ConversationId): Promise<void>;
  /**
   * Generates a recovery key of 24 letters and digits in groups of four, and invalidates any previous one. A failed
   * call may also invalidate the previous key. `state` then reports `recoveryProblem`. If the previous key has survived
   * a key rotation, the keys are rotated again in the background, so that it cannot decrypt new messages.
   */
  newRecoveryCode(): Promise<string>;
  /**
   * Whether the recovery key may stop working if you remove these devices, or all `others` as a password change does.
   * If so, tell the user first, and offer `confirmRecoveryCode`. False if the account has no valid recovery key.
   */
  wouldInvalidateRecovery(removed: readonly DeviceId[] | 'others'): Promise<boolean>;
  /**
   * Records that the user knows the recovery key, so that it survives every key rotation on this device. On a locked
   * device, this is the same as `recover`. Rejects with BAD_FIELD if the code is wrong.
   */
  confirmRecoveryCode(code: string): Promise<void>;
  /** Restores the account's keys and history on a locked device. Rejects with BAD_FIELD if the code is wrong. */
  recover(code: string): Promise<void>;
  /**
   * Returns a code for this device to show as a QR code. The new device passes it to `link`, and this device then
   * passes it to `approve`.
   */
  newLinkCode(): string;
  /**
   * Returns the code for a locked device to display. `linked` resolves when another device approves this one. Only pass
   * `scanned` if the user confirms that the scanned code came from one of their own devices, because anyone who has
   * that code can choose this device's keys.
   */
  link(scanned?: string): Promise<{ readonly code: string; readonly linked: Promise<void> }>;
  /**
   * Returns the IDs of this account's devices that are waiting to be linked. If `code` is given, returns only the
   * device that is displaying that code.
   */
  waitingDevices(code?: string): Promise<readonly string[]>;
  /**
   * Approves the locked device on this account that is displaying the given code. Rejects with BAD_FIELD if the code
   * does not match any device.
   */
  approve(code: string): Promise<void>;
  /**
   * Resets the account's keys from a locked device. Previously encrypted messages stay unreadable on this device, and
   * other users are notified.
   */
  beginAnew(): Promise<void>;
  /**
   * Rotates the account's keys after devices are removed, so that those devices cannot read new messages. Pass their
   * IDs to exclude them even if the server still lists them. The recovery key keeps working if it
   * was created or entered on a remaining device. Otherwise, `state` reports `recoveryProblem`.
   */
  changeKeys(removed?: readonly DeviceId[]): Promise<void>;
  /**
   * The IDs of all devices that received the account's keys, including devices that are signed out or have since lost
   * their data. `current` first updates `state`, and omits devices that are known not to have the current account key.
   */
  keyHolders(which?: 'current'): Promise<readonly DeviceId[]>;
  /** Removes every other device that holds keys, then rotates the keys. Call it after a password change. */
  removeOtherDevices(): Promise<void>;
}

/** The accounts that hold a conversation's keys according to its MLS tree. */
export interface Readers {
  /** The latest commit known to this device. */
  readonly commit: Sequence;
  readonly current: readonly UserId[];
  /** Accounts that were in the tree at an earlier commit. */
  readonly former: readonly UserId[];
}

/** The interface that the client requires from the encryption layer. */
export interface E2eePort {
  /** Called each time the client starts. */
  connect(client: E2eeClient): EncryptionPort;
  /**
   * Creates the client's logic for encrypted conversations. It is supplied here so that applications without encryption
   * do not load it. The context and the result are internal to the SDK, so a wrapper must pass them through unchanged.
   */
  conversations(port: E2eePort, context: KeysContext): EncryptedConversations;
}

/** Performs the operations that need stored keys, for a client that does not own them. */
export type KeysDelegate = Omit<EndToEnd, keyof E2eePort | 'state' | 'newLinkCode'>;

export interface KeysContext extends EncryptionContext {
  getKeysDelegate?(): KeysDelegate | undefined;
}

/** A row with end-to-end encrypted content. */
export interface SealedRow {
  readonly sequence: Sequence;
  readonly timeMs?: number;
  readonly senderUserId?: UserId;
  readonly clientMessageId?: string;
  readonly sealed: NonNullable<Body['sealed']>;
}

export interface EncryptionPort extends ContentPort {
  readonly drafts?: DraftCipher;
  readonly signals?: SignalCipher;
  /**
   * Decrypts these rows. An element is undefined if its key is not available yet (`client.keysCame` signals when it
   * is). For a commit, the element is the notice to show to users, or `{}`. Calls `onLost` for each message whose key
   * will not arrive.
   */
  open(
    id: ConversationId,
    rows: readonly SealedRow[],
    onLost?: (sequence: Sequence, cause: LossCause) => void,
  ): Promise<readonly (Body | undefined)[]>;
  /** Whether this device is known to lack the account's keys. */
  isLocked?(): boolean;
  /** Whether this device is still loading or publishing the account's keys. */
  isStarting?(): boolean;
  /**
   * Returns the messages that this device will never decrypt, although it has the account's current keys. Omits those
   * that it cannot check. Without this method, an undecrypted message blocks the read marker.
   */
  findLost?(id: ConversationId, rows: readonly SealedRow[]): Promise<readonly Sequence[]>;
  /** Re-creates the group in the background if this account cannot derive its latest secret. */
  repair?(id: ConversationId): void;
  /** Saves a group's name and description for the account's other devices, and returns the newest known values. */
  syncGroupInfo?(id: ConversationId, known: GroupInfo): Promise<GroupInfo>;
  /** Whether this device's own records show that the conversation was ever encrypted. */
  wasSealed(id: ConversationId): boolean;
  /** Permanently marks the conversation as encrypted on all of the account's devices. */
  markEncrypted(id: ConversationId): void;
  /** Like `wasSealed`, but also checks the vault for records written by other devices. */
  isEncrypted(id: ConversationId): Promise<boolean>;
  /** Returns undefined if this device has not seen any commits in the conversation. */
  readers(id: ConversationId): Promise<Readers | undefined>;
  /** Called when the client is connected. */
  online(): void;
  stop(): Promise<void>;
}

/** The interface that the encryption layer requires from the client. */
export interface E2eeClient {
  readonly url: string;
  readonly host: HostPort;
  me(): UserId;
  deviceId(): string;
  isReady(): boolean;
  /** Whether the server supports encryption, or undefined if not known yet. */
  isOffered(): boolean | undefined;
  /** Whether encryption is opt-in per conversation. */
  isOptional(): boolean;
  /** Whether the server asks devices to delete the keys of expired messages. */
  hasForwardSecrecy?(): boolean;
  /** Whether the server notifies the members whom an encrypted message lists as mentioned. */
  acceptsMentions?(): boolean;
  /** True if writes reach only memory, so that new keys would be lost when the client stops. */
  hasStorageFailed?(): boolean;
  /** Waits for a connection if the client is disconnected. */
  readonly call: CallServer;
  /** Waits for the client's own conversation list. Storing that list may need the keys, so hold no lock meanwhile. */
  waitForList?(): Promise<void>;
  getEncryptedList?(): EncryptedList | undefined;
  /**
   * Returns the local copy of the conversation, including the latest rows. Returns undefined if the conversation does
   * not have any messages yet.
   */
  conversation(id: ConversationId): ConversationResource | undefined;
  /** Fetches the current conversation from the server and caches it. */
  refresh(id: ConversationId): Promise<ConversationResource | undefined>;
  /** Returns the other user in a direct conversation, even if it does not have any messages yet. */
  peerOf(id: ConversationId): UserId | undefined;
  /** Returns one row from the device or the server, with its content still encrypted, or undefined if neither has it. */
  row(id: ConversationId, sequence: Sequence): Promise<Message | undefined>;
  /** Signals that the conversation's rows that were waiting for keys can now be decrypted. */
  keysCame(id: ConversationId): void;
  /** Signals that the conversation has turned out to be encrypted, or that the set of users who can read it may have changed. */
  encryptionChanged(id: ConversationId): void;
  /** Reads the encryption layer's data from device storage, under keys that start with `e2ee`. */
  read(
    key: readonly (string | number)[],
  ): Promise<readonly { readonly key: readonly (string | number)[]; readonly value: unknown }[]>;
  /** Writes the entries in a single transaction. They are stored in the `meta` table, under keys that start with `e2ee`. */
  write(puts: readonly StorePut<OwnTable>[]): Promise<void>;
}
