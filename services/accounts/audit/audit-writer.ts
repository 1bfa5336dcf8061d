/** Writes the audit log asynchronously. Pending entries are batched, so a burst of sign-ins only needs one transaction. */
import type { Clock, Timers } from '../../../core/clock.ts';
import { ParleyError, toParleyError } from '../../../core/errors.ts';
import {
  counter,
  type Logger,
  type Metered,
  type MetricSample,
} from '../../../core/monitoring/observe.ts';
import { Job } from '../../../platform/jobs/job.ts';
import {
  type AuditEvent,
  type AuditEntry,
  type AuditLog,
  type AuditQuery,
  type AuditStore,
  type TimedAuditEvent,
  AUDIT_JOB,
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
  #job: Job | undefined;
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
    const run = (): Promise<void> => this.#writeAll(store);
    this.#job ??= new Job({ ...this.#deps, ...AUDIT_JOB, retryMsMax: AGAIN_MS, run });
    this.#job.start();
  }

  record(act: AuditEvent): Promise<string> {
    if (this.#store === undefined || this.#pending.length >= WAITING_MAX)
      return Promise.reject(auditUnavailableError());
    return new Promise((done, reject) => {
      this.#pending.push({ act: this.#addTimestamp(act), settle: { done, reject } });
      this.#job?.wake();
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
    this.#job?.wake();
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
    const late = new Promise<void>((done) => this.#deps.timers.after(STOP_MS, done));
    await Promise.race([late, this.#flush(this.#store)]);
    this.#store = undefined;
    this.#job = undefined;
    const waiting = this.#pending.length;
    if (waiting > 0) this.#deps.log.error('some audit log entries were not written', { waiting });
  }

  async #flush(store: AuditStore): Promise<void> {
    await this.#job?.stop();
    await this.#writeAll(store).catch(() => undefined);
  }

  #addTimestamp(act: AuditEvent): TimedAuditEvent {
    return { ...act, timeMs: this.#deps.clock.nowMs() };
  }

  async #writeAll(store: AuditStore): Promise<void> {
    while (this.#pending.length > 0) {
      this.#job?.recordProgress();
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
        throw cause;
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
