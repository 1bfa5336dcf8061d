/**
 * The leader's view of one follower, which determines what the leader may send next.
 *
 *  probe      the match point is unknown: send one append and wait for the response.
 *  replicate  the logs match: pipeline appends, up to the inflight limits.
 *  snapshot   a snapshot is in flight: do not send appends until it finishes.
 */
import { invariant } from '../../core/invariant.ts';
import type { Index, ReplicaId } from '../../core/ids.ts';
import type { FollowerState, FollowerStatus, RaftLimits } from './contract.ts';

export class FollowerProgress {
  readonly id: ReplicaId;
  readonly #limits: RaftLimits;
  /**
   * The highest index known to be durable on this follower and to match the leader's log. Invariant: 0 <= match < next.
   * Never decreases within a term.
   */
  #match: Index;
  #next: Index;
  #state: FollowerState = 'probe';
  /** Set when the send limit is reached. Cleared by the next response, including a heartbeat response. */
  #isPaused = false;
  #pendingSnapshot: Index = 0 as Index;
  /** The last index and payload size of each in-flight append, oldest first. Limited to inflightMessagesMax items. */
  #inflight: { last: Index; bytes: number }[] = [];
  #inflightBytes = 0;
  /** True if the leader has heard from this follower since the last quorum check. */
  isActive: boolean;
  /** The value of `isActive` during the previous check interval. */
  #wasActive: boolean;

  constructor(id: ReplicaId, next: Index, options: { limits: RaftLimits; isActive: boolean }) {
    invariant(next >= 1, 'progress.next-positive', { next });
    this.id = id;
    this.#limits = options.limits;
    this.#match = 0 as Index;
    this.#next = next;
    this.isActive = options.isActive;
    this.#wasActive = options.isActive;
  }

  get match(): Index {
    return this.#match;
  }
  get next(): Index {
    return this.#next;
  }
  get state(): FollowerState {
    return this.#state;
  }
  get isPaused(): boolean {
    return this.#state === 'snapshot' || this.#isPaused;
  }
  get isFull(): boolean {
    return (
      this.#inflight.length >= this.#limits.inflightMessagesMax ||
      this.#inflightBytes >= this.#limits.inflightBytesMax
    );
  }

  status(): FollowerStatus {
    return {
      id: this.id,
      match: this.#match,
      next: this.#next,
      state: this.#state,
      // Include the previous interval, because `isActive` is false for every follower right after a check.
      isActive: this.isActive || this.#wasActive,
      inflightMessages: this.#inflight.length,
    };
  }

  /** Called each time the leader finishes a quorum check. */
  onQuorumCheck(): void {
    this.#wasActive = this.isActive;
    this.isActive = false;
  }

  /** Records a sent append. `last` is its last index, or the preceding entry's index if the append is empty. */
  recordAppend(last: Index, bytes: number): void {
    invariant(this.#state !== 'snapshot', 'progress.no-append-beside-snapshot');
    invariant(last >= this.#next - 1, 'progress.sends-from-next', () => ({ last }));
    if (this.#state === 'probe') {
      this.#isPaused = true;
      return;
    }
    if (last >= this.#next) {
      this.#next = (last + 1) as Index;
      this.#inflight.push({ last, bytes });
      this.#inflightBytes += bytes;
    }
    invariant(
      this.#inflight.length <= this.#limits.inflightMessagesMax,
      'progress.inflight-bounded',
      () => ({ messages: this.#inflight.length }),
    );
    this.#isPaused = this.isFull;
  }

  /** Records that the follower has all entries through `index`. Returns false if that was already known. */
  acknowledged(index: Index, first: Index): boolean {
    const isNews = index > this.#match;
    if (isNews) this.#match = index;
    if (this.#next <= this.#match) this.#next = (this.#match + 1) as Index;
    this.#freeInflight(index);
    if (isNews || this.#state !== 'replicate') this.#isPaused = false;
    // Once the follower has caught up to the start of the leader's log, it no longer needs a snapshot.
    const isReachable = this.#state !== 'snapshot' || this.#match + 1 >= first;
    if (this.#state !== 'replicate' && isReachable && index >= this.#match) this.#becomeReplicate();
    invariant(this.#match < this.#next, 'progress.match-below-next', () => ({ index }));
    return isNews;
  }

  /**
   * Records that the follower does not have the leader's entry at `rejected`, and that the logs may match at `hint`.
   * Returns false if the rejection is stale.
   */
  rejected(rejected: Index, hint: Index): boolean {
    if (this.#state === 'snapshot') return false;
    if (this.#state === 'replicate') {
      if (rejected <= this.#match) return false;
      this.probe();
      return true;
    }
    if (rejected !== this.#next - 1) return false;
    const candidate = Math.min(rejected, hint + 1);
    this.#next = Math.max(candidate, this.#match + 1, 1) as Index;
    this.#isPaused = false;
    invariant(this.#match < this.#next, 'progress.match-below-next', () => ({ rejected }));
    return true;
  }

  /** Returns to probing to find where the logs match. */
  probe(): void {
    this.#next = (Math.max(this.#match, this.#pendingSnapshot) + 1) as Index;
    this.#enter('probe');
  }

  beginSnapshot(index: Index): void {
    invariant(this.#state !== 'snapshot', 'progress.one-snapshot-at-a-time');
    invariant(index >= this.#match, 'progress.snapshot-not-below-match', () => ({ index }));
    this.#enter('snapshot');
    this.#pendingSnapshot = index;
  }

  endSnapshot(ok: boolean): void {
    if (this.#state !== 'snapshot') return;
    if (!ok) this.#pendingSnapshot = 0 as Index;
    this.probe();
    // Pause until the next response. The snapshot's acknowledgement may still be in flight, and a failed snapshot must
    // not be retried immediately.
    this.#isPaused = true;
  }

  /** Called on a heartbeat response. Allows one more append to be sent, in case all earlier appends were lost. */
  resume(): void {
    this.#isPaused = false;
  }

  #becomeReplicate(): void {
    this.#next = (this.#match + 1) as Index;
    this.#enter('replicate');
  }

  #enter(state: FollowerState): void {
    this.#state = state;
    this.#isPaused = false;
    this.#pendingSnapshot = 0 as Index;
    this.#inflight = [];
    this.#inflightBytes = 0;
  }

  #freeInflight(through: Index): void {
    let count = 0;
    for (const append of this.#inflight) {
      if (append.last > through) break;
      this.#inflightBytes -= append.bytes;
      count++;
    }
    if (count > 0) this.#inflight.splice(0, count);
    invariant(this.#inflightBytes >= 0, 'progress.inflight-bytes-counted');
  }
}
