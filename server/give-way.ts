/**
 * Work that can wait gives way to chat while the node is full of sends. That is judged by the rows that its own store
 * appends, not by the processor: what other programs do on the machine holds nothing back.
 */
import type { Clock, Timers } from '../core/clock.ts';

interface GiveWayParts {
  /** Rows that the node's store has appended so far; a node without a store has none. */
  readonly rows: () => Promise<number>;
  readonly cores: number;
  readonly clock: Clock;
  readonly timers: Timers;
}

/** Rows a second and core up to which work takes all the time that it needs. */
const CALM_ROWS = 2_000;
/** From so many on it has its least share. In between the share falls evenly. */
const FULL_ROWS = 3_500;
const SHARE_MIN = 1 / 40;
/** The rate is that of at least so long, and a rest ends so soon after the sends have. */
const LOOK_MS = 250;
const REST_MS_MAX = 30_000;

export class GiveWay {
  readonly #parts: GiveWayParts;
  #seen: { readonly rows: number; readonly atMs: number } | undefined;
  #share = 1;
  #isStopped = false;
  /** All rests together. */
  restedMs = 0;

  constructor(parts: GiveWayParts) {
    this.#parts = parts;
  }

  /** To be called behind each step of the work, with the time that it took. Never rejects. */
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

  /** Ends a rest at its next look, and all further ones at once. */
  stop(): void {
    this.#isStopped = true;
  }

  async #look(): Promise<void> {
    const { clock, cores } = this.#parts;
    const before = this.#seen;
    if (before !== undefined && clock.monotonicMs() - before.atMs < LOOK_MS) return;
    // A store that is starting takes no sends.
    const rows = await this.#parts.rows().catch(() => before?.rows ?? 0);
    const atMs = clock.monotonicMs();
    this.#seen = { rows, atMs };
    if (before === undefined) return;
    const rate = ((rows - before.rows) * 1000) / (atMs - before.atMs) / cores;
    const share = (FULL_ROWS - rate) / (FULL_ROWS - CALM_ROWS);
    this.#share = Math.min(1, Math.max(SHARE_MIN, share));
  }
}
