/**
 * Lengthens the election timeout while this store is slow. Overloaded nodes answer heartbeats and votes late, so with a
 * short timeout they depose working leaders and then fail to elect new ones. Only the store's own slowness counts:
 * responsive nodes still replace a slow leader quickly.
 */
import type { Clock } from '../../core/clock.ts';

/** Gateways hold requests for three times as long before they report a shard as unavailable. */
const SLOW_TIMEOUT_MS = 1000;
/** An election takes two syncs and several loop iterations, so it fails if each takes more than this share of the timeout. */
const DELAY_SHARE_MAX = 0.25;
const HOLD_MS = 15_000;

export class ElectionPace {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  #slowUntilMs = -Infinity;

  constructor(clock: Clock, timeoutMs: number) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  /** How much a tick counts toward the election timeout, from 0 to 1. */
  get tickWeight(): number {
    const isSlow = this.#clock.monotonicMs() < this.#slowUntilMs;
    return isSlow ? Math.min(1, this.#timeoutMs / SLOW_TIMEOUT_MS) : 1;
  }

  /** Records the duration of a sync, or the lateness of a timer. */
  recordDelay(ms: number): void {
    if (ms > this.#timeoutMs * DELAY_SHARE_MAX) this.markSlow();
  }

  markSlow(): void {
    this.#slowUntilMs = this.#clock.monotonicMs() + HOLD_MS;
  }
}
