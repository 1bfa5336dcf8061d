/** The interface between the client and the code behind its `tabs` option. */
import type { Outbox } from '../outbox/outbox.ts';
import type { ConversationId, ServerFrame } from '../protocol/contract.ts';
import type { OwnTable, StorePut } from '../storage/store-port.ts';
import type { MessageBatch } from '../sync/message-batch.ts';
import type { SyncOutcome } from '../sync/sync-machine.ts';

/** The result of `sharedTabs()`. Its parameter and result are internal to the SDK. */
export type TabsPort = (internals: never) => TabGroup;

export type WriteListener = (puts: readonly StorePut<OwnTable>[]) => void;

/** Publishes the leading tab's changes to its followers. */
interface ChangePublisher {
  onStored(outcome: SyncOutcome, messages: MessageBatch): void;
  onEvicted(ids: Iterable<ConversationId>): void;
  onFrames(frames: readonly ServerFrame[]): void;
  onArrived(arrived: SyncOutcome['arrived'][number]): void;
}

export interface Promotable {
  promote(commit: () => boolean): Promise<void>;
}

export interface TabGroup {
  readonly writeListeners: Set<WriteListener>;
  readonly isLeading: boolean;
  readonly isFollowing: boolean;
  readonly hasResigned: boolean;
  readonly leader: ChangePublisher | undefined;
  /** Undefined until a second tab appears. */
  readonly session:
    | { beginSignOut(): () => void; elect(key: string, priority: number): Promise<boolean> }
    | undefined;
  open(name: string): void;
  close(): void;
  follow(lockName: string): Promise<boolean>;
  takeQueued(): Promise<void>;
  queueUnsaved(outbox: Outbox): Promise<void>;
  lead(): void;
  resign(halted: Promise<void>): void;
  beginTakeover(): Promotable | undefined;
}
