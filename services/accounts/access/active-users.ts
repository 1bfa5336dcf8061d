/** Counts active users. This requires scanning all sessions, so the result is cached for a few minutes. */
import type { Clock } from '../../../core/clock.ts';
import { gauge, type MetricSample } from '../../../core/observe.ts';
import type { Administration } from '../identity/administration.ts';

const DAY_MS = 86_400_000;
const FRESH_MS = 300_000;

export class ActiveUsers {
  readonly #clock: Clock;
  #cachedCount: Promise<number> | undefined;
  #countedMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns an empty list while the count is unavailable. */
  async metrics(accounts: Pick<Administration, 'countActive'>): Promise<readonly MetricSample[]> {
    const nowMs = this.#clock.monotonicMs();
    if (this.#cachedCount === undefined || nowMs - this.#countedMs >= FRESH_MS) {
      this.#countedMs = nowMs;
      this.#cachedCount = accounts.countActive(DAY_MS);
    }
    try {
      const help = 'Users active within the last day, across all nodes';
      return [gauge('parley_users_active_day', help, await this.#cachedCount)];
    } catch {
      this.#cachedCount = undefined;
      return [];
    }
  }
}
