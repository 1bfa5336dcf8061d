/**
 * One replica of a shard: its term, vote, role and message handling. `contract.ts` describes how to drive it.
 * `leadership.ts` contains the leader logic, and `follower.ts` handles messages from a leader.
 */
import { invariant, unreachable } from '../../core/invariant.ts';
import type { Index, ReplicaId, Term } from '../../core/ids.ts';
import { getVoters } from './configuration.ts';
import type { ConfigurationTarget, Effects, PersistToken, Role, Status } from './contract.ts';
import type { ProposeConfResult, ProposeResult, ReadIndexResult } from './contract.ts';
import type { RaftCore, RaftOptions, RaftSettings } from './contract.ts';
import type { Transition, TransitionCause } from './contract.ts';
import { DiskHealth } from './disk-health.ts';
import { Election, canGrantVote } from './election.ts';
import { receiveAppend, receiveHeartbeat, receiveSnapshot } from './follower.ts';
import { Leadership } from './leadership.ts';
import type { Ballot, Configuration, Entry, HardState, Message } from './message.ts';
import type { PreVoteReply, PreVoteRequest, VoteReply, VoteRequest } from './message.ts';
import { isFromLeader } from './message.ts';
import { OutgoingMessages } from './outgoing-messages.ts';
import { RaftLog } from './raft-log.ts';
import type { PendingRead } from './read-index.ts';

const NO_ID = 0 as ReplicaId;
const NONE: readonly never[] = [];

export class Raft implements RaftCore {
  readonly id: ReplicaId;
  readonly #settings: RaftSettings;
  /**
   * True if this replica may have lost state that it already acknowledged. In that case it permanently stops sending
   * messages.
   */
  readonly #isSuspect: boolean;
  readonly #log: RaftLog;
  readonly #election: Election;
  readonly #disk: DiskHealth;
  readonly #messages = new OutgoingMessages();

  #term: Term;
  #vote: ReplicaId;
  #role: Role = 'follower';
  #leader = NO_ID;
  /** Defined exactly when this replica is the leader. */
  #leadership: Leadership | undefined;
  /** Why this replica started a pre-vote. The election that follows is reported with the same cause. */
  #campaignCause: TransitionCause = 'election-timeout';

  // These accumulate until the next call to `take()`.
  #transitions: readonly Transition[] = NONE;
  #releasedReads: readonly PendingRead[] = NONE;
  #rejectedReads: readonly number[] = NONE;
  /** The hard state most recently submitted to the disk. */
  #writtenHard: HardState;
  #tokensIssued = 0;
  #tokensReturned = 0;

  constructor({ restored, ...settings }: RaftOptions) {
    const { id, electionTicks, heartbeatTicks, random } = settings;
    invariant(Number.isSafeInteger(id) && id > 0, 'replica.id-positive');
    invariant(heartbeatTicks >= 1, 'replica.heartbeat-ticks-positive');
    invariant(heartbeatTicks < electionTicks, 'replica.heartbeats-before-elections');
    this.id = id;
    this.#settings = settings;
    this.#isSuspect = restored.isSuspect;
    this.#log = new RaftLog(restored);
    this.#election = new Election(electionTicks, random);
    this.#disk = new DiskHealth(electionTicks);
    this.#term = restored.hard.term;
    this.#vote = restored.hard.vote;
    this.#writtenHard = restored.hard;
    // If this is the only voter, no other replica can become leader, so there is no point in waiting.
    if (this.#isSoleVoter()) this.#election.shortenTimeout(0);
  }

  get role(): Role {
    return this.#role;
  }
  get term(): Term {
    return this.#term;
  }
  get leader(): ReplicaId {
    return this.#leader;
  }
  get isReady(): boolean {
    return this.#leadership?.isReady === true;
  }
  get lastIndex(): Index {
    return this.#log.last;
  }
  get commitIndex(): Index {
    return this.#log.commit;
  }

  // ---- runtime requests

  propose(payloads: readonly Uint8Array[]): ProposeResult {
    invariant(payloads.length > 0, 'raft.proposes-something');
    return this.#leadership?.propose(payloads) ?? this.#notLeader();
  }

  proposeConf(target: ConfigurationTarget): ProposeConfResult {
    return this.#leadership?.proposeConf(target) ?? this.#notLeader();
  }

  readIndex(context: number): ReadIndexResult {
    return this.#leadership?.readIndex(context) ?? this.#notLeader();
  }

  transferLeader(to: ReplicaId): void {
    this.#leadership?.transferTo(to);
  }

  campaign(): void {
    this.#campaign('requested');
  }

  forgetLeader(): void {
    if (this.#role !== 'follower' || this.#leader === NO_ID) return;
    const left = getVoters(this.#log.configuration).filter((id) => id !== this.#leader);
    const { role, term } = this;
    this.#reportTransition({ role, term, leader: NO_ID, cause: 'leader-gone', from: NO_ID });
    this.#leader = NO_ID;
    this.#election.shortenTimeout(Math.max(0, left.indexOf(this.id)));
  }

  reportSnapshot(follower: ReplicaId, ok: boolean): void {
    this.#leadership?.endSnapshot(follower, ok);
  }

  reportUnreachable(follower: ReplicaId): void {
    this.#leadership?.reportUnreachable(follower);
  }

  forgetLog(follower: ReplicaId): Index {
    return this.#leadership?.resetFollower(follower) ?? (0 as Index);
  }

  reportApplied(index: Index): void {
    this.#log.appliedTo(index);
  }

  compact(index: Index): void {
    this.#log.compact(index);
  }

  entry(index: Index): Entry {
    return this.#log.entry(index);
  }

  configurationAt(index: Index): Configuration {
    return this.#log.configurationAt(index);
  }

  status(): Status {
    return {
      id: this.id,
      role: this.#role,
      term: this.#term,
      vote: this.#vote,
      leader: this.#leader,
      isReady: this.isReady,
      first: this.#log.first,
      last: this.#log.last,
      persisted: this.#log.persisted,
      commit: this.#log.commit,
      applied: this.#log.appliedIndex,
      uncommittedBytes: this.#log.uncommittedBytes,
      configuration: this.#log.configuration,
      transferee: this.#leadership?.transferee ?? NO_ID,
      followers: this.#leadership?.getStatuses() ?? [],
    };
  }

  // ---- logs stored in an engine (chain.ts)

  get log(): RaftLog {
    return this.#log;
  }
  get isDiskStalled(): boolean {
    return this.#disk.isStalled;
  }
  get leadership(): Leadership | undefined {
    return this.#leadership;
  }

  /**
   * Sets the role without an election. The replica either becomes the leader for the term or becomes a follower of
   * whichever leader contacts it in that term.
   */
  assumeRole(term: Term, role: 'leader' | 'follower'): void {
    if (role === 'follower') return this.#becomeFollower(term, NO_ID, 'engine');
    this.#enter({ role: 'candidate', term, leader: NO_ID, cause: 'engine', from: NO_ID });
    this.#vote = this.id;
    this.#becomeLeader();
  }

  // ---- effects

  hasEffects(): boolean {
    return (
      !this.#messages.isEmpty ||
      this.#log.hasWork() ||
      this.#transitions.length > 0 ||
      this.#releasedReads.length > 0 ||
      this.#rejectedReads.length > 0 ||
      this.#leadership?.wantsReadRound === true ||
      this.#hasHardStateChanged()
    );
  }

  take(): Effects {
    this.#leadership?.startReadRound();
    const writes = this.#log.takeWrites();
    const isAppending = writes.append.length > 0 || writes.installSnapshot !== undefined;
    const hard = this.#takeHardState(isAppending);
    const messages = this.#messages.take();
    const isWriting = isAppending || hard !== undefined || writes.truncateTo !== undefined;
    const isTokenDue = isWriting || messages.sendAfterPersist.length > 0;
    const effects: Effects = {
      hard,
      ...writes,
      ...messages,
      token: isTokenDue ? this.#issueToken() : undefined,
      committed: this.#log.takeCommitted(),
      reads: this.#releasedReads,
      refusedReads: this.#rejectedReads,
      transitions: this.#transitions,
    };
    this.#releasedReads = NONE;
    this.#rejectedReads = NONE;
    this.#transitions = NONE;
    return effects;
  }

  persisted(token: PersistToken): void {
    invariant(token.number <= this.#tokensIssued, 'raft.token-was-issued');
    invariant(token.number > this.#tokensReturned, 'raft.token-returns-once');
    this.#tokensReturned = token.number;
    this.#disk.recordProgress();
    this.#log.persistedTo(token.lastIndex, token.generation);
    // Like any other vote, a candidate's own vote counts only once it is durable. Otherwise a crash could let this
    // replica start the same term twice with different entries.
    if (this.#role === 'candidate' && token.term === this.#term) {
      this.#election.recordVote(this.id, true);
      this.#countVotes();
    }
    this.#leadership?.persisted();
    this.#resignIfRemoved();
  }

  #hasHardStateChanged(): boolean {
    return this.#writtenHard.term !== this.#term || this.#writtenHard.vote !== this.#vote;
  }

  /** Don't sync just because the commit index changed. After a restart, the next leader will send it again. */
  #takeHardState(isWriting: boolean): HardState | undefined {
    const before = this.#writtenHard;
    const { commit } = this.#log;
    if (!this.#hasHardStateChanged() && (!isWriting || before.commit === commit)) return undefined;
    this.#writtenHard = { term: this.#term, vote: this.#vote, commit };
    invariant(before.term <= this.#term, 'raft.hard-term-rises');
    invariant(before.commit <= commit, 'raft.hard-commit-rises');
    return this.#writtenHard;
  }

  #issueToken(): PersistToken {
    const { written: lastIndex, generation } = this.#log;
    return { number: ++this.#tokensIssued, term: this.#term, lastIndex, generation };
  }

  // ---- roles

  tick(weight = 1, isDiskBlocked = false): void {
    this.#disk.tick(this.#tokensReturned < this.#tokensIssued, weight, isDiskBlocked);
    if (this.#leadership === undefined) {
      if (this.#election.tick(weight)) this.#onElectionTimeout();
    } else if (this.#disk.isStalled && !this.#isSoleVoter()) this.#stepDown('disk-stalled');
    else if (!this.#leadership.tick(weight)) this.#stepDown('quorum-lost');
  }

  #onElectionTimeout(): void {
    // Don't start another election while this replica's own vote is still being persisted. An election in a later term
    // would have to wait just as long for the disk.
    if (this.#role === 'candidate' && !this.#election.hasVoteOf(this.id)) return;
    if (this.#canCampaign()) this.#campaign('election-timeout');
    // Even a learner has to forget a leader that has timed out. Otherwise it would ignore every candidate.
    else if (this.#leader !== NO_ID) this.#stepDown('election-timeout');
  }

  #becomeFollower(term: Term, leader: ReplicaId, cause: TransitionCause, from = NO_ID): void {
    this.#enter({ role: 'follower', term, leader, cause, from });
  }

  #becomePreCandidate(cause: TransitionCause): void {
    this.#enter({ role: 'pre-candidate', term: this.#term, leader: NO_ID, cause, from: NO_ID });
  }

  #becomeCandidate(cause: TransitionCause): void {
    invariant(this.#canCampaign(), 'replica.only-voters-stand');
    const term = (this.#term + 1) as Term;
    this.#enter({ role: 'candidate', term, leader: NO_ID, cause, from: NO_ID });
    this.#vote = this.id;
  }

  #becomeLeader(): void {
    invariant(this.#role === 'candidate' && this.#vote === this.id, 'replica.leads-by-election');
    const { id: leader, term } = this;
    this.#enter({ role: 'leader', term, leader, cause: 'election-won', from: NO_ID });
    this.#leadership = new Leadership({
      settings: this.#settings,
      term,
      log: this.#log,
      messages: this.#messages,
      onReadsReleased: (reads) => void (this.#releasedReads = [...this.#releasedReads, ...reads]),
    });
    this.#leadership.begin();
  }

  /** Becomes a follower in the same term, with no known leader. */
  #stepDown(cause: TransitionCause): void {
    this.#becomeFollower(this.#term, NO_ID, cause);
  }

  /** Switches to a new role and discards all state associated with the previous one. */
  #enter(transition: Transition): void {
    const { role, term, leader } = transition;
    invariant(term >= this.#term, 'replica.term-never-falls', () => ({ term, own: this.#term }));
    this.#reportTransition(transition);
    if (term !== this.#term) {
      this.#term = term;
      this.#vote = NO_ID;
      this.#messages.forgetPromises();
    }
    const abandoned = this.#leadership?.abandonReads() ?? NONE;
    if (abandoned.length > 0) this.#rejectedReads = [...this.#rejectedReads, ...abandoned];
    this.#leadership = undefined;
    this.#role = role;
    this.#leader = leader;
    this.#election.restart();
  }

  #reportTransition(transition: Transition): void {
    const { role, term, leader } = transition;
    if (role !== this.#role || term !== this.#term || leader !== this.#leader)
      this.#transitions = [...this.#transitions, transition];
  }

  #resignIfRemoved(): void {
    if (this.#leadership?.isRemoved === true) this.#stepDown('removed');
  }

  #canCampaign(): boolean {
    if (this.#isSuspect || !this.#log.mayBeLedBy(this.id)) return false;
    if (!this.#log.keepers.canElect(this.#term, this.#log.commit)) return false;
    return !this.#disk.isStalled || this.#isSoleVoter();
  }

  #isSoleVoter(): boolean {
    const { voters, outgoing } = this.#log.configuration;
    return voters.length === 1 && voters[0] === this.id && outgoing.length === 0;
  }

  // ---- elections

  /**
   * Starts with a pre-vote to check whether an election can be won (Ongaro 2014 §9.6). Otherwise a partitioned replica
   * would rejoin with a higher term and depose a healthy leader.
   */
  #campaign(cause: TransitionCause): void {
    if (this.#role === 'leader' || !this.#canCampaign()) return;
    this.#campaignCause = cause;
    this.#becomePreCandidate(cause);
    this.#requestVotes({ kind: 'pre-vote', term: (this.#term + 1) as Term });
    this.#election.recordVote(this.id, true);
    this.#countVotes();
  }

  #startElection(cause: TransitionCause): void {
    this.#becomeCandidate(cause);
    this.#requestVotes({ kind: 'vote', term: this.#term, isTransfer: cause === 'transfer' });
  }

  #requestVotes(request: Ballot): void {
    const { last: lastIndex, lastTerm } = this.#log;
    for (const to of getVoters(this.#log.configuration))
      if (to !== this.id)
        this.#messages.send({ ...request, from: this.id, to, lastIndex, lastTerm });
  }

  #countVotes(): void {
    const outcome = this.#election.getOutcome(this.#log.configuration);
    if (outcome === 'lost') this.#stepDown('election-lost');
    else if (outcome === 'won' && this.#role === 'candidate') this.#becomeLeader();
    else if (outcome === 'won' && this.#canCampaign()) this.#startElection(this.#campaignCause);
  }

  #onVoteRequest(request: VoteRequest | PreVoteRequest): void {
    const voter = { term: this.#term, vote: this.#vote, leader: this.#leader, log: this.#log };
    const isGranted = canGrantVote(voter, request);
    const envelope = { from: this.id, to: request.from, isGranted };
    if (request.kind === 'pre-vote') {
      const term = isGranted ? request.term : this.#term;
      this.#messages.send({ ...envelope, kind: 'pre-vote-reply', term });
      return;
    }
    if (isGranted) {
      invariant(this.#role !== 'leader', 'replica.leader-votes-for-itself');
      this.#vote = request.from;
      this.#election.resetElapsed();
    }
    this.#messages.send({ ...envelope, kind: 'vote-reply', term: this.#term });
  }

  #onVoteReply(reply: VoteReply | PreVoteReply): void {
    const expectedRole = reply.kind === 'vote-reply' ? 'candidate' : 'pre-candidate';
    if (this.#role !== expectedRole) return;
    this.#election.recordVote(reply.from, reply.isGranted);
    this.#countVotes();
  }

  // ---- messages

  step(message: Message): void {
    invariant(message.to === this.id, 'replica.message-for-me', () => ({ to: message.to }));
    invariant(message.from !== this.id, 'replica.message-from-another');
    invariant(Number.isSafeInteger(message.term) && message.term >= 0, 'replica.term-whole');
    if (this.#isSuspect) return;
    if (message.term > this.#term && !this.#adoptNewerTerm(message)) return;
    if (message.term < this.#term) this.#answerOlderTerm(message);
    else this.#dispatch(message);
  }

  /** A replica that sees a newer term becomes a follower in that term. Returns false if the message should be ignored. */
  #adoptNewerTerm(message: Message): boolean {
    const isVote = message.kind === 'vote' || message.kind === 'pre-vote';
    const isTransfer = message.kind === 'vote' && message.isTransfer;
    const isLed = this.#leader !== NO_ID && this.#election.isLeaseHeld;
    if (isVote && isLed && !isTransfer) return false;
    // Pre-vote requests and grants carry a term that has not started yet.
    if (message.kind === 'pre-vote') return true;
    if (message.kind === 'pre-vote-reply' && message.isGranted) return true;
    const leader = isFromLeader(message) ? message.from : NO_ID;
    this.#becomeFollower(
      message.term,
      leader,
      isTransfer ? 'transfer' : 'newer-term',
      message.from,
    );
    return true;
  }

  /** Notifies the sender of the newer term. Otherwise it would keep sending messages that are ignored. */
  #answerOlderTerm(message: Message): void {
    const reply = { from: this.id, to: message.from, term: this.#term };
    if (message.kind === 'pre-vote')
      this.#messages.send({ ...reply, kind: 'pre-vote-reply', isGranted: false });
    else if (message.kind === 'vote' || isFromLeader(message))
      this.#messages.send({ ...reply, kind: 'stale-term' });
  }

  #dispatch(message: Message): void {
    switch (message.kind) {
      case 'vote':
      case 'pre-vote':
        return this.#onVoteRequest(message);
      case 'vote-reply':
      case 'pre-vote-reply':
        return this.#onVoteReply(message);
      case 'append':
        this.#follow(message.from);
        return this.#messages.send(receiveAppend(this.#log, message));
      case 'heartbeat':
        this.#follow(message.from);
        return this.#messages.send(receiveHeartbeat(this.#log, message));
      case 'snapshot':
        this.#follow(message.from);
        return this.#messages.send(receiveSnapshot(this.#log, message));
      case 'append-reply':
      case 'append-rejection':
      case 'heartbeat-reply':
        this.#leadership?.step(message);
        return this.#resignIfRemoved();
      case 'timeout-now':
        if (this.#role === 'follower' && this.#canCampaign()) this.#startElection('transfer');
        return;
      case 'stale-term':
        return; // The term is the only information in this message, and it was handled above.
      default:
        return unreachable('replica.message-known', message);
    }
  }

  /** Called when a message arrives from the current term's leader. */
  #follow(leader: ReplicaId): void {
    const isOnly = this.#role !== 'leader' && (this.#leader === NO_ID || this.#leader === leader);
    const known = this.#leader;
    invariant(isOnly, 'replica.one-leader-per-term', () => ({ term: this.#term, known, leader }));
    if (this.#role === 'follower' && this.#leader === leader) this.#election.resetElapsed();
    else this.#becomeFollower(this.#term, leader, 'leader-found', leader);
  }

  #notLeader(): { ok: false; why: 'not_leader'; leader: ReplicaId } {
    return { ok: false, why: 'not_leader', leader: this.#leader };
  }
}
