/**
 * Throttles background work while the node is busy with sends. Load is measured by the rows that the local store
 * appends, not by CPU usage, so other programs on the machine do not cause throttling.
 */
import type { Clock, Timers } from '../../core/clock.ts';

interface GiveWayParts {
  /** Returns the number of rows that the node's store has appended so far, or 0 if the node does not have a store. */
  readonly rows: () => Promise<number>;
  readonly cores: number;
  readonly clock: Clock;
  readonly timers: Timers;
}

/** Work is not throttled at or below this many rows per second per core. */
const CALM_ROWS = 2_000;
/** At or above this rate, background work is limited to its minimum share. Between the two thresholds, the share decreases linearly. */
const FULL_ROWS = 3_500;
const SHARE_MIN = 1 / 40;
/** The minimum period over which the rate is measured. This is also the longest that a pause continues after sends stop. */
const LOOK_MS = 250;
const REST_MS_MAX = 30_000;

export class GiveWay {
  readonly #parts: GiveWayParts;
  #seen: { readonly rows: number; readonly atMs: number } | undefined;
  #share = 1;
  #isStopped = false;
  /** The total time spent paused. */
  restedMs = 0;

  constructor(parts: GiveWayParts) {
    this.#parts = parts;
  }

  /** Call this after each step of the work, with the time that the step took. Never rejects. */
  async rest(workedMs: number): Promise<void> {
    const { clock, timers } = this.#parts;
    const beganMs = clock.monotonicMs();
    while (!this.#isStopped) {
      await this.#look();
      const dueMs = Math.min(workedMs / this.#share - workedMs, REST_MS_MAX);
      const waitMs = Math.min(Math.round(beganMs + dueMs - clock.monotonicMs()), LOOK_MS);
      if (waitMs <= 0) return;
      await new Promise<void>((done) => timers.after(waitMs, done));
      this.restedMs += waitMs;
    }
  }

  /** Ends the current pause at its next check, and skips all later pauses. */
  stop(): void {
    this.#isStopped = true;
  }

  async #look(): Promise<void> {
    const { clock, cores } = this.#parts;
    const before = this.#seen;
    if (before !== undefined && clock.monotonicMs() - before.atMs < LOOK_MS) return;
    // A store does not accept sends while it is starting.
    const rows = await this.#parts.rows().catch(() => before?.rows ?? 0);
    const atMs = clock.monotonicMs();
    this.#seen = { rows, atMs };
    if (before === undefined) return;
    const rate = ((rows - before.rows) * 1000) / (atMs - before.atMs) / cores;
    const share = (FULL_ROWS - rate) / (FULL_ROWS - CALM_ROWS);
    this.#share = Math.min(1, Math.max(SHARE_MIN, share));
  }
}
