/** Explains to clients and to the operator why a node or an edge rejects connections. */
import type { Clock } from '../../core/clock.ts';
import { ParleyError } from '../../core/errors.ts';
import type { Logger } from '../../core/monitoring/observe.ts';

const CAUSES = {
  setting: {
    message: 'the server has reached its connection limit',
    advice: 'raise PARLEY_CONNECTIONS_MAX, or add a node',
  },
  files: {
    message: 'the server has reached its open-file limit',
    advice: 'raise the limit (ulimit -n, or LimitNOFILE in a systemd unit), or add a node',
  },
  memory: {
    message: 'the server is low on memory',
    advice: 'add memory, raise --max-old-space-size if you set it, or add a node',
  },
  share: {
    message: 'this account or address holds too many of the remaining connections',
    advice:
      'behind a proxy, check PARLEY_TRUSTED_PROXIES; otherwise look for a client that leaks connections',
  },
  busy: {
    message: 'too many clients are connecting',
    advice: 'this is normal for a few minutes after a restart; otherwise add cores or a node',
  },
} as const;

export type OverloadCause = keyof typeof CAUSES;

interface OverloadReportOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly log: Logger;
}

const LOG_INTERVAL_MS = 60_000;
const RECENT_MS = 15 * 60_000;

export class OverloadReport {
  readonly #options: OverloadReportOptions;
  /** An alert cannot see the first increase of a series that does not start at 0. */
  readonly #counts = new Map(Object.keys(CAUSES).map((cause) => [cause, 0]));
  readonly #lastMs = new Map<OverloadCause, number>();
  readonly #nextLogMs = new Map<OverloadCause, number>();

  constructor(options: OverloadReportOptions) {
    this.#options = options;
  }

  /** Records a rejection, and returns the client's error. */
  reject(cause: OverloadCause, retryAfterMs: number): ParleyError {
    this.record(cause);
    const reason = cause === 'busy' ? 'OVERLOADED' : 'TOO_MANY_CONNECTIONS';
    const message = `${CAUSES[cause].message}: reconnect after retryAfterMs`;
    return new ParleyError(reason, message, { limit: cause }, { retryAfterMs });
  }

  record(cause: OverloadCause): void {
    const { clock, log } = this.#options;
    const total = (this.#counts.get(cause) ?? 0) + 1;
    this.#counts.set(cause, total);
    const nowMs = clock.monotonicMs();
    this.#lastMs.set(cause, nowMs);
    if (nowMs < (this.#nextLogMs.get(cause) ?? -Infinity)) return;
    this.#nextLogMs.set(cause, nowMs + LOG_INTERVAL_MS);
    const { message, advice } = CAUSES[cause];
    log.warn('new connections are rejected', { limit: cause, cause: message, advice, total });
  }

  /** Returns the causes of the rejections in the last 15 minutes. */
  listRecentCauses(): OverloadCause[] {
    const sinceMs = this.#options.clock.monotonicMs() - RECENT_MS;
    return [...this.#lastMs].flatMap(([cause, lastMs]) => (lastMs > sinceMs ? [cause] : []));
  }

  listCounts(): [cause: string, count: number][] {
    return [...this.#counts];
  }
}
