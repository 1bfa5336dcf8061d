/** Decides how long an expired access token stays usable when a database outage prevents its renewal. */
import type { Clock } from '../../../core/clock.ts';
import type { Caller } from '../../../api/methods/caller.ts';

/** The longest time that a token is accepted after it has expired. */
export const GRACE_MS: number = 60 * 60_000;
/** The minimum time that clients have to renew after an outage. The SDK retries at least every 30 seconds. */
const RENEWAL_MS = 60_000;
/** Sessions get up to this much extra time, so that they are not all warned and closed at once. */
const SPREAD_MS = 60_000;

export class TokenGrace {
  readonly #clock: Clock;
  /** The start of the latest outage, or Infinity if there has been none. */
  #startMs = Infinity;
  /** The end of the latest outage, or Infinity while it lasts. */
  #endMs = -Infinity;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** True if any token can be in its grace period. */
  get isActive(): boolean {
    return this.#clock.nowMs() < this.#endMs + RENEWAL_MS + SPREAD_MS;
  }

  /** An outage that starts before clients have had time to renew continues the previous outage. */
  startOutage(startMs: number): void {
    if (startMs >= this.#endMs + RENEWAL_MS) this.#startMs = startMs;
    this.#endMs = Infinity;
  }

  endOutage(): void {
    this.#endMs = Math.min(this.#endMs, this.#clock.nowMs());
  }

  /** Returns the time until the token's grace period ends, or 0 if the token has none. */
  getRemainingMs(caller: Pick<Caller, 'expiresAtMs' | 'session' | 'isLastToken'>): number {
    const { expiresAtMs, session, isLastToken } = caller;
    if (isLastToken === true || expiresAtMs <= this.#startMs) return 0;
    // The last byte of an ID is random.
    const spreadMs = ((session.at(-1) ?? 0) / 256) * SPREAD_MS;
    const untilMs = Math.min(expiresAtMs + GRACE_MS, this.#endMs + RENEWAL_MS + spreadMs);
    return Math.max(0, untilMs - this.#clock.nowMs());
  }
}
