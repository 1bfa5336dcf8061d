/**
 * Types for a shard's log entries and for the messages between its replicas. These are plain immutable values. The core
 * creates and reads them, and the runtime stores and transports them. Payloads are never copied here.
 */
import type { Index, ReplicaId, Term } from '../../core/ids.ts';

/** claim: the first entry of each term; command: input for the state machine; config: the shard's membership. */
export type EntryKind = 'claim' | 'command' | 'config';

/**
 * An entry in a shard's log. If two replicas have an entry with the same index and term, then the payloads are
 * identical, and so are all preceding entries.
 */
export interface Entry {
  readonly term: Term;
  readonly index: Index;
  readonly kind: EntryKind;
  readonly payload: Uint8Array;
}

/**
 * The members of a shard. Voters elect leaders and decide what is committed. Learners only receive the log. While
 * `outgoing` is not empty, the configuration is joint: elections and commits need a majority of `voters` *and* a
 * majority of `outgoing`, the voters before the change (Ongaro 2014 §4.3). A learner that is also in `outgoing` keeps
 * voting until the joint configuration ends.
 */
export interface Configuration {
  readonly voters: readonly ReplicaId[];
  readonly outgoing: readonly ReplicaId[];
  readonly learners: readonly ReplicaId[];
}

/** Identifies the system that stores a shard's log (log-backend.ts). */
export interface LogBackend {
  /** An even number means that the shard's own replicas store the log. An odd number means that a storage engine does. */
  readonly era: number;
  /** The engine's URL, including the password. */
  readonly url: string;
  /** All of the engine's records up to this position come before this entry in the log. */
  readonly position: number;
}

/** Describes the state after applying every entry up to and including an index. */
export interface SnapshotDescriptor {
  readonly index: Index;
  readonly term: Term;
  readonly configuration: Configuration;
  /** Absent if the log has never been moved. */
  readonly keeper?: LogBackend;
}

/**
 * The state that a replica must persist in addition to its log. `vote` is 0 if it has not voted in this term. `commit`
 * may be behind the actual commit index.
 */
export interface HardState {
  readonly term: Term;
  readonly vote: ReplicaId;
  readonly commit: Index;
}

interface Envelope {
  readonly from: ReplicaId;
  readonly to: ReplicaId;
  /** The sender's term. For a pre-vote request or a granted pre-vote, this is the term in which the candidate would run. */
  readonly term: Term;
}

export interface PreVoteRequest extends Envelope {
  readonly kind: 'pre-vote';
  readonly lastIndex: Index;
  readonly lastTerm: Term;
}
export interface PreVoteReply extends Envelope {
  readonly kind: 'pre-vote-reply';
  readonly isGranted: boolean;
}
export interface VoteRequest extends Envelope {
  readonly kind: 'vote';
  readonly lastIndex: Index;
  readonly lastTerm: Term;
  /** Set if the leader requested this election. Voters then respond even if they are still hearing from that leader. */
  readonly isTransfer: boolean;
}
export interface VoteReply extends Envelope {
  readonly kind: 'vote-reply';
  readonly isGranted: boolean;
}
export interface AppendRequest extends Envelope {
  readonly kind: 'append';
  readonly previousIndex: Index;
  readonly previousTerm: Term;
  readonly entries: readonly Entry[];
  readonly commit: Index;
}
/** Confirms that the sender has persisted the leader's log through `index`. */
export interface AppendReply extends Envelope {
  readonly kind: 'append-reply';
  readonly index: Index;
}
/**
 * Reports that the sender does not have the leader's entry at `rejectedIndex`. The logs may match through (hintIndex,
 * hintTerm).
 */
export interface AppendRejection extends Envelope {
  readonly kind: 'append-rejection';
  readonly rejectedIndex: Index;
  readonly hintIndex: Index;
  readonly hintTerm: Term;
}
export interface Heartbeat extends Envelope {
  readonly kind: 'heartbeat';
  readonly commit: Index;
  /** Identifies the heartbeat round that confirms leadership for pending reads. Increases within a term. */
  readonly round: number;
}
export interface HeartbeatReply extends Envelope {
  readonly kind: 'heartbeat-reply';
  readonly round: number;
}
/**
 * Instructs the sending runtime to transfer the state exactly as of `snapshot.index`. The receiving runtime passes this
 * message to `step` only after it has staged all of that state.
 */
export interface SnapshotRequest extends Envelope {
  readonly kind: 'snapshot';
  readonly snapshot: SnapshotDescriptor;
}
/** Sent by the leader to transfer leadership. The receiver starts an election immediately. */
export interface TimeoutNow extends Envelope {
  readonly kind: 'timeout-now';
}
/** Notifies a leader or candidate that its term is out of date. */
export interface StaleTerm extends Envelope {
  readonly kind: 'stale-term';
}

export type Message =
  | PreVoteRequest
  | PreVoteReply
  | VoteRequest
  | VoteReply
  | AppendRequest
  | AppendReply
  | AppendRejection
  | Heartbeat
  | HeartbeatReply
  | SnapshotRequest
  | TimeoutNow
  | StaleTerm;

/** The fields specific to each kind of vote request. Common fields are omitted. */
export type Ballot =
  Pick<VoteRequest, 'kind' | 'term' | 'isTransfer'> | Pick<PreVoteRequest, 'kind' | 'term'>;

export function isFromLeader({ kind }: Message): boolean {
  return kind === 'append' || kind === 'heartbeat' || kind === 'snapshot';
}
