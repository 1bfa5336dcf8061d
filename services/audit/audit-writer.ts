/**
 * Writes the audit log asynchronously. Pending entries are written in batches, so many simultaneous sign-ins cost one
 * transaction.
 */
import type { Clock, Timer, Timers } from '../../core/clock.ts';
import { ParleyError, toParleyError } from '../../core/errors.ts';
import { counter, type Logger, type Metered, type MetricSample } from '../../core/observe.ts';
import type { Act, AuditEntry, AuditLog, AuditQuery, AuditStore, TimedAct } from './contract.ts';

interface AuditWriterParts {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

interface Waiting {
  readonly act: TimedAct;
  /** Set if the action is waiting for its entry to be written. These entries are not retried. */
  readonly settle?: {
    readonly done: (entryId: string) => void;
    readonly fail: (error: ParleyError) => void;
  };
}

const WAITING_MAX = 10_000;
const AT_ONCE = 500;
const AGAIN_MS = 1_000;
const STOP_MS = 1_000;

export class AuditWriter implements AuditLog, Metered {
  readonly #parts: AuditWriterParts;
  #store: AuditStore | undefined;
  #waiting: Waiting[] = [];
  #writing: Promise<void> | undefined;
  #again: Timer | undefined;
  /** Lost entries that have not been reported in the log yet. */
  #lost = 0;
  #written = 0;
  #lostInAll = 0;

  constructor(parts: AuditWriterParts) {
    this.#parts = parts;
  }

  /** Starts writing. Entries noted before this call are queued. */
  use(store: AuditStore): void {
    this.#store = store;
    this.#write();
  }

  record(act: Act): Promise<string> {
    if (this.#store === undefined || this.#waiting.length >= WAITING_MAX)
      return Promise.reject(unwritten());
    return new Promise((done, fail) => {
      this.#waiting.push({ act: this.#timed(act), settle: { done, fail } });
      this.#write();
    });
  }

  note(act: Act): void {
    if (this.#waiting.length >= WAITING_MAX) {
      if (this.#lost++ === 0)
        this.#parts.log.error(
          'dropping audit log entries: the database has been unavailable for too long',
        );
      this.#lostInAll++;
      return;
    }
    this.#waiting.push({ act: this.#timed(act) });
    this.#write();
  }

  /** Lists only entries that have already been written. */
  async list(query: AuditQuery): Promise<readonly AuditEntry[]> {
    if (this.#store !== undefined) return this.#store.list(query);
    throw new ParleyError('BACKEND_UNAVAILABLE', 'the audit log cannot be read yet');
  }

  metrics(): readonly MetricSample[] {
    return [
      counter('parley_audit_entries_total', 'Entries written to the audit log', this.#written),
      counter(
        'parley_audit_lost_total',
        'Audit log entries dropped because the database was unavailable for too long',
        this.#lostInAll,
      ),
    ];
  }

  /** Flushes pending entries if the database is available, then releases it. Finishes within a second. Idempotent. */
  async stop(): Promise<void> {
    if (this.#store === undefined) return;
    this.#again?.cancel();
    const late = new Promise<void>((done) => this.#parts.timers.after(STOP_MS, done));
    await Promise.race([late, this.#rest()]);
    this.#store = undefined;
    this.#again?.cancel();
    const waiting = this.#waiting.length;
    if (waiting > 0) this.#parts.log.error('some audit log entries were not written', { waiting });
  }

  async #rest(): Promise<void> {
    await this.#writing;
    this.#write();
    await this.#writing;
  }

  #timed(act: Act): TimedAct {
    return { ...act, timeMs: this.#parts.clock.nowMs() };
  }

  #write(): void {
    const store = this.#store;
    if (store === undefined || this.#writing !== undefined || this.#waiting.length === 0) return;
    this.#writing = this.#writeAll(store).finally(() => {
      this.#writing = undefined;
    });
  }

  /** Never rejects. */
  async #writeAll(store: AuditStore): Promise<void> {
    while (this.#waiting.length > 0) {
      const taken = this.#waiting.splice(0, AT_ONCE);
      try {
        const lost = this.#lost;
        const more = lost === 0 ? [] : [this.#timed(lostEntries(lost))];
        const ids = await store.append([...taken.map(({ act }) => act), ...more]);
        this.#lost -= lost;
        this.#written += ids.length;
        taken.forEach(({ settle }, i) => settle?.done(ids[i] ?? ''));
      } catch (thrown) {
        const cause = toParleyError(thrown);
        for (const { settle } of taken) settle?.fail(unwritten(cause));
        this.#waiting.unshift(...taken.filter(({ settle }) => settle === undefined));
        this.#parts.log.warn('cannot write the audit log; retrying', {
          reason: cause.reason,
          waiting: this.#waiting.length,
        });
        this.#again = this.#parts.timers.after(AGAIN_MS, () => this.#write());
        return;
      }
    }
  }
}

function lostEntries(entries: number): Act {
  return { act: 'audit.lost', by: '', from: '', about: '', outcome: 'done', details: { entries } };
}

function unwritten(cause?: ParleyError): ParleyError {
  return new ParleyError(
    'BACKEND_UNAVAILABLE',
    'the action was not performed: cannot write the audit log because the accounts database is unavailable',
    {},
    { retryAfterMs: 1_000, ...(cause === undefined ? {} : { cause }) },
  );
}
