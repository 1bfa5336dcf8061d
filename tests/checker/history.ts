/**
 * The externally observed history, which is the input to the chat checker. Simulations, benchmarks, and tests that
 * subject real processes to kill -9 and power failures all record the same events. `at` comes from the observer's
 * single monotonic clock, and events with equal times are treated as concurrent.
 */

/** A send was passed to a client or transmitted. `op` identifies the logical operation, not an individual retry. */
export interface InvokedEvent {
  readonly is: 'invoked';
  readonly at: number;
  readonly op: string;
  readonly user: string;
  /** Empty if the caller does not use an outbox. */
  readonly outbox: string;
  readonly clientSeq: number;
  readonly clientMessageId: string;
  readonly conversation: string;
  /** Digest of the content. */
  readonly content: string;
}

export interface CommittedEvent {
  readonly is: 'committed';
  readonly at: number;
  readonly op: string;
  readonly sequence: number;
  readonly timeMs: number;
}

/** The send was permanently rejected, so it must never appear. */
export interface RejectedEvent {
  readonly is: 'refused';
  readonly at: number;
  readonly op: string;
  readonly reason: string;
}

/** A reader received a row through a push, a page or a sync. `from` says which one. */
export interface SeenEvent {
  readonly is: 'seen';
  readonly at: number;
  /** Identifies a device's view of the conversation. The rows in each view are checked for ordering and duplicates. */
  readonly reader: string;
  readonly user: string;
  readonly from: 'push' | 'page' | 'rows';
  readonly conversation: string;
  readonly epoch: number;
  readonly sequence: number;
  readonly clientMessageId: string;
  readonly outbox: string;
  readonly clientSeq: number;
  /**
   * Empty if the row does not have a body, either because it was erased or because it is the stub that the sending
   * connection receives.
   */
  readonly content: string;
  readonly timeMs: number;
}

/**
 * The reader skipped ahead, either because a gap was announced or because its store is new. Order checking restarts
 * from this point.
 */
export interface JumpedEvent {
  readonly is: 'jumped';
  readonly at: number;
  readonly reader: string;
  readonly conversation: string;
  /** The sequence number at which the reader resumes. 0 means that it may resume anywhere. */
  readonly to: number;
}

export interface RemovedEvent {
  readonly is: 'removed';
  readonly at: number;
  readonly user: string;
  readonly conversation: string;
  /** The sequence number of the row that removed the user. The user must not receive any later rows unless they rejoin. */
  readonly sequence: number;
}

export interface JoinedEvent {
  readonly is: 'joined';
  readonly at: number;
  readonly user: string;
  readonly conversation: string;
  readonly sequence: number;
}

export interface DeletedEvent {
  readonly is: 'deleted';
  readonly at: number;
  readonly conversation: string;
  /** The sequence number of the deleted message. Recorded once the deletion has been acknowledged. */
  readonly sequence: number;
}

/** A user's markers as seen by a reader. */
export interface MarkerEvent {
  readonly is: 'marked';
  readonly at: number;
  readonly reader: string;
  readonly user: string;
  readonly conversation: string;
  readonly deliveredThrough: number;
  readonly readThrough: number;
  readonly head: number;
}

export type HistoryEvent =
  | InvokedEvent
  | CommittedEvent
  | RejectedEvent
  | SeenEvent
  | JumpedEvent
  | RemovedEvent
  | JoinedEvent
  | DeletedEvent
  | MarkerEvent;

/** All rows of a conversation, read at the end of the run, in order from the first row to the head. */
export interface FinalLog {
  readonly conversation: string;
  readonly rows: readonly FinalRow[];
}

export interface FinalRow {
  readonly sequence: number;
  readonly timeMs: number;
  readonly sender: string;
  readonly outbox: string;
  readonly clientSeq: number;
  readonly clientMessageId: string;
  /** Empty if erased. */
  readonly content: string;
  /** True if the server generated the row, in which case there is no corresponding send. */
  readonly server: boolean;
}

export interface History {
  readonly events: readonly HistoryEvent[];
  /** One log for each replica or reader that read everything. All of the logs must be identical. */
  readonly finals: readonly FinalLog[];
  /**
   * True if pushes may be lost, as when another store takes over a shard. A skipped row must then reach the device
   * another way: the device detects the gap from the next row and fetches it.
   */
  readonly mayLosePushes?: boolean;
}
