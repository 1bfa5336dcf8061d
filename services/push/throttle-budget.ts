/**
 * Limits the retries that one push service answers with 429. Each device's own backoff is not enough, because ntfy bans an
 * address after too many errors in total, which stops all of its devices: https://github.com/mastodon/mastodon/issues/26078
 */
import { BoundedSet } from '../../core/collections/bounded-map.ts';
import type { Clock } from '../../core/clock.ts';
import { MINUTE } from '../../core/units.ts';

/** ntfy's default allows 100 errors in 10 minutes. */
const COST_MS = 20_000;
const BURST = 20;
const WAIT_MS_MAX = 5 * MINUTE;
const DEVICES_MAX = 10_000;

export class ThrottleBudget {
  readonly #clock: Clock;
  /** Only the devices whose last request was throttled wait. */
  readonly #devices = new BoundedSet<string>(DEVICES_MAX);
  #untilMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  getWaitMs(device: string): number {
    return this.#devices.has(device) ? Math.max(0, this.#untilMs - this.#clock.monotonicMs()) : 0;
  }

  record(device: string, isThrottled: boolean): void {
    if (!isThrottled) return void this.#devices.delete(device);
    this.#devices.add(device);
    const nowMs = this.#clock.monotonicMs();
    const spentMs = Math.max(this.#untilMs, nowMs - BURST * COST_MS) + COST_MS;
    this.#untilMs = Math.min(spentMs, nowMs + WAIT_MS_MAX);
  }
}
