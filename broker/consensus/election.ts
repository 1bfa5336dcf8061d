/**
 * Election state: when a replica starts an election, which votes it has received, and how it votes. Timeouts are
 * randomized over [electionTicks, 2 x electionTicks), so that two replicas rarely campaign at the same time and split
 * the vote.
 */
import { invariant } from '../../core/invariant.ts';
import type { Index, ReplicaId, Term } from '../../core/ids.ts';
import type { Configuration, PreVoteRequest, VoteRequest } from './message.ts';
import { type VoteOutcome, tallyVotes } from './quorum.ts';

/**
 * When the leader's connection closes, all followers notice at the same time. They start their elections this many
 * ticks apart, which gives the first candidate enough time to collect votes on a local network.
 */
const STAGGER_TICKS = 2;

export class Election {
  readonly #ticks: number;
  readonly #random: () => number;
  #elapsed = 0;
  #timeout = 0;
  readonly #votes = new Map<ReplicaId, boolean>();

  constructor(electionTicks: number, random: () => number) {
    invariant(electionTicks >= 2, 'election.ticks-positive', { electionTicks });
    this.#ticks = electionTicks;
    this.#random = random;
    this.restart();
  }

  /** Picks a new timeout and clears the votes. Called when the role or term changes. */
  restart(): void {
    const drawn = this.#random();
    invariant(drawn >= 0 && drawn < 1, 'election.random-in-range', { drawn });
    this.#elapsed = 0;
    this.#timeout = this.#ticks + Math.floor(drawn * this.#ticks);
    this.#votes.clear();
  }

  /** Called after hearing from the leader or granting a vote to a candidate. */
  resetElapsed(): void {
    this.#elapsed = 0;
  }

  /**
   * True if this replica has heard from the leader within the minimum election timeout. Vote requests are ignored
   * during that time, so a single disconnected replica cannot depose the leader.
   */
  get isLeaseHeld(): boolean {
    return this.#elapsed < this.#ticks;
  }

  /** Returns true if the timeout has expired, in which case the timer restarts. */
  tick(weight = 1): boolean {
    // A shortened timeout means that the leader is known to be gone, so there is no reason to wait longer.
    this.#elapsed += this.#timeout < this.#ticks ? 1 : weight;
    if (this.#elapsed < this.#timeout) return false;
    this.#elapsed = 0;
    return true;
  }

  /** Shortens the timeout. Rank 0 campaigns on the next tick, and each higher rank waits another STAGGER_TICKS. */
  shortenTimeout(rank: number): void {
    invariant(rank >= 0, 'election.rank-positive', { rank });
    this.#timeout = Math.min(this.#timeout, 1 + rank * STAGGER_TICKS);
    this.#elapsed = 0;
  }

  recordVote(from: ReplicaId, isGranted: boolean): void {
    // Only the first response counts. A second response is either a duplicate or belongs to an earlier campaign.
    if (!this.#votes.has(from)) this.#votes.set(from, isGranted);
  }

  hasVoteOf(id: ReplicaId): boolean {
    return this.#votes.has(id);
  }

  getOutcome(configuration: Configuration): VoteOutcome {
    return tallyVotes(configuration, this.#votes);
  }
}

/** The state that this replica uses to decide whether to grant a vote. */
interface VoterState {
  readonly term: Term;
  readonly vote: ReplicaId;
  readonly leader: ReplicaId;
  readonly log: { isUpToDate(lastIndex: Index, lastTerm: Term): boolean };
}

/**
 * A replica votes at most once per term, and only for a candidate whose log is at least as up to date as its own. A
 * pre-vote is not binding, so for a later term only the logs are compared.
 */
export function canGrantVote(voter: VoterState, request: VoteRequest | PreVoteRequest): boolean {
  invariant(request.term >= voter.term, 'election.request-not-stale');
  const isFree =
    voter.vote === request.from ||
    (voter.vote === 0 && voter.leader === 0) ||
    (request.kind === 'pre-vote' && request.term > voter.term);
  return isFree && voter.log.isUpToDate(request.lastIndex, request.lastTerm);
}
