/**
 * Limits the number of concurrent requests to a push provider. The limit starts small and grows with each response.
 * After a failure, the sender backs off exponentially and then probes with a single notification, so that a recovering
 * provider is not flooded.
 */
import type { PushResult } from './contract.ts';
import { computeBackoffMs } from '../../core/backoff.ts';

const FIRST = 8;
const MAX = 128;
const REST_MS = 1_000;
const REST_MS_MAX = 60_000;

export class PushWindow {
  #limit = FIRST;
  #inFlight = 0;
  #failures = 0;
  #backoffUntilMs = -Infinity;

  get isIdle(): boolean {
    return this.#inFlight === 0;
  }

  /** The time at which the backoff ends. */
  get restUntilMs(): number {
    return this.#backoffUntilMs;
  }

  /** Returns false if the caller must try again later. */
  tryAcquire(nowMs: number): boolean {
    if (this.#inFlight >= this.#limit || nowMs < this.#backoffUntilMs) return false;
    this.#inFlight++;
    return true;
  }

  /** `chance` is uniform in [0, 1). It adds jitter so that workers do not all retry at once. */
  onResult(
    { is, isAway: isUnavailable, retryAfterMs = 0 }: PushResult,
    nowMs: number,
    jitter: number,
  ): void {
    this.#inFlight--;
    if (is !== 'later' || isUnavailable !== true) {
      this.#failures = 0;
      this.#limit = Math.min(MAX, this.#limit + 1);
      return;
    }
    // Ignore failures of requests that were already in flight when the backoff began.
    if (nowMs < this.#backoffUntilMs) return;
    const restMs = computeBackoffMs(this.#failures, REST_MS, REST_MS_MAX) * (0.5 + jitter / 2);
    this.#failures = Math.min(this.#failures + 1, 16);
    this.#limit = 1;
    this.#backoffUntilMs = nowMs + Math.max(restMs, retryAfterMs);
  }
}
