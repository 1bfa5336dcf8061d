/**
 * Makes a replicated store propose in rounds while it competes for the CPU. Each proposal wakes threads on every replica,
 * so small batches would use up the remaining CPU time (docs/decisions/0019). Rounds follow the wall clock, which lets a
 * follower sync the entries of several leaders together.
 */
import { readFileSync } from 'node:fs';
import type { Clock } from '../../core/clock.ts';

const ROUND_MS = 12;
const SAMPLE_MS = 1000;
/** Rounds are used while the thread waits for a core for more than this share of the time. */
const WAITING_SHARE_MIN = 0.1;
const SCHEDULER_FILE = '/proc/thread-self/schedstat';

export class ProposalRounds {
  readonly #clock: Clock;
  readonly #getWaitedMs: () => number;
  #sampledMs = -Infinity;
  #waitedMs = 0;
  #isContended = false;
  #round = 0;

  constructor(clock: Clock, getWaitedMs: () => number = readRunQueueMs) {
    this.#clock = clock;
    this.#getWaitedMs = getWaitedMs;
  }

  get isContended(): boolean {
    this.#sample();
    return this.#isContended;
  }

  /** Returns 0 if the store may propose now, and otherwise the time until the next round. */
  acquire(): number {
    if (!this.isContended) return 0;
    const wallMs = this.#clock.nowMs();
    const round = Math.floor(wallMs / ROUND_MS);
    if (round === this.#round) return ROUND_MS - (wallMs % ROUND_MS);
    this.#round = round;
    return 0;
  }

  #sample(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#sampledMs < SAMPLE_MS) return;
    const waitedMs = this.#getWaitedMs();
    this.#isContended = waitedMs - this.#waitedMs > (nowMs - this.#sampledMs) * WAITING_SHARE_MIN;
    this.#sampledMs = nowMs;
    this.#waitedMs = waitedMs;
  }
}

/** Returns how long this thread has waited for a core in total, or 0 if the system does not report it. */
function readRunQueueMs(): number {
  try {
    return Number(readFileSync(SCHEDULER_FILE, 'latin1').split(' ')[1]) / 1e6;
  } catch {
    return 0;
  }
}
