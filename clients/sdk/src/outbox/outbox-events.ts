/** The outbox state machine's inputs (events) and its instructions to the driver (effects). */
import type { Content, Key, SendState } from '../message-interface.ts';
import type {
  Attachment,
  Body,
  Commit,
  ConversationId,
  Sequence,
  WireError,
} from '../protocol/contract.ts';
import type { Failure, LaneRecord, OutboxEntry, Place } from './outbox-entry.ts';
import type { OwnTable, StorePut } from '../storage/store-port.ts';

export type OutboxEvent = DeviceEvent | UserEvent | ServerEvent | ComparisonEvent;

/** Storage, connection and timer events. */
export type DeviceEvent =
  /** The client has started. The event carries the contents of the database. */
  | {
      readonly is: 'loaded';
      readonly outboxId: string;
      /** True if the outbox ID was just generated, so no numbers have been used with it yet. */
      readonly isNew: boolean;
      readonly entries: readonly OutboxEntry[];
      readonly lanes: readonly LaneRecord[];
    }
  /** The entry is durable. */
  | { readonly is: 'saved'; readonly key: Key }
  /** This entry's files have finished uploading. If the upload failed, the send fails too. */
  | {
      readonly is: 'uploaded';
      readonly key: Key;
      readonly result: readonly Attachment[] | Failure;
    }
  /** The content of these entries has been prepared. A send fails if its content could not be prepared. */
  | { readonly is: 'sealed'; readonly results: readonly EncryptResult[] }
  /** The numbers assigned to these entries have been durably stored. */
  | { readonly is: 'numbered'; readonly keys: readonly Key[] }
  /** An accepted send's content is in the cache, so its entry is no longer needed. */
  | { readonly is: 'cached'; readonly entry: OutboxEntry }
  | { readonly is: 'connected'; readonly serverMs: number }
  | { readonly is: 'disconnected' }
  /** Sends to a group that was created offline are held until the group exists on the server. */
  | { readonly is: 'held'; readonly conversationId: ConversationId; readonly isHeld: boolean }
  | { readonly is: 'tick' };

/** Events triggered by the user. */
export type UserEvent =
  | { readonly is: 'added'; readonly entry: OutboxEntry }
  /** The server has lost this message. It is marked as failed and can be retried. */
  | { readonly is: 'returned'; readonly entry: OutboxEntry }
  | {
      readonly is: 'retry';
      readonly key: Key;
      readonly serverMs: number;
      /** If the message was edited, the new content and the data to store with it. */
      readonly anew?: {
        readonly content: Content;
        readonly alongside: readonly StorePut<OwnTable>[];
      };
    }
  | { readonly is: 'cancel'; readonly key: Key };

/** The server's responses to a send. */
export type ServerEvent =
  | { readonly is: 'committed'; readonly key: Key; readonly commit: Commit }
  | {
      readonly is: 'refused';
      readonly key: Key;
      readonly error: WireError;
      /** True if the keys have changed since the send was encrypted. */
      readonly isVoid?: boolean | undefined;
    }
  /** The send's row appeared in a push, a page or a sync. */
  | {
      readonly is: 'appeared';
      readonly key: Key;
      readonly sequence: Sequence;
      readonly timeMs: number;
      readonly outboxId?: string;
      readonly clientSeq?: number;
    };

/** The outcome of comparing doubtful sends with the server's rows. */
export type ComparisonEvent =
  /** All rows that could contain these sends were read. Any that were found have already been reported as `appeared`. */
  | {
      readonly is: 'compared';
      readonly conversationId: ConversationId;
      readonly keys: readonly Key[];
      /** The outbox ID to use if the current one must be abandoned. */
      readonly freshOutboxId: string;
    }
  /** This user is not allowed to read some of the rows. The reason is NOT_A_MEMBER if the user has left, otherwise COMMIT_UNKNOWN. */
  | {
      readonly is: 'unreadable';
      readonly conversationId: ConversationId;
      readonly keys: readonly Key[];
      readonly reason: 'NOT_A_MEMBER' | 'COMMIT_UNKNOWN';
      readonly freshOutboxId: string;
    }
  /** The comparison failed temporarily. The server may have requested a delay. */
  | {
      readonly is: 'not-compared';
      readonly conversationId: ConversationId;
      readonly retryAfterMs: number;
    }
  /** The conversation list is complete, so a previously unknown conversation may now be known. */
  | { readonly is: 'listed' };

export interface EncryptResult {
  readonly entry: OutboxEntry;
  /** If omitted, the entry is offered for encryption again while the client is connected. */
  readonly sealed?: Body | Failure;
  /** Replaces the entry's action, so that the sender's copy matches the encrypted content. */
  readonly action?: OutboxEntry['action'];
}

export interface SettledSend extends Place {
  readonly entry: OutboxEntry;
}

export type OutboxEffect =
  /** Encrypt the content of these entries, then report `sealed`. */
  | { readonly is: 'seal'; readonly entries: readonly OutboxEntry[] }
  /** Write this in one transaction, then report `numbered` with these keys, if there are any. */
  | {
      readonly is: 'store';
      readonly puts: readonly StorePut<OwnTable>[];
      readonly numbered: readonly Key[];
    }
  | { readonly is: 'transmit'; readonly entries: readonly OutboxEntry[] }
  | { readonly is: 'state'; readonly entry: OutboxEntry; readonly state: SendState }
  /**
   * Store the message in the cache, then report `cached`. If the client crashes between the two steps, the entry is
   * resent and the server responds with the original commit.
   */
  | { readonly is: 'settled'; readonly settled: SettledSend }
  | { readonly is: 'failed'; readonly entry: OutboxEntry; readonly failed: Failure }
  | { readonly is: 'cancelled'; readonly entry: OutboxEntry }
  /** Sync the conversation, report `appeared` for each of these sends that is found in it, then report the outcome. */
  | {
      readonly is: 'compare';
      readonly conversationId: ConversationId;
      readonly keys: readonly Key[];
    };
