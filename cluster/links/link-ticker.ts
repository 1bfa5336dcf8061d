/** The timer that all Links of a thread share for their keepalive checks. */
import type { Timer, Timers } from '../../core/clock.ts';

export const TICK_MS = 1000;

const TICKERS = new WeakMap<Timers, LinkTicker>();

interface Entry {
  readonly check: (turn: number) => number;
  readonly offset: number;
  dueTick: number;
}

export interface LinkCheck extends Timer {
  /** Makes the next tick run the check. */
  readonly wake: () => void;
}

export class LinkTicker {
  readonly #timers: Timers;
  readonly #entries = new Set<Entry>();
  /** By tick. Visiting thousands of idle Links every second would cost almost as much as their pings. */
  readonly #due = new Map<number, Set<Entry>>();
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

  /**
   * `check` returns the number of ticks until its next call. `turn` counts the ticks from a different start for each Link,
   * to spread rare work.
   */
  add(check: Entry['check']): LinkCheck {
    const entry = { check, offset: this.#added++, dueTick: 0 };
    this.#entries.add(entry);
    this.#schedule(entry, 1);
    this.#timer ??= this.#timers.every(TICK_MS, () => this.#tick());
    return {
      wake: () => this.#wake(entry),
      cancel: () => {
        this.#entries.delete(entry);
        this.#due.get(entry.dueTick)?.delete(entry);
        if (this.#entries.size > 0) return;
        this.#timer?.cancel();
        this.#timer = undefined;
      },
    };
  }

  wakeAll(): void {
    for (const entry of this.#entries) this.#wake(entry);
  }

  #wake(entry: Entry): void {
    if (entry.dueTick > this.#ticks + 1) this.#schedule(entry, 1);
  }

  #tick(): void {
    for (const entry of this.#due.get(++this.#ticks) ?? [])
      this.#schedule(entry, entry.check(this.#ticks + entry.offset));
    this.#due.delete(this.#ticks);
  }

  #schedule(entry: Entry, ticks: number): void {
    if (!this.#entries.has(entry)) return;
    this.#due.get(entry.dueTick)?.delete(entry);
    entry.dueTick = this.#ticks + Math.max(1, Math.floor(ticks));
    this.#due.set(entry.dueTick, (this.#due.get(entry.dueTick) ?? new Set<Entry>()).add(entry));
  }
}
