/**
 * Detects outages of the accounts database from the results of the revocation poll. The poll shares its connection pool
 * with client requests, so clients can make it fail. An outage therefore starts only if a probe on a separate connection
 * fails too. Only a successful poll ends it.
 */
import { toParleyError } from '../../../core/errors.ts';
import type { Logger } from '../../../core/observe.ts';
import { Database } from '../../../platform/database/database.ts';
import { isConnectionLimit } from '../../../platform/database/database-errors.ts';
import type { DatabaseTarget } from '../../../platform/database/database-target.ts';

interface OutageDetectorOptions {
  /** Queries the database on a connection that no client request uses. */
  readonly probe: () => Promise<void>;
  /** Called with the start time when an outage starts, and with undefined when it ends. */
  readonly onChange: (startMs: number | undefined) => void;
  readonly log: Logger;
}

const PROBE_DEADLINE_MS = 5_000;

export class OutageDetector {
  readonly #options: OutageDetectorOptions;
  #successCount = 0;
  #isProbing = false;
  #isUnavailable = false;

  constructor(options: OutageDetectorOptions) {
    this.#options = options;
  }

  /** Call this once the gateway has received every revocation that the poll found. */
  onPollSuccess(): void {
    this.#successCount++;
    this.#report(undefined);
  }

  /** `startMs` is the time at which the failed poll started. Never rejects. */
  async onPollFailure(startMs: number): Promise<void> {
    const successCount = this.#successCount;
    // A node that has not read the revocations since it started would extend the tokens of revoked sessions.
    if (successCount === 0 || this.#isProbing || this.#isUnavailable) return;
    this.#isProbing = true;
    const isUnavailable = await this.#options.probe().then(() => false, isOutageError);
    this.#isProbing = false;
    if (isUnavailable && successCount === this.#successCount) this.#report(startMs);
  }

  #report(startMs: number | undefined): void {
    const { log, onChange } = this.#options;
    if (this.#isUnavailable === (startMs !== undefined)) return;
    this.#isUnavailable = startMs !== undefined;
    if (this.#isUnavailable)
      log.warn('the accounts database is unavailable: expiring access tokens get a grace period');
    else log.info('the accounts database is available again: the token grace period is ending');
    onChange(startMs);
  }
}

export async function probeDatabase(target: DatabaseTarget): Promise<void> {
  const database = new Database({ target, poolMax: 1, queryDeadlineMs: PROBE_DEADLINE_MS });
  try {
    await database.query({ name: 'outage_probe', text: 'select 1' }, []);
  } finally {
    // Closing a connection to a frozen server must not delay the result.
    database.stop().catch(() => undefined);
  }
}

/** Load can use up the connections of a database or pooler, so that error does not start an outage. */
function isOutageError(thrown: unknown): boolean {
  const { reason, cause } = toParleyError(thrown);
  return reason === 'BACKEND_UNAVAILABLE' && !isConnectionLimit(cause);
}
