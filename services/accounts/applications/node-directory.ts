/** A node's copy of the applications table. It reads the table only when the work probe reports a change. */
import { BUILT_IN, type ApplicationId } from '../../../core/rules/application.ts';
import { ParleyError } from '../../../core/errors.ts';
import type { WorkProbe } from '../../../platform/database/work-probe.ts';
import { type Job, RETRY_MS, type JobOptions } from '../../../platform/jobs/job.ts';
import { TriggeredJob } from '../../../platform/jobs/triggered-job.ts';
import { LAST_CHANGE, UNCHANGED_BUILT_IN, type ApplicationTable } from './application-table.ts';
import { type Application, type ApplicationDirectory, DIRECTORY_JOB } from './contract.ts';

type Listener = Parameters<ApplicationDirectory['subscribe']>[0];
type Source = Pick<ApplicationTable, 'listChanges'>;

export class NodeDirectory implements ApplicationDirectory {
  readonly #byId = new Map<ApplicationId, Application>();
  readonly #byName = new Map<string, Application>();
  readonly #listeners = new Set<Listener>();
  #source: Source | undefined;
  /** The time of the last change that was read. */
  #readMs = 0;
  /** Whether the next read must replace every application. */
  #isStale = true;
  #running: Promise<unknown> = Promise.resolve();
  #queued: Promise<void> | undefined;

  constructor() {
    // Without a saved copy, nothing shows that the built-in application was never tightened.
    this.restore([{ ...UNCHANGED_BUILT_IN, isConfined: true }]);
  }

  /** Sets the applications to use until the database is open. */
  restore(applications: readonly Application[]): void {
    for (const one of applications) this.#set(one.id, one);
  }

  async open(source: Source): Promise<void> {
    this.#source = source;
    await this.refresh();
  }

  createRefreshJob(
    probe: Pick<WorkProbe, 'whenTime'>,
    options: Pick<JobOptions, 'timers' | 'log'>,
  ): Job {
    const whenChanged = probe.whenTime(LAST_CHANGE, (changeMs) => {
      // A database failover can lose the newest changes.
      if (changeMs < this.#readMs) this.#isStale = true;
      return this.#isStale || changeMs > this.#readMs;
    });
    // The probe also fires while the database is being opened.
    const run = async (): Promise<void> => this.#source && this.refresh();
    return new TriggeredJob(whenChanged, {
      ...options,
      ...DIRECTORY_JOB,
      retryMsMax: RETRY_MS,
      run,
    });
  }

  get(id: ApplicationId): Application | undefined {
    return this.#byId.get(id);
  }

  async find(idOrName: ApplicationId | string): Promise<Application | undefined> {
    const lookUp = (): Application | undefined =>
      typeof idOrName === 'string' ? this.#byName.get(idOrName) : this.#byId.get(idOrName);
    if (lookUp() === undefined) await this.refresh();
    return lookUp();
  }

  list(): readonly Application[] {
    return [...this.#byId.values()];
  }

  subscribe(listener: Listener): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Reads every change that committed before the call. Concurrent callers share one query. */
  refresh(): Promise<void> {
    if (this.#queued === undefined) {
      this.#queued = this.#running.then(() => {
        this.#queued = undefined;
        return this.#read();
      });
      this.#running = this.#queued.catch(() => (this.#isStale = true));
    }
    return this.#queued;
  }

  async #read(): Promise<void> {
    if (this.#source === undefined) {
      const message = 'the accounts database is unavailable: retry later';
      throw new ParleyError('BACKEND_UNAVAILABLE', message, {}, { retryAfterMs: 1000 });
    }
    const isFull = this.#isStale;
    this.#isStale = false;
    const afterMs = isFull ? 0 : this.#readMs;
    const rows = await this.#source.listChanges(afterMs);
    const changes = new Map<ApplicationId, Application | undefined>();
    if (isFull)
      for (const id of this.#byId.keys())
        changes.set(id, id === BUILT_IN ? UNCHANGED_BUILT_IN : undefined);
    for (const { application, isDeleted } of rows)
      changes.set(application.id, isDeleted ? undefined : application);
    this.#readMs = rows.at(-1)?.changeTimeMs ?? afterMs;
    for (const [id, current] of changes) this.#set(id, current);
  }

  #set(id: ApplicationId, current: Application | undefined): void {
    const previous = this.#byId.get(id);
    if (JSON.stringify(previous) === JSON.stringify(current)) return;
    if (previous !== undefined && this.#byName.get(previous.name) === previous)
      this.#byName.delete(previous.name);
    if (current === undefined) this.#byId.delete(id);
    else {
      this.#byId.set(id, current);
      this.#byName.set(current.name, current);
    }
    for (const listener of this.#listeners) listener(id, current);
  }
}
