/**
 * The leader's logic for one term: accepts proposals, replicates the log to followers, commits entries stored by a
 * quorum, confirms reads, changes membership and transfers leadership. Created when the replica wins an election and
 * discarded when it steps down.
 */
import { invariant } from '../../core/invariant.ts';
import type { Index, ReplicaId, Term } from '../../core/ids.ts';
import {
  encodeConfiguration,
  computeFirstStep,
  isJoint,
  isSameTarget,
  isVoter,
  isWellFormed,
  lastStep,
  getMembers,
} from './configuration.ts';
import type {
  ConfigurationTarget,
  FollowerStatus,
  ProposeConfResult,
  ProposeResult,
  RaftSettings,
  ReadIndexResult,
} from './contract.ts';
import { FollowerProgress } from './follower-progress.ts';
import { isEngineTerm } from './log-backend.ts';
import type {
  AppendRejection,
  AppendReply,
  Configuration,
  Entry,
  EntryKind,
  HeartbeatReply,
} from './message.ts';
import type { OutgoingMessages } from './outgoing-messages.ts';
import { isQuorum, computeQuorumValue } from './quorum.ts';
import type { RaftLog } from './raft-log.ts';
import { type PendingRead, ReadIndexQueue } from './read-index.ts';

const NO_ID = 0 as ReplicaId;

interface LeadershipOptions {
  readonly settings: RaftSettings;
  readonly term: Term;
  readonly log: RaftLog;
  readonly messages: OutgoingMessages;
  /** Called with the reads that a quorum has confirmed. */
  readonly onReadsReleased: (reads: readonly PendingRead[]) => void;
}

export class Leadership {
  readonly #id: ReplicaId;
  readonly #term: Term;
  readonly #settings: RaftSettings;
  readonly #log: RaftLog;
  readonly #messages: OutgoingMessages;
  readonly #onReadsReleased: (reads: readonly PendingRead[]) => void;
  readonly #reads: ReadIndexQueue;
  /**
   * The index of the term's first entry. The leader does not respond to requests, reject them or serve reads until this
   * entry is applied.
   */
  readonly #claimIndex: Index;
  #followers = new Map<ReplicaId, FollowerProgress>();
  /** The target of a leadership transfer. Proposals are blocked while a transfer is in progress. */
  #transferee = NO_ID;
  #heartbeatElapsed = 0;
  #electionElapsed = 0;

  constructor({ settings, term, log, messages, onReadsReleased }: LeadershipOptions) {
    this.#id = settings.id;
    this.#term = term;
    this.#settings = settings;
    this.#log = log;
    this.#messages = messages;
    this.#onReadsReleased = onReadsReleased;
    this.#reads = new ReadIndexQueue(settings.id);
    this.#claimIndex = (log.last + 1) as Index;
  }

  /** Appends the claim entry, because entries from earlier terms can only commit together with an entry from this term. */
  begin(): void {
    invariant(this.#log.lastTerm < this.#term, 'replica.claim-is-first-of-its-term');
    this.#syncFollowers();
    this.#append('claim', this.#settings.claimPayload);
    this.#broadcast();
  }

  get isReady(): boolean {
    return this.#log.appliedIndex >= this.#claimIndex;
  }
  get transferee(): ReplicaId {
    return this.#transferee;
  }
  get wantsReadRound(): boolean {
    return this.#reads.wantsRound;
  }

  /**
   * True once a configuration that does not include this replica has been committed. Another replica must then take
   * over as leader.
   */
  get isRemoved(): boolean {
    const { commit, configuration, configurationIndex } = this.#log;
    const isSettled = configurationIndex <= commit && commit >= this.#claimIndex;
    return isSettled && !isVoter(configuration, this.#id);
  }

  getStatuses(): FollowerStatus[] {
    return [...this.#followers.values()].map((follower) => follower.status());
  }

  // ---- runtime requests

  propose(payloads: readonly Uint8Array[]): ProposeResult {
    if (this.#transferee !== NO_ID) return this.#refuse('transferring');
    const { entryBytesMax, uncommittedBytesMax } = this.#settings.limits;
    let bytes = 0;
    for (const payload of payloads) {
      invariant(payload.length <= entryBytesMax, 'raft.entry-bounded');
      bytes += payload.length;
    }
    const pending = this.#log.uncommittedBytes;
    // If the shard has no uncommitted entries, accept the batch regardless of its size.
    if (pending > 0 && pending + bytes > uncommittedBytesMax) return this.#refuse('overloaded');
    const first = (this.#log.last + 1) as Index;
    for (const payload of payloads) this.#append('command', payload);
    this.#broadcast();
    return { ok: true, term: this.#term, first, last: this.#log.last };
  }

  proposeConf(target: ConfigurationTarget): ProposeConfResult {
    if (this.#transferee !== NO_ID) return this.#refuse('transferring');
    if (!isWellFormed(target)) return this.#refuse('invalid');
    const { commit, configuration: current, configurationIndex } = this.#log;
    const isSettled = commit >= this.#claimIndex && configurationIndex <= commit;
    if (!isSettled || isJoint(current)) return this.#refuse('in_progress');
    if (isSameTarget(current, target)) return this.#refuse('unchanged');
    const newVoters = target.voters.filter((id) => !current.voters.includes(id));
    if (!newVoters.every((id) => this.#isCaughtUp(id))) return this.#refuse('not_caught_up');
    const index = this.#reconfigure(computeFirstStep(current, target));
    return { ok: true, term: this.#term, index };
  }

  readIndex(context: number): ReadIndexResult {
    if (!this.isReady) return this.#refuse('not_ready');
    if (this.#reads.count >= this.#settings.limits.pendingReadsMax)
      return this.#refuse('overloaded');
    const { commit } = this.#log;
    invariant(this.#log.termAt(commit) === this.#term, 'raft.reads-own-term-commit');
    this.#reads.add(context, commit);
    return { ok: true };
  }

  /** Sends heartbeats to confirm the reads requested since the last round. */
  startReadRound(): void {
    if (this.#reads.wantsRound) this.#broadcastHeartbeat();
  }

  /** Called when the leader steps down. Returns the contexts of the reads that it can no longer serve. */
  abandonReads(): readonly number[] {
    return this.#reads.abandon();
  }

  transferTo(id: ReplicaId): void {
    const follower = this.#followers.get(id);
    if (follower === undefined || this.#transferee === id) return;
    if (!isVoter(this.#log.configuration, id)) return;
    this.#electionElapsed = 0;
    this.#transferee = id;
    if (!this.#tryTransfer(follower)) this.#send(follower, true);
  }

  endSnapshot(id: ReplicaId, ok: boolean): void {
    this.#followers.get(id)?.endSnapshot(ok);
  }

  /**
   * Handles a follower that has lost its log and its vote. The leader discards the follower's acknowledgements and
   * appends a new claim entry. For the claim to commit, other replicas must store it, along with every entry that the
   * follower may have helped to commit. Those replicas will not vote for a candidate that lacks the claim, so an
   * election that relied on the follower's lost vote can no longer succeed.
   */
  resetFollower(id: ReplicaId): Index {
    if (this.#followers.has(id)) {
      const next = (this.#log.last + 1) as Index;
      const options = { limits: this.#settings.limits, isActive: true };
      this.#followers.set(id, new FollowerProgress(id, next, options));
    }
    const { claimPayload } = this.#settings;
    const index = this.#append('claim', claimPayload);
    this.#broadcast();
    return index;
  }

  /** Appends an entry that records which system manages the log. */
  recordBackend(payload: Uint8Array): void {
    this.#append('claim', payload);
    this.#broadcast();
  }

  reportUnreachable(id: ReplicaId): void {
    const follower = this.#followers.get(id);
    if (follower?.state === 'replicate') follower.probe();
  }

  // ---- events

  /**
   * Returns false if the leader has not heard from a quorum within an election timeout, in which case there may already
   * be another leader.
   */
  tick(weight: number): boolean {
    this.#electionElapsed += weight;
    if (this.#electionElapsed >= this.#settings.electionTicks) {
      this.#electionElapsed = 0;
      this.#transferee = NO_ID;
      if (!this.#checkQuorum()) return false;
    }
    if (++this.#heartbeatElapsed >= this.#settings.heartbeatTicks) {
      this.#heartbeatElapsed = 0;
      this.#broadcastHeartbeat();
    }
    return true;
  }

  /** Called when more of the leader's own log has become durable. */
  persisted(): void {
    this.#advanceCommit();
    this.#leaveJoint();
  }

  step(reply: AppendReply | AppendRejection | HeartbeatReply): void {
    const follower = this.#followers.get(reply.from);
    if (follower === undefined) return;
    follower.isActive = true;
    switch (reply.kind) {
      case 'append-reply':
        this.#onAcknowledged(follower, reply.index);
        this.#leaveJoint();
        return;
      case 'append-rejection': {
        const agreement = this.#log.findLastMatch(reply.hintIndex, reply.hintTerm);
        if (follower.rejected(reply.rejectedIndex, agreement.index)) this.#send(follower, true);
        return;
      }
      case 'heartbeat-reply':
        follower.resume();
        this.#reads.confirmed(follower.id, reply.round);
        if (follower.match < this.#log.last || follower.state === 'probe')
          this.#send(follower, true);
        this.#releaseReads();
        return;
    }
  }

  #onAcknowledged(follower: FollowerProgress, index: Index): void {
    invariant(index <= this.#log.last, 'replication.acknowledged-within-log', () => ({ index }));
    const wasPaused = follower.isPaused;
    if (follower.acknowledged(index, this.#log.first)) this.#advanceCommit();
    if (wasPaused) this.#send(follower, true);
    // Each iteration sends at least one entry or stops, so the loop is bounded by the log's length.
    while (this.#send(follower, false));
    this.#tryTransfer(follower);
  }

  /**
   * Commits the entries that a quorum has on disk, counting this replica only up to its persisted index. Entries from
   * earlier terms are only committed together with an entry from this term (Ongaro 2014 §3.6.2, Figure 8), because they
   * can still be overwritten even when a majority has stored them. Followers learn the new commit index from the next
   * append or heartbeat. Sending it separately would take another request and response, doubling the number of messages
   * per send.
   */
  #advanceCommit(): void {
    if (isEngineTerm(this.#term)) return;
    const held = computeQuorumValue(this.#log.configuration, (id) =>
      id === this.#id ? this.#log.persisted : (this.#followers.get(id)?.match ?? 0),
    ) as Index;
    invariant(held <= this.#log.last, 'replication.quorum-within-log', () => ({ held }));
    if (held <= this.#log.commit || this.#log.termAt(held) !== this.#term) return;
    invariant(held >= this.#claimIndex, 'replication.claim-commits-first', () => ({ held }));
    this.#log.commitTo(Math.min(held, this.#log.keepers.findEraEnd(this.#term)) as Index);
  }

  /** Returns true if a quorum has responded since the last call, or if the log is managed by an engine instead of a quorum. */
  #checkQuorum(): boolean {
    const isQuorumActive = isQuorum(
      this.#log.configuration,
      (id) => id === this.#id || this.#followers.get(id)?.isActive === true,
    );
    for (const follower of this.#followers.values()) follower.onQuorumCheck();
    return isQuorumActive || isEngineTerm(this.#term);
  }

  /** Tells the transfer target to start an election once it has fully caught up. */
  #tryTransfer(follower: FollowerProgress): boolean {
    if (follower.id !== this.#transferee || follower.match !== this.#log.last) return false;
    const { id: to } = follower;
    this.#messages.send({ kind: 'timeout-now', from: this.#id, to, term: this.#term });
    return true;
  }

  #releaseReads(): void {
    const reads = this.#reads.release(this.#log.configuration);
    if (reads.length > 0) this.#onReadsReleased(reads);
  }

  // ---- membership

  /** A voter that is far behind would block commits until it catches up. */
  #isCaughtUp(id: ReplicaId): boolean {
    const match = id === this.#id ? this.#log.persisted : this.#followers.get(id)?.match;
    const oldest = this.#log.last - this.#settings.limits.catchUpEntriesMax;
    return match !== undefined && match > 0 && match >= oldest;
  }

  #reconfigure(configuration: Configuration): Index {
    invariant(this.#log.configurationIndex <= this.#log.commit, 'replica.one-change-at-a-time');
    const index = this.#append('config', encodeConfiguration(configuration));
    this.#syncFollowers();
    this.#broadcast();
    return index;
  }

  /** Leaves the joint configuration once it is committed. */
  #leaveJoint(): void {
    const { commit, configuration, configurationIndex } = this.#log;
    if (configurationIndex > commit || commit < this.#claimIndex) return;
    if (isJoint(configuration)) this.#reconfigure(lastStep(configuration));
  }

  /** Starts probing new members and drops the state of removed members. */
  #syncFollowers(): void {
    const kept = this.#followers;
    this.#followers = new Map();
    const next = (this.#log.last + 1) as Index;
    for (const id of getMembers(this.#log.configuration)) {
      if (id === this.#id) continue;
      // Treat a new member as active. Otherwise the leader could lose its quorum before the member first responds.
      const options = { limits: this.#settings.limits, isActive: true };
      this.#followers.set(id, kept.get(id) ?? new FollowerProgress(id, next, options));
    }
    if (!this.#followers.has(this.#transferee)) this.#transferee = NO_ID;
  }

  // ---- log and messages

  #append(kind: EntryKind, payload: Uint8Array): Index {
    const index = (this.#log.last + 1) as Index;
    this.#log.append({ term: this.#term, index, kind, payload });
    return index;
  }

  /** Sends new log entries to all followers. */
  #broadcast(): void {
    for (const follower of this.#followers.values()) this.#send(follower, true);
  }

  #broadcastHeartbeat(): void {
    this.#reads.startRound();
    for (const follower of this.#followers.values()) {
      this.#messages.send({
        kind: 'heartbeat',
        from: this.#id,
        to: follower.id,
        term: this.#term,
        // Cap the commit index at the follower's match index, because any entries it has beyond that may have come from
        // another leader.
        commit: Math.min(follower.match, this.#log.commit) as Index,
        round: this.#reads.round,
      });
    }
    // If the leader is the only voter, no responses will arrive, and its own confirmation is enough.
    this.#releaseReads();
  }

  /** Returns true if a message was sent. An empty append is sent only if `mayBeEmpty` is set. */
  #send(follower: FollowerProgress, mayBeEmpty: boolean): boolean {
    if (follower.isPaused) return false;
    const previousIndex = (follower.next - 1) as Index;
    const previousTerm = this.#log.termAt(previousIndex);
    if (previousTerm === undefined || previousIndex + 1 < this.#log.first)
      return this.#sendSnapshot(follower);
    const isFull = follower.state === 'replicate' && follower.isFull;
    const { appendBytesMax } = this.#settings.limits;
    const entries = isFull ? [] : this.#log.slice(follower.next, appendBytesMax);
    if (entries.length === 0 && !mayBeEmpty) return false;
    this.#messages.send({
      kind: 'append',
      from: this.#id,
      to: follower.id,
      term: this.#term,
      previousIndex,
      previousTerm,
      entries,
      commit: this.#log.commit,
    });
    follower.recordAppend((previousIndex + entries.length) as Index, sumPayloadBytes(entries));
    return true;
  }

  #sendSnapshot(follower: FollowerProgress): boolean {
    // A snapshot stream to an unresponsive follower would just hang.
    if (!follower.isActive) return false;
    const snapshot = this.#log.snapshotAt(this.#log.appliedIndex);
    follower.beginSnapshot(snapshot.index);
    const { id: to } = follower;
    this.#messages.send({ kind: 'snapshot', from: this.#id, to, term: this.#term, snapshot });
    return true;
  }

  #refuse<W extends string>(why: W): { ok: false; why: W; leader: ReplicaId } {
    return { ok: false, why, leader: this.#id };
  }
}

function sumPayloadBytes(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) bytes += entry.payload.length;
  return bytes;
}
