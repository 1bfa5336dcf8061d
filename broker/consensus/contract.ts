/**
 * Raft as the runtime sees it: synchronous, without IO, clock or randomness of its own. The runtime
 * feeds inputs, calls `take()` once per turn and does what the answer lists.
 *
 * How to perform an Effects, in order:
 *  1. `sendNow` may leave at once, in parallel with the writes below.
 *  2. If `token` is set, write `installSnapshot`, `truncateTo`, `append` and `hard`, in that order
 *     or as one, behind every earlier token's writes. When all of it is durable, and not before,
 *     send `sendAfterPersist` and call `persisted(token)`. A token without writes becomes durable
 *     with the one before it. Several may be under way; only the newest of a sync need come back.
 *  3. Apply `committed` in order, then call `applied(through)`.
 *  4. Answer each of `reads` once its index is applied; each of `refusedReads` with NOT_LEADER.
 */
import type { Index, ReplicaId, Term } from '../../core/ids.ts';
import type { Configuration, Entry, HardState, Message, SnapshotDescriptor } from './message.ts';

export type Role = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

/**
 * Bounds of everything that could grow. Defaults: RAFT_LIMITS. "Too small" and "too large" say what
 * an operator would see.
 */
export interface RaftLimits {
  /**
   * Payload bytes of one entry. `propose` breaks an invariant above it, so the runtime refuses
   * larger commands before. Too small forbids messages that people want to send; too large lets one
   * entry hold up all others while it is written and sent.
   */
  readonly entryBytesMax: number;
  /**
   * Payload bytes of one append message; a single larger entry still goes, alone. Too small wastes
   * a message for every few entries, so a follower catches up slowly; too large delays the
   * heartbeats that share its connection, and a lost message costs more to repeat.
   */
  readonly appendBytesMax: number;
  /**
   * Payload bytes that a leader holds proposed and not committed; above it `propose` answers
   * 'overloaded'. Too small refuses bursts that the disk would soon have taken; too large takes
   * memory and lets senders wait for a quorum that is gone, where a refusal would have told them at
   * once.
   */
  readonly uncommittedBytesMax: number;
  /**
   * Appends on their way to one follower before the leader waits for an answer. It should cover the
   * round trip to the follower and its sync. Too small leaves the network idle between answers; too
   * large floods a slow follower, and all of it is sent again if one append is lost.
   */
  readonly inflightMessagesMax: number;
  /**
   * The same in payload bytes: it bounds the memory that a slow follower costs when appends are
   * large.
   */
  readonly inflightBytesMax: number;
  /**
   * Reads that wait for a quorum to confirm the leader; above it `readIndex` answers 'overloaded'.
   * All reads of a round share its heartbeats, so a large number costs only memory. Too small
   * refuses reads whenever a round takes long.
   */
  readonly pendingReadsMax: number;
  /**
   * Entries that a learner may lack and still become a voter. Too large adds a voter that counts
   * for quorums and cannot answer yet, so commits wait for it; too small never admits a learner
   * while many people write.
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
   * Positive, and unique in a shard. A replica whose disk was lost keeps it, and is restored as suspect.
   */
  readonly id: ReplicaId;
  /**
   * Uniform in [0, 1). It spreads the election timeouts; if replicas drew the same numbers, they
   * would stand for election together and split the votes.
   */
  readonly random: () => number;
  /**
   * Ticks without a word from the leader after which a follower may stand for election; each waits
   * between one and two times as long. A leader that hears no quorum for as long steps down, and
   * one whose disk does not answer for as long does too. Too small makes replicas depose healthy
   * leaders at every pause of a process or a disk; too large leaves a shard without a leader for
   * longer after a crash. Five to ten times `heartbeatTicks` suits a local network.
   */
  readonly electionTicks: number;
  /**
   * Ticks between a leader's heartbeats; below `electionTicks`, and at most a third of it, so that
   * one lost heartbeat starts no election. Too small costs messages in every idle shard; too large
   * forces a longer `electionTicks`.
   */
  readonly heartbeatTicks: number;
  readonly limits: RaftLimits;
  /**
   * Payload of the first entry of every term that this replica leads. The core does not read it.
   */
  readonly claimPayload: Uint8Array;
}

export interface RaftOptions extends RaftSettings {
  readonly restored: RestoredReplica;
}

/**
 * A replica as its disk gives it back; for a new one all numbers are 0 and there are no entries.
 */
export interface RestoredReplica {
  readonly hard: HardState;
  /** The log begins above this index; 0 = at its first entry. */
  readonly snapshot: SnapshotDescriptor;
  /** Dense from snapshot.index + 1, all durable. */
  readonly entries: readonly Entry[];
  /** Highest index that the durable state contains; snapshot.index <= applied <= last entry. */
  readonly applied: Index;
  /**
   * The log or the state may lack what this replica has acknowledged: under this id it never votes,
   * campaigns or acknowledges again.
   */
  readonly isSuspect: boolean;
}

/** Names the writes of one take. The runtime only gives it back, and never after a restart. */
export interface PersistToken {
  readonly number: number;
  readonly term: Term;
  readonly lastIndex: Index;
  /**
   * Rises when entries of the log are replaced: an older token proves nothing about those that have
   * their indexes now.
   */
  readonly generation: number;
}

/** Why a replica changed its role, its term or the leader that it knows. */
export type TransitionCause =
  /** No leader was heard for an election timeout. */
  | 'election-timeout'
  /** The runtime called `campaign`. */
  | 'requested'
  /** The leader handed over: to this replica, or to the sender of the message. */
  | 'transfer'
  | 'election-won'
  | 'election-lost'
  /** The sender of the message is in a later term. */
  | 'newer-term'
  /** The sender of the message leads this term. */
  | 'leader-found'
  /** The runtime called `forgetLeader`. */
  | 'leader-gone'
  /** A leader heard no quorum for an election timeout. */
  | 'quorum-lost'
  /** A leader's own disk has not answered for an election timeout. */
  | 'disk-stalled'
  /** A leader is no voter of the shard any more. */
  | 'removed'
  /** The engine that keeps the log shows a claim, or cannot be reached; or the log has come back from it. */
  | 'engine';

/** What a replica became: the core logs nothing itself. */
export interface Transition {
  readonly role: Role;
  readonly term: Term;
  /** 0 = unknown. */
  readonly leader: ReplicaId;
  readonly cause: TransitionCause;
  /** The replica whose message caused it; 0 = none did. */
  readonly from: ReplicaId;
}

/** Names one entry of a shard: no two entries share both numbers. */
export interface LogPlace {
  readonly term: Term;
  readonly index: Index;
}

export interface Effects {
  readonly hard: HardState | undefined;
  /**
   * The last stored entry that stays, both numbers 0 if none does. Those above it are dropped
   * before `append` is written.
   */
  readonly truncateTo: LogPlace | undefined;
  readonly append: readonly Entry[];
  /**
   * Make the staged state the current one, in one atomic batch with this descriptor. The whole
   * stored log is dropped; `append` begins above the snapshot.
   */
  readonly installSnapshot: SnapshotDescriptor | undefined;
  readonly token: PersistToken | undefined;
  readonly sendNow: readonly Message[];
  readonly sendAfterPersist: readonly Message[];
  /**
   * Entries to apply, both ends included; `entry(index)` returns them. They are durable here, so
   * the state never runs ahead of the log.
   */
  readonly committed: { readonly from: Index; readonly to: Index } | undefined;
  readonly reads: readonly { readonly context: number; readonly index: Index }[];
  readonly refusedReads: readonly number[];
  /** What this replica became since the last take, oldest first. */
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
        /** The claim or an earlier change is not committed yet, or the configuration is joint. */
        | 'in_progress'
        | 'unchanged'
        /** No voters, a repeated id, 0, or a voter that is also a learner. */
        | 'invalid'
        /** A new voter is no learner yet, or lacks more than catchUpEntriesMax entries. */
        | 'not_caught_up';
      readonly leader: ReplicaId;
    };

export type ReadIndexResult =
  | { readonly ok: true }
  | {
      readonly ok: false;
      /** not_ready: this replica leads, but the first entry of its term is not applied. */
      readonly why: 'not_leader' | 'not_ready' | 'overloaded';
      readonly leader: ReplicaId;
    };

export type FollowerState = 'probe' | 'replicate' | 'snapshot';

export interface FollowerStatus {
  readonly id: ReplicaId;
  readonly match: Index;
  readonly next: Index;
  readonly state: FollowerState;
  /** Heard within one or two election timeouts. */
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
   * True if this replica leads and has applied the first entry of its term: only then may the
   * runtime answer, refuse by state and read.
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
  /** All other members, in the order of their ids; empty unless this replica leads. */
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

  tick(): void;
  step(message: Message): void;
  /**
   * Appends all payloads as consecutive entries, or none. There is at least one, and their bytes
   * may not change afterwards.
   */
  propose(payloads: readonly Uint8Array[]): ProposeResult;
  /** Changes the members. New voters go through a joint configuration, which is left by itself. */
  proposeConf(target: ConfigurationTarget): ProposeConfResult;
  /**
   * Asks for the index at which a read sees everything acknowledged before this call. `context`
   * comes back in `reads` or `refusedReads`.
   */
  readIndex(context: number): ReadIndexResult;
  /**
   * Hands the leadership to `to`. Until `to` leads or an election timeout has passed, proposals
   * answer 'transferring'.
   */
  transferLeader(to: ReplicaId): void;
  /** A hint that the leader is gone, for example because its connection closed: this replica grants
   *  pre-votes at once and stands for election soon. Safe if the hint is wrong. */
  forgetLeader(): void;
  /** Asks for pre-votes now, without waiting for the election timeout. */
  campaign(): void;
  /** The writes of this token's take, and of all before it, are durable. */
  persisted(token: PersistToken): void;
  /** Everything up to `index` is applied. An index lower than before is ignored. */
  applied(index: Index): void;
  /**
   * Forgets entries at or below `index`, which must be applied and durable here. A follower that
   * still needs them is sent a snapshot.
   */
  compact(index: Index): void;
  /** A snapshot message has reached the follower, or could not be sent. */
  snapshotStatus(follower: ReplicaId, ok: boolean): void;
  /** Messages to the follower may be lost: the leader sends one append and waits for its answer. */
  reportUnreachable(follower: ReplicaId): void;
  /**
   * The follower comes back without its log and its vote, under its old id. It may take part again with state
   * that contains the entry at the returned index, once this leader has applied that in its term. 0 = this
   * replica does not lead.
   */
  forgetLog(follower: ReplicaId): Index;
  /** All that has to be done since the last take. */
  take(): Effects;
  /** True if `take()` would list anything. Cheap. */
  hasEffects(): boolean;
  /** An entry of the log: first <= index <= last. */
  entry(index: Index): Entry;
  /** The members as of an applied index. A newer configuration may still be truncated. */
  configurationAt(index: Index): Configuration;
  status(): Status;
}
