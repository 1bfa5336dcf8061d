/**
 * The entries of a shard's log and the messages between its replicas. They are plain values that are never
 * changed: the core makes and reads them, the runtime stores and carries them. Payloads are never copied
 * here.
 */
import type { Index, ReplicaId, Term } from '../../core/ids.ts';

/**
 * claim: the first entry of each term; command: for the state machine; config: the shard's members.
 */
export type EntryKind = 'claim' | 'command' | 'config';

/**
 * One record of a shard's log. Two replicas that hold an entry with the same index and term hold
 * the same payload, and the same log below it.
 */
export interface Entry {
  readonly term: Term;
  readonly index: Index;
  readonly kind: EntryKind;
  readonly payload: Uint8Array;
}

/**
 * The members of a shard. Voters elect leaders and decide what is committed; learners only receive
 * the log. While `outgoing` is not empty, the configuration is joint: elections and commits need a
 * majority of `voters` *and* one of `outgoing`, the voters before the change (Ongaro 2014 §4.3). A
 * learner that is in `outgoing` votes until the joint configuration is left.
 */
export interface Configuration {
  readonly voters: readonly ReplicaId[];
  readonly outgoing: readonly ReplicaId[];
  readonly learners: readonly ReplicaId[];
}

/** Who keeps a shard's log (keeper.ts). */
export interface Keeper {
  /** Even: the shard's own replicas. Odd: an engine. */
  readonly era: number;
  /** Of the engine, with its password. */
  readonly url: string;
  /** All that the engine's records up to this position hold lies before the entry that says so. */
  readonly position: number;
}

/** Names the state as of an index: it contains every entry through that one. */
export interface SnapshotDescriptor {
  readonly index: Index;
  readonly term: Term;
  readonly configuration: Configuration;
  /** Absent = the log has never moved. */
  readonly keeper?: Keeper;
}

/**
 * What a replica must keep on disk beside its log. `vote` 0 = none in this term. `commit` may lag.
 */
export interface HardState {
  readonly term: Term;
  readonly vote: ReplicaId;
  readonly commit: Index;
}

interface Envelope {
  readonly from: ReplicaId;
  readonly to: ReplicaId;
  /** The sender's term. In a pre-vote and its grant: the term that the candidate would start. */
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
  /** The leader asked for this election: voters answer though they still hear that leader. */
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
/** The sender holds the leader's log through `index` on its disk. */
export interface AppendReply extends Envelope {
  readonly kind: 'append-reply';
  readonly index: Index;
}
/** The sender does not hold the leader's entry at `rejectedIndex`; the logs may agree through
 *  (hintIndex, hintTerm). */
export interface AppendRejection extends Envelope {
  readonly kind: 'append-rejection';
  readonly rejectedIndex: Index;
  readonly hintIndex: Index;
  readonly hintTerm: Term;
}
export interface Heartbeat extends Envelope {
  readonly kind: 'heartbeat';
  readonly commit: Index;
  /**
   * Names the round of heartbeats that confirms the leader for waiting reads; rises within a term.
   */
  readonly round: number;
}
export interface HeartbeatReply extends Envelope {
  readonly kind: 'heartbeat-reply';
  readonly round: number;
}
/**
 * For the sending runtime: transfer the state exactly as of `snapshot.index`. The receiving runtime
 * calls `step` with it only when all of that state is staged there.
 */
export interface SnapshotRequest extends Envelope {
  readonly kind: 'snapshot';
  readonly snapshot: SnapshotDescriptor;
}
/** The leader hands over: the receiver stands for election at once. */
export interface TimeoutNow extends Envelope {
  readonly kind: 'timeout-now';
}
/** Tells a leader or candidate of an older term that there is a newer one. */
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

/** A request for votes without what is the same in all of them. */
export type Ballot =
  | Pick<VoteRequest, 'kind' | 'term' | 'isTransfer'>
  | Pick<PreVoteRequest, 'kind' | 'term'>;

export function isFromLeader({ kind }: Message): boolean {
  return kind === 'append' || kind === 'heartbeat' || kind === 'snapshot';
}
