/** Reports the number of active users as a metric. The count is cached, so that scrapes rarely query the database. */
import { gauge, type MetricSample } from '../../../core/monitoring/observe.ts';
import {
  countActiveUsers,
  SESSION_WALK_MS,
  type SessionWalkOptions,
} from '../identity/sessions/session-walk.ts';

export class ActiveUsers {
  #cachedCounts: ReturnType<typeof countActiveUsers> | undefined;
  #countedMs = 0;

  /** Returns an empty list while the count is unavailable. */
  async metrics(options: SessionWalkOptions): Promise<readonly MetricSample[]> {
    const nowMs = options.clock.monotonicMs();
    if (this.#cachedCounts === undefined || nowMs - this.#countedMs >= SESSION_WALK_MS) {
      this.#countedMs = nowMs;
      this.#cachedCounts = countActiveUsers(options);
    }
    try {
      const counts = await this.#cachedCounts;
      const help = 'Users active within the last day, across all nodes';
      return counts === undefined ? [] : [gauge('parley_users_active_day', help, counts.day)];
    } catch {
      this.#cachedCounts = undefined;
      return [];
    }
  }
}
