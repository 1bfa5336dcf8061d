/** Writes the audit log asynchronously. Pending entries are batched, so a burst of sign-ins only needs one transaction. */
import type { Clock, Timer, Timers } from '../../../core/clock.ts';
import { ParleyError, toParleyError } from '../../../core/errors.ts';
import { counter, type Logger, type Metered, type MetricSample } from '../../../core/observe.ts';
import type {
  AuditEvent,
  AuditEntry,
  AuditLog,
  AuditQuery,
  AuditStore,
  TimedAuditEvent,
} from './contract.ts';

interface AuditWriterDependencies {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

interface PendingEntry {
  readonly act: TimedAuditEvent;
  /** Set if the action is waiting for its entry to be written. These entries are not retried. */
  readonly settle?: {
    readonly done: (entryId: string) => void;
    readonly reject: (error: ParleyError) => void;
  };
}

const WAITING_MAX = 10_000;
const AT_ONCE = 500;
const AGAIN_MS = 1_000;
const STOP_MS = 1_000;

export class AuditWriter implements AuditLog, Metered {
  readonly #deps: AuditWriterDependencies;
  #store: AuditStore | undefined;
  #pending: PendingEntry[] = [];
  #writing: Promise<void> | undefined;
  #retryTimer: Timer | undefined;
  /** The number of lost entries that have not been reported in the log yet. */
  #lost = 0;
  #written = 0;
  #lostTotal = 0;

  constructor(deps: AuditWriterDependencies) {
    this.#deps = deps;
  }

  /** Starts writing to the store. Entries are queued until this is called. */
  start(store: AuditStore): void {
    this.#store = store;
    this.#write();
  }

  record(act: AuditEvent): Promise<string> {
    if (this.#store === undefined || this.#pending.length >= WAITING_MAX)
      return Promise.reject(auditUnavailableError());
    return new Promise((done, reject) => {
      this.#pending.push({ act: this.#addTimestamp(act), settle: { done, reject } });
      this.#write();
    });
  }

  enqueue(act: AuditEvent): void {
    if (this.#pending.length >= WAITING_MAX) {
      if (this.#lost++ === 0)
        this.#deps.log.error(
          'dropping audit log entries: the database has been unavailable for too long',
        );
      this.#lostTotal++;
      return;
    }
    this.#pending.push({ act: this.#addTimestamp(act) });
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
        this.#lostTotal,
      ),
    ];
  }

  /** Flushes pending entries if the database is available, then releases it. Finishes within a second. Idempotent. */
  async stop(): Promise<void> {
    if (this.#store === undefined) return;
    this.#retryTimer?.cancel();
    const late = new Promise<void>((done) => this.#deps.timers.after(STOP_MS, done));
    await Promise.race([late, this.#flush()]);
    this.#store = undefined;
    this.#retryTimer?.cancel();
    const waiting = this.#pending.length;
    if (waiting > 0) this.#deps.log.error('some audit log entries were not written', { waiting });
  }

  async #flush(): Promise<void> {
    await this.#writing;
    this.#write();
    await this.#writing;
  }

  #addTimestamp(act: AuditEvent): TimedAuditEvent {
    return { ...act, timeMs: this.#deps.clock.nowMs() };
  }

  #write(): void {
    const store = this.#store;
    if (store === undefined || this.#writing !== undefined || this.#pending.length === 0) return;
    this.#writing = this.#writeAll(store).finally(() => {
      this.#writing = undefined;
    });
  }

  /** Never rejects. */
  async #writeAll(store: AuditStore): Promise<void> {
    while (this.#pending.length > 0) {
      const taken = this.#pending.splice(0, AT_ONCE);
      try {
        const lost = this.#lost;
        const more = lost === 0 ? [] : [this.#addTimestamp(createLostEvent(lost))];
        const ids = await store.append([...taken.map(({ act }) => act), ...more]);
        this.#lost -= lost;
        this.#written += ids.length;
        taken.forEach(({ settle }, i) => settle?.done(ids[i] ?? ''));
      } catch (thrown) {
        const cause = toParleyError(thrown);
        for (const { settle } of taken) settle?.reject(auditUnavailableError(cause));
        this.#pending.unshift(...taken.filter(({ settle }) => settle === undefined));
        this.#deps.log.warn('cannot write the audit log; retrying', {
          reason: cause.reason,
          waiting: this.#pending.length,
        });
        this.#retryTimer = this.#deps.timers.after(AGAIN_MS, () => this.#write());
        return;
      }
    }
  }
}

function createLostEvent(entries: number): AuditEvent {
  return { act: 'audit.lost', by: '', from: '', about: '', outcome: 'done', details: { entries } };
}

function auditUnavailableError(cause?: ParleyError): ParleyError {
  return new ParleyError(
    'BACKEND_UNAVAILABLE',
    'the action was not performed: cannot write the audit log because the accounts database is unavailable',
    {},
    { retryAfterMs: 1_000, ...(cause === undefined ? {} : { cause }) },
  );
}
