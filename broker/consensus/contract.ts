/**
 * The Raft interface used by the runtime. It is synchronous and has no I/O, clock or randomness of its own. The runtime
 * supplies inputs, calls `take()` once per loop iteration, and performs the returned effects.
 *
 * Process an Effects value in this order:
 *  1. `sendNow` may be sent immediately, in parallel with the writes below.
 *  2. If `token` is set, write `installSnapshot`, `truncateTo`, `append` and `hard`, in that order
 *     or atomically, after the writes of all earlier tokens. Wait until all of them are durable, then
 *     send `sendAfterPersist` and call `persisted(token)`. A token without writes becomes durable
 *     with the previous token. Several tokens may be in flight. After a sync, you only need to
 *     report the newest one.
 *  3. Apply `committed` in order, then call `applied(through)`.
 *  4. Serve each of `reads` once its index is applied. Reject `refusedReads` with NOT_LEADER.
 */
import type { Index, ReplicaId, Term } from '../../core/ids.ts';
import type { Configuration, Entry, HardState, Message, SnapshotDescriptor } from './message.ts';

export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

/**
 * Limits for every resource that can grow. The defaults are in RAFT_LIMITS. The comment on each field describes what an
 * operator would see if the value were too small or too large.
 */
export interface RaftLimits {
  /**
   * The maximum payload size of one entry, in bytes. Exceeding it violates an invariant in `propose`, so the runtime
   * rejects larger commands first. If too small, legitimate messages are rejected. If too large, one entry can block
   * all others while it is written and sent.
   */
  readonly entryBytesMax: number;
  /**
   * The maximum payload size of one append message, in bytes. A larger entry is still sent, in a message of its own. If
   * too small, each message carries only a few entries and followers catch up slowly. If too large, heartbeats on the
   * same connection are delayed and a lost message costs more to resend.
   */
  readonly appendBytesMax: number;
  /**
   * The maximum total size of uncommitted payloads on a leader, in bytes. Above this limit, `propose` returns
   * 'overloaded'. If too small, the leader rejects bursts that the disk could have absorbed. If too large, it uses more
   * memory, and when quorum is lost, senders are left waiting instead of failing fast.
   */
  readonly uncommittedBytesMax: number;
  /**
   * The maximum number of in-flight appends to one follower before the leader waits for a response. It should cover the
   * round trip to the follower plus the follower's disk sync. If too small, the network is idle between responses. If
   * too large, a slow follower is flooded, and one lost append causes all in-flight appends to be resent.
   */
  readonly inflightMessagesMax: number;
  /** Like `inflightMessagesMax`, but in payload bytes. Limits the memory used for a slow follower when appends are large. */
  readonly inflightBytesMax: number;
  /**
   * The maximum number of reads waiting for a quorum to confirm the leader. Above this limit, `readIndex` returns
   * 'overloaded'. All reads in a round share the same heartbeats, so a large value only costs memory. If too small,
   * reads are rejected whenever a round is slow.
   */
  readonly pendingReadsMax: number;
  /**
   * How many entries a learner can be behind and still be promoted to voter. If too large, the new voter counts toward
   * quorums before it can respond, which delays commits. If too small, a learner is never promoted under heavy write
   * load.
   */
  readonly catchUpEntriesMax: number;
}

export const RAFT_LIMITS: RaftLimits = Object.freeze({
  entryBytesMax: 256 * 1024,
  appendBytesMax: 1024 * 1024,
  uncommittedBytesMax: 16 * 1024 * 1024,
  inflightMessagesMax: 256,
  inflightBytesMax: 4 * 1024 * 1024,
  pendingReadsMax: 16_384,
  catchUpEntriesMax: 1_000,
});

export interface RaftSettings {
  /**
   * Must be positive and unique within a shard. A replica that loses its disk keeps its ID and is marked as suspect
   * when it is restored.
   */
  readonly id: ReplicaId;
  /**
   * Returns a uniform random number in [0, 1), used to jitter election timeouts. If replicas drew the same numbers,
   * they would campaign simultaneously and split the vote.
   */
  readonly random: () => number;
  /**
   * The number of ticks without contact from the leader before a follower may start an election. Each follower waits
   * between one and two times this value. A leader steps down if it does not hear from a quorum, or its disk does not
   * respond, for this long. If too small, any process or disk pause deposes a healthy leader. If too large, a shard
   * stays leaderless for longer after a crash. Five to ten times `heartbeatTicks` suits a local network.
   */
  readonly electionTicks: number;
  /**
   * The number of ticks between a leader's heartbeats. Keep it below `electionTicks`, at no more than a third of that
   * value, so that one lost heartbeat does not trigger an election. If too small, every idle shard sends more messages.
   * If too large, `electionTicks` must be longer.
   */
  readonly heartbeatTicks: number;
  readonly limits: RaftLimits;
  /** The payload of the entry that this replica appends whenever it becomes leader. The core treats it as opaque. */
  readonly claimPayload: Uint8Array;
}

export interface RaftOptions extends RaftSettings {
  readonly restored: RestoredReplica;
}

/** A replica's state as restored from disk. For a new replica, all numbers are 0 and there are no entries. */
export interface RestoredReplica {
  readonly hard: HardState;
  /** The log starts after the snapshot's index. An index of 0 means that the log starts at the very first entry. */
  readonly snapshot: SnapshotDescriptor;
  /** The log entries, starting at snapshot.index + 1 with no gaps. All of them are durable. */
  readonly entries: readonly Entry[];
  /** The highest index included in the durable state; snapshot.index <= applied <= last entry. */
  readonly applied: Index;
  /**
   * True if the log or state may be missing data that this replica acknowledged. A suspect replica never votes,
   * campaigns or acknowledges entries again under this ID.
   */
  readonly isSuspect: boolean;
}

/** Identifies the writes from one `take()` call. The runtime just passes the token back, and must not do so after a restart. */
export interface PersistToken {
  readonly number: number;
  readonly term: Term;
  readonly lastIndex: Index;
  /**
   * Incremented when log entries are replaced. A token from an older generation does not apply to the entries that are
   * now at those indexes.
   */
  readonly generation: number;
}

/** Why a replica's role, term or known leader changed. */
export type TransitionCause =
  /** The replica did not hear from a leader within an election timeout. */
  | 'election-timeout'
  /** The runtime called `campaign`. */
  | 'requested'
  /** The leader transferred leadership to this replica or to the sender of the message. */
  | 'transfer'
  | 'election-won'
  | 'election-lost'
  /** The sender of the message is in a later term. */
  | 'newer-term'
  /** The sender of the message is the leader for this term. */
  | 'leader-found'
  /** The runtime called `forgetLeader`. */
  | 'leader-gone'
  /** The leader did not hear from a quorum within an election timeout. */
  | 'quorum-lost'
  /** The leader's own disk did not respond within an election timeout. */
  | 'disk-stalled'
  /** The leader is no longer a voter in the shard. */
  | 'removed'
  /**
   * The storage engine that holds the log reported a leadership claim or is unreachable, or the log has been moved from
   * the engine back to the replicas.
   */
  | 'engine';

/** A change in a replica's state. The core reports transitions because it does not do any logging itself. */
export interface Transition {
  readonly role: Role;
  readonly term: Term;
  /** 0 if unknown. */
  readonly leader: ReplicaId;
  readonly cause: TransitionCause;
  /** The replica whose message caused the transition, or 0 if none. */
  readonly from: ReplicaId;
}

/** Identifies an entry in a shard's log. The term and index together are unique. */
export interface EntryId {
  readonly term: Term;
  readonly index: Index;
}

export interface Effects {
  readonly hard: HardState | undefined;
  /**
   * The last stored entry to keep. Term and index are both 0 if the whole log is dropped. Later entries are dropped
   * before `append` is written.
   */
  readonly truncateTo: EntryId | undefined;
  readonly append: readonly Entry[];
  /**
   * Activates the staged state and writes this descriptor in one atomic batch. The entire stored log is dropped, and
   * `append` starts after the snapshot.
   */
  readonly installSnapshot: SnapshotDescriptor | undefined;
  readonly token: PersistToken | undefined;
  readonly sendNow: readonly Message[];
  readonly sendAfterPersist: readonly Message[];
  /**
   * The inclusive range of entries to apply, available through `entry(index)`. They are durable locally, so the state
   * never gets ahead of the log.
   */
  readonly committed: { readonly from: Index; readonly to: Index } | undefined;
  readonly reads: readonly { readonly context: number; readonly index: Index }[];
  readonly refusedReads: readonly number[];
  /** This replica's transitions since the last `take()`, oldest first. */
  readonly transitions: readonly Transition[];
}

export type ProposeResult =
  | { readonly ok: true; readonly term: Term; readonly first: Index; readonly last: Index }
  | {
      readonly ok: false;
      readonly why: 'not_leader' | 'overloaded' | 'transferring';
      readonly leader: ReplicaId;
    };

export interface ConfigurationTarget {
  readonly voters: readonly ReplicaId[];
  readonly learners: readonly ReplicaId[];
}

export type ProposeConfResult =
  | { readonly ok: true; readonly term: Term; readonly index: Index }
  | {
      readonly ok: false;
      readonly why:
        | 'not_leader'
        | 'transferring'
        /**
         * The claim entry or an earlier membership change has not been committed yet, or the shard is still in a joint
         * configuration.
         */
        | 'in_progress'
        | 'unchanged'
        /** The target has no voters, a duplicate ID, an ID of 0, or a voter that is also a learner. */
        | 'invalid'
        /** A new voter is not yet a learner, or lags by more than catchUpEntriesMax entries. */
        | 'not_caught_up';
      readonly leader: ReplicaId;
    };

export type ReadIndexResult =
  | { readonly ok: true }
  | {
      readonly ok: false;
      /** not_ready: this replica is the leader but has not yet applied the first entry of its term. */
      readonly why: 'not_leader' | 'not_ready' | 'overloaded';
      readonly leader: ReplicaId;
    };

export type FollowerState = 'probe' | 'replicate' | 'snapshot';

export interface FollowerStatus {
  readonly id: ReplicaId;
  readonly match: Index;
  readonly next: Index;
  readonly state: FollowerState;
  /** True if the follower responded within the last one or two election timeouts. */
  readonly isActive: boolean;
  readonly inflightMessages: number;
}

export interface Status {
  readonly id: ReplicaId;
  readonly role: Role;
  readonly term: Term;
  readonly vote: ReplicaId;
  readonly leader: ReplicaId;
  /**
   * True if this replica is the leader and has applied the first entry of its term. Until then, the runtime must not
   * send responses, reject requests based on its state, or serve reads.
   */
  readonly isReady: boolean;
  readonly first: Index;
  readonly last: Index;
  readonly persisted: Index;
  readonly commit: Index;
  readonly applied: Index;
  readonly uncommittedBytes: number;
  readonly configuration: Configuration;
  readonly transferee: ReplicaId;
  /** All other members, sorted by ID. Empty unless this replica is the leader. */
  readonly followers: readonly FollowerStatus[];
}

export interface RaftCore {
  readonly id: ReplicaId;
  readonly role: Role;
  readonly term: Term;
  readonly leader: ReplicaId;
  readonly isReady: boolean;
  readonly lastIndex: Index;
  readonly commitIndex: Index;

  /**
   * A `weight` below 1 lengthens the election timeout, but not the heartbeat interval. `isDiskBlocked` means that a write
   * to the same disk, by any replica, has been pending since the previous tick.
   */
  tick(weight?: number, isDiskBlocked?: boolean): void;
  step(message: Message): void;
  /**
   * Atomically appends the payloads as consecutive entries. At least one payload is required, and the bytes must not be
   * modified afterwards.
   */
  propose(payloads: readonly Uint8Array[]): ProposeResult;
  /**
   * Changes the shard's membership. New voters are added through a joint configuration, which the leader leaves
   * automatically.
   */
  proposeConf(target: ConfigurationTarget): ProposeConfResult;
  /**
   * Requests an index at which a read is guaranteed to see everything that was acknowledged before this call. `context`
   * is passed back in `reads` or `refusedReads`.
   */
  readIndex(context: number): ReadIndexResult;
  /** Transfers leadership to `to`. Proposals return 'transferring' until `to` becomes leader or an election timeout passes. */
  transferLeader(to: ReplicaId): void;
  /**
   * Hints that the leader is gone, for example because its connection closed. This replica then grants pre-votes
   * immediately and starts an election soon. An incorrect hint is safe.
   */
  forgetLeader(): void;
  /** Requests pre-votes immediately, without waiting for the election timeout. */
  campaign(): void;
  /** Reports that the writes for this token and all earlier tokens are durable. */
  persisted(token: PersistToken): void;
  /** Reports that everything up to `index` is applied. An index lower than the previous one is ignored. */
  reportApplied(index: Index): void;
  /**
   * Discards entries up to and including `index`. They must already be applied and durable locally. A follower that
   * still needs them receives a snapshot instead.
   */
  compact(index: Index): void;
  /** Reports whether a snapshot message reached the follower or failed to send. */
  reportSnapshot(follower: ReplicaId, ok: boolean): void;
  /** Reports that messages to the follower may have been lost. The leader then sends one append and waits for the response. */
  reportUnreachable(follower: ReplicaId): void;
  /**
   * Reports that the follower is rejoining under its old ID after losing its log and vote. The follower may participate
   * again once this leader has applied the entry at the returned index in its own term and the follower has received
   * state that includes that entry. Returns 0 if this replica is not the leader.
   */
  forgetLog(follower: ReplicaId): Index;
  /** Returns all effects accumulated since the last call. */
  take(): Effects;
  /** Returns true if `take()` would return any effects. Cheap to call. */
  hasEffects(): boolean;
  /** Returns a log entry. Requires first <= index <= last. */
  entry(index: Index): Entry;
  /** Returns the membership as of an applied index. Newer configuration entries could still be truncated from the log. */
  configurationAt(index: Index): Configuration;
  status(): Status;
}
