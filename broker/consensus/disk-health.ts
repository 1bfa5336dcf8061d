/**
 * Tracks whether this replica's own disk is responding. A leader with a hung disk still sends heartbeats, so no
 * follower would replace it (hashicorp/raft #503). The leader must detect the stall itself and step down.
 */
import { invariant } from '../../core/invariant.ts';

export class DiskHealth {
  /**
   * The disk is considered stalled after this many ticks without a response. It is considered healthy again once it has
   * responded promptly for the same number of ticks.
   */
  readonly #ticksMax: number;
  #waitedTicks = 0;
  #blockedTicks = 0;
  #healthyTicks = 0;
  #isStalled = false;

  constructor(ticksMax: number) {
    invariant(ticksMax > 0, 'disk.ticks-positive', { ticksMax });
    this.#ticksMax = ticksMax;
  }

  get isStalled(): boolean {
    return this.#isStalled;
  }

  recordProgress(): void {
    this.#waitedTicks = 0;
  }

  tick(isWaiting: boolean, weight: number, isBlocked = false): void {
    this.#waitedTicks = isWaiting ? this.#waitedTicks + weight : 0;
    this.#healthyTicks = this.#waitedTicks <= 1 ? this.#healthyTicks + 1 : 0;
    // The writes of other replicas count only once they stall, so that a slow, busy disk does not prevent recovery.
    this.#blockedTicks = isBlocked ? this.#blockedTicks + weight : 0;
    if (this.#blockedTicks >= this.#ticksMax) this.#healthyTicks = 0;
    if (Math.max(this.#waitedTicks, this.#blockedTicks) >= this.#ticksMax) this.#isStalled = true;
    else if (this.#healthyTicks >= this.#ticksMax) this.#isStalled = false;
  }
}
