/** The timer that all Links of a thread share for their keepalive checks. */
import type { Timer, Timers } from '../../core/clock.ts';

export const TICK_MS = 1000;

const TICKERS = new WeakMap<Timers, LinkTicker>();

export class LinkTicker {
  readonly #timers: Timers;
  readonly #checks = new Set<(turn: number) => void>();
  #timer: Timer | undefined;
  #ticks = 0;
  #added = 0;
  /** When an established Link that this thread had dialed last timed out. */
  timedOutMs = -Infinity;

  private constructor(timers: Timers) {
    this.#timers = timers;
  }

  static get(timers: Timers): LinkTicker {
    const ticker = TICKERS.get(timers) ?? new LinkTicker(timers);
    TICKERS.set(timers, ticker);
    return ticker;
  }

  /** Calls `check` once per second. `turn` counts the calls from a different start for each Link, to spread rare work. */
  add(check: (turn: number) => void): Timer {
    const offset = this.#added++;
    const run = (ticks: number): void => check(ticks + offset);
    this.#checks.add(run);
    this.#timer ??= this.#timers.every(TICK_MS, () => {
      this.#ticks++;
      for (const each of this.#checks) each(this.#ticks);
    });
    return {
      cancel: () => {
        this.#checks.delete(run);
        if (this.#checks.size > 0) return;
        this.#timer?.cancel();
        this.#timer = undefined;
      },
    };
  }
}
