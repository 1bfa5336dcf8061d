/**
 * Linearizable reads (Ongaro 2014 §6.4): a read sees everything acknowledged before it was requested. The read records
 * the commit index at that moment and is released when a quorum has responded to a heartbeat sent *after* the request,
 * which proves that this replica was still the leader. All waiting reads share one round of heartbeats. The protocol
 * does not rely on clocks.
 */
import { invariant } from '../../core/invariant.ts';
import type { Index, ReplicaId } from '../../core/ids.ts';
import type { Configuration } from './message.ts';
import { computeQuorumValue } from './quorum.ts';

export interface PendingRead {
  readonly context: number;
  readonly index: Index;
}

export class ReadIndexQueue {
  readonly #self: ReplicaId;
  /** Reads requested since the latest round started. These and the reads in `#rounds` count toward the pendingReadsMax limit. */
  #waiting: PendingRead[] = [];
  #rounds: { round: number; reads: PendingRead[] }[] = [];
  #round = 0;
  #count = 0;
  readonly #confirmed = new Map<ReplicaId, number>();

  constructor(self: ReplicaId) {
    this.#self = self;
  }

  /** The number of the latest round. Every heartbeat carries it, and the response echoes it. */
  get round(): number {
    return this.#round;
  }
  get count(): number {
    return this.#count;
  }
  /** True if reads are waiting and no round is in progress. */
  get wantsRound(): boolean {
    return this.#waiting.length > 0 && this.#rounds.length === 0;
  }

  add(context: number, index: Index): void {
    this.#waiting.push({ context, index });
    this.#count++;
  }

  /** Starts a round for the waiting reads. The caller must immediately send heartbeats with the round number. */
  startRound(): void {
    if (this.#waiting.length === 0) return;
    this.#round++;
    this.#rounds.push({ round: this.#round, reads: this.#waiting });
    this.#waiting = [];
  }

  confirmed(from: ReplicaId, round: number): void {
    // Ignore a response for a round that was never started.
    if (round > this.#round) return;
    if (round > (this.#confirmed.get(from) ?? 0)) this.#confirmed.set(from, round);
  }

  /** Returns the reads from all rounds that a quorum has confirmed, oldest first. */
  release(configuration: Configuration): readonly PendingRead[] {
    if (this.#rounds.length === 0) return [];
    const confirmed = computeQuorumValue(configuration, (id) =>
      id === this.#self ? this.#round : (this.#confirmed.get(id) ?? 0),
    );
    const released: PendingRead[] = [];
    while (this.#rounds[0] !== undefined && this.#rounds[0].round <= confirmed) {
      released.push(...this.#rounds[0].reads);
      this.#rounds.shift();
    }
    this.#count -= released.length;
    invariant(this.#count >= 0, 'reads.counted', { count: this.#count });
    return released;
  }

  /** Called when this replica stops being the leader. Returns the contexts of the reads that it can no longer serve. */
  abandon(): number[] {
    const reads = [...this.#rounds.flatMap((round) => round.reads), ...this.#waiting];
    this.#rounds = [];
    this.#waiting = [];
    this.#count = 0;
    return reads.map((read) => read.context);
  }
}
