/**
 * Rate-limits infrequent actions, such as triggering emails. Counters are kept in memory on each node. The number of
 * counters is limited, and the oldest are evicted first.
 */
import { BoundedMap } from '../../../../core/collections/bounded-map.ts';
import type { Clock } from '../../../../core/clock.ts';
import { ParleyError } from '../../../../core/errors.ts';

export interface WindowLimit {
  readonly max: number;
  readonly windowMs: number;
  /** The noun to use in the `too many …` error message. */
  readonly what: string;
}

interface Counter {
  count: number;
  readonly endMs: number;
}

const KEYS_MAX = 50_000;

export class WindowLimiter {
  readonly #clock: Clock;
  readonly #rule: WindowLimit;
  /** Ordered by window end time. */
  readonly #counts = new BoundedMap<string, Counter>(KEYS_MAX);

  constructor(clock: Clock, rule: WindowLimit) {
    this.#clock = clock;
    this.#rule = rule;
  }

  /** Increments the count. Throws RATE_LIMITED if the limit is exceeded. */
  take(key: string): void {
    const nowMs = this.#clock.monotonicMs();
    const known = this.#counts.get(key);
    if (known !== undefined && known.endMs > nowMs) {
      if (known.count >= this.#rule.max) throw this.#createError(known.endMs - nowMs);
      known.count++;
      return;
    }
    this.#counts.set(key, { count: 1, endMs: nowMs + this.#rule.windowMs });
  }

  /** Throws if `take` would, without incrementing the count. */
  check(key: string): void {
    const { count = 0, endMs = 0 } = this.#counts.get(key) ?? {};
    const restMs = endMs - this.#clock.monotonicMs();
    if (restMs > 0 && count >= this.#rule.max) throw this.#createError(restMs);
  }

  #createError(restMs: number): ParleyError {
    const retryAfterMs = Math.ceil(restMs);
    return new ParleyError('RATE_LIMITED', `too many ${this.#rule.what}`, {}, { retryAfterMs });
  }
}
