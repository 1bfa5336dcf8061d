/** The messages that tabs exchange. If you change them incompatibly, change the channel's name in shared-tabs.ts. */
import type { ConnectionState, Events } from '../client-interface.ts';
import type { Draft } from '../conversation-interface.ts';
import type { EncryptionState } from '../e2ee/e2ee-interface.ts';
import type { LogRecord } from '../log/conversation-log.ts';
import type { Key, SendState } from '../message-interface.ts';
import type { OutboxEntry } from '../outbox/outbox-entry.ts';
import type { SettledSend } from '../outbox/outbox-events.ts';
import type {
  ClientFrame,
  ConversationId,
  DeviceId,
  Message,
  ServerFrame,
  User,
  WireError,
} from '../protocol/contract.ts';
import type { Reason } from '../../../../core/portable/reasons.ts';
import type { OwnTable, StorePut } from '../storage/store-port.ts';
import type { SyncOutcome } from '../sync/sync-machine.ts';

export type TabFocus = NonNullable<ClientFrame['focus']>;

export interface LeaderState {
  readonly connection: ConnectionState;
  /** The server's feature level, which a follower of version 0.7.0 reads. */
  readonly featureLevel: number;
  readonly user: User;
  readonly deviceId: DeviceId;
  readonly features: ReadonlySet<string> | undefined;
  readonly encryption: EncryptionState | undefined;
  readonly isEncryptionInUse: boolean;
}

export interface MirroredSend {
  readonly entry: OutboxEntry;
  readonly state: SendState;
  readonly isRewritable: boolean;
}

export interface OutboxChange {
  readonly changed?: readonly MirroredSend[];
  /** Accepted sends whose messages are in the cache. */
  readonly settled?: readonly SettledSend[];
  readonly canceled?: readonly Key[];
}

export interface Snapshot {
  readonly is: 'snapshot';
  /** The leader's `SyncMachine.pushCount`. */
  readonly pushCount: number;
  readonly state: LeaderState;
  readonly logs: readonly LogRecord[];
  readonly sends: readonly MirroredSend[];
}

export interface SyncUpdate extends Pick<Snapshot, 'pushCount'> {
  readonly is: 'synced';
  readonly outcome: SyncOutcome;
  readonly logs: readonly LogRecord[];
  readonly messages: ReadonlyMap<ConversationId, ReadonlyMap<number, Message>>;
}

export type LeaderMessage =
  | Snapshot
  | SyncUpdate
  | { readonly is: 'state'; readonly state: LeaderState }
  | { readonly is: 'evicted'; readonly logs: readonly LogRecord[] }
  | { readonly is: 'frames'; readonly frames: readonly ServerFrame[] }
  | { readonly is: 'arrived'; readonly arrived: SyncOutcome['arrived'][number] }
  | ({ readonly is: 'outbox' } & OutboxChange)
  | { readonly is: 'failed'; readonly event: Events['failed'] }
  | { readonly is: 'pong' }
  | { readonly is: 'resigned'; readonly wasReplaced: boolean }
  | {
      readonly is: 'response';
      readonly tab: string;
      readonly id: number;
      readonly result?: unknown;
      readonly error?: WireError;
    };

export type FollowerMessage =
  | { readonly is: 'ping'; readonly focus?: TabFocus | undefined }
  | { readonly is: 'left' }
  | {
      readonly is: 'request';
      readonly id: number;
      readonly method: string;
      readonly args: readonly unknown[];
    };

type PeerMessage =
  /** Sent before the rest of the code is loaded, so it has no other fields. */
  | { readonly is: 'leading' }
  | { readonly is: 'written'; readonly puts: readonly StorePut<OwnTable>[] }
  | { readonly is: 'draft'; readonly id: string; readonly draft: Draft }
  | { readonly is: 'signed-out'; readonly reason: Reason };

export type TabMessage = LeaderMessage | FollowerMessage | PeerMessage;

export interface Header {
  readonly from: string;
  /** The fence of the leader that sent the message, or that the sender follows. 0 if there is no such leader. */
  readonly term: number;
  readonly timeMs: number;
}

export type Envelope = TabMessage & Header;

export interface Port {
  /** This tab's ID. */
  readonly tab: string;
  post(message: TabMessage, term?: number): void;
  /** Whether the message waited for this tab while it was frozen. */
  isStale(header: Header): boolean;
}
