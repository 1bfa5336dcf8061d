/**
 * Adds this node's counts to the counters shared by all nodes, and reads back the totals. Only one exchange is in
 * flight at a time, and it includes all updates queued during the previous exchange. As load increases, more callers
 * share each round trip.
 */
import type { Clock } from '../../core/clock.ts';
import type { SharedCounts, SharedTotal } from '../routines/ports.ts';

/** One caller's requests within a one-minute window. */
export interface CountedWindow {
  readonly name: string;
  endsMs: number;
  /** The total across all nodes, as last known to this node. */
  count: number;
  /** The part of `count` that this node has not reported yet. */
  untold: number;
}

const EXCHANGE_MAX = 1000;

export class SharedCountSync {
  readonly #counts: SharedCounts;
  readonly #clock: Clock;
  /** Contains only callers that RateLimiter tracks, so the same size limit applies. */
  readonly #queued = new Set<CountedWindow>();
  #inFlight = false;

  constructor(counts: SharedCounts, clock: Clock) {
    this.#counts = counts;
    this.#clock = clock;
  }

  /** Nothing is queued while the shared counters are unavailable. The caller's next request queues the window again. */
  enqueue(window: CountedWindow): void {
    if (!this.#counts.isUp) return;
    this.#queued.add(window);
    if (!this.#inFlight) this.#exchange();
  }

  #exchange(): void {
    const nowMs = this.#clock.monotonicMs();
    const windows: CountedWindow[] = [];
    for (const window of this.#queued) {
      if (windows.length >= EXCHANGE_MAX) break;
      this.#queued.delete(window);
      if (window.endsMs > nowMs) windows.push(window);
    }
    if (windows.length === 0) return;
    const counts = windows.map(({ name, untold: unreported, endsMs }) => ({
      name,
      count: unreported,
      restMs: endsMs - nowMs,
    }));
    for (const window of windows) window.untold = 0;
    this.#inFlight = true;
    this.#counts.add(counts, (totals) => {
      this.#inFlight = false;
      // The in-flight update may or may not have been counted. Don't resend it, because double counting could throttle
      // users too early.
      if (totals === undefined) return this.#queued.clear();
      for (const [i, total] of totals.entries()) this.#applyTotal(windows[i], total);
      this.#exchange();
    });
  }

  #applyTotal(window: CountedWindow | undefined, total: SharedTotal): void {
    const nowMs = this.#clock.monotonicMs();
    if (window === undefined || window.endsMs <= nowMs) return;
    // The shared counters may have been reset. In that case, keep this node's own count.
    window.count = Math.max(window.count, total.count + window.untold);
    window.endsMs = nowMs + total.restMs;
  }
}
