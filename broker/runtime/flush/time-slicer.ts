/**
 * Splits long-running work into 2 ms time slices and yields to the store's event loop between them. Building a flush in
 * one go would block the loop for hundreds of milliseconds, long enough for followers to elect another leader. Slices
 * get longer as the backlog grows, because a busy event loop would otherwise starve the flush (one flush took 32 s with
 * 10^5 changed conversations).
 */
import type { Clock, Timers } from '../../../core/clock.ts';

export const SLICE_MS = 2;
/** Keeps slices well below the election timeout, regardless of the backlog. */
export const SLICE_MS_MAX = 20;

export class TimeSlicer {
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #getBacklog: () => number;
  #startedMs = 0;
  /** The longest slice so far, in ms. */
  longestMs = 0;

  /** `behind` returns the size of the backlog, as a multiple of the current work item. */
  constructor(clock: Clock, timers: Timers, behind: () => number = () => 0) {
    this.#clock = clock;
    this.#timers = timers;
    this.#getBacklog = behind;
  }

  begin(): void {
    this.#startedMs = this.#clock.monotonicMs();
  }

  /** Whether the slice has ended. If so, the caller must await `yieldToLoop`. */
  get isOver(): boolean {
    const spentMs = this.#clock.monotonicMs() - this.#startedMs;
    return (
      spentMs >= SLICE_MS && spentMs >= Math.min(SLICE_MS_MAX, SLICE_MS * (1 + this.#getBacklog()))
    );
  }

  async yieldToLoop(): Promise<void> {
    this.longestMs = Math.max(this.longestMs, this.#clock.monotonicMs() - this.#startedMs);
    await new Promise<void>((resolve) => this.#timers.soon(resolve));
    this.begin();
  }
}
