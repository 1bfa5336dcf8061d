/** Runs the import job in a child process while this node holds its lease, and deletes what a job leaves behind. */
import type { Clock, Timers } from '../../../core/clock.ts';
import { toParleyError } from '../../../core/errors.ts';
import type { Logger } from '../../../core/observe.ts';
import type { FileStore } from '../../media/ports.ts';
import type { Job, JobHost, JobOutcome, JobProcess, JobProgress } from './contract.ts';
import { LEASE_MS, type JobTable } from './job-table.ts';

interface JobRunnerOptions {
  readonly table: JobTable;
  readonly files: Pick<FileStore, 'remove'>;
  readonly node: number;
  readonly startProcess: (job: Job, host: Pick<JobHost, 'reportProgress' | 'finish'>) => JobProcess;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

const RENEW_MS = 1000;
/** The node kills its process this long before another node can start one. */
const LEASE_MARGIN_MS = 3000;
const CRASHES_MAX = 3;
/** V8 aborts the process when its heap is full. */
const OUT_OF_MEMORY = 'SIGABRT';

export class JobRunner {
  readonly #options: JobRunnerOptions;
  #working: Promise<void> | undefined;
  #isDue = false;
  #isStopped = false;
  #process: JobProcess | undefined;

  constructor(options: JobRunnerOptions) {
    this.#options = options;
  }

  /** Starts any work that is due. */
  poll(): void {
    this.#isDue = true;
    this.#working ??= this.#work()
      .catch((thrown: unknown) => {
        const { reason, message: cause } = toParleyError(thrown);
        this.#options.log.debug('the import job is delayed', { reason, cause });
      })
      .finally(() => (this.#working = undefined));
  }

  /** An interrupted job continues after the restart, or on another node. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#process?.kill();
    await this.#working;
  }

  async #work(): Promise<void> {
    const { table, files, node } = this.#options;
    while (this.#isDue && !this.#isStopped) {
      this.#isDue = false;
      const job = await table.claim(node);
      if (job !== undefined) await this.#run(job);
      await table.sweep((file) => files.remove(file));
    }
  }

  async #run(job: Job): Promise<void> {
    for (let runs = 1; !this.#isStopped; runs++) {
      const outcome = await this.#runProcess(job);
      if (outcome === 'interrupted') return;
      if (outcome !== 'crashed') return this.#record(job, outcome);
      if (runs === CRASHES_MAX) return this.#record(job, CRASHED);
    }
  }

  async #record(job: Job, outcome: JobOutcome): Promise<void> {
    const { table, node, log } = this.#options;
    const { fileName, choices } = job.details;
    const { error } = outcome;
    // The error can contain names from the export, so it appears only in the console.
    const fields = { jobId: job.jobId, stage: job.state, hasFailed: error !== undefined };
    log.info('an import job finished a stage', fields);
    if (choices !== undefined && error !== undefined) {
      // The archive stays, so that the admin can fix the cause and continue.
      const kept = { ...job.details, choices: { ...choices, slackToken: '' }, error };
      await table.move(job, 'ready', kept, node);
      return;
    }
    const next = choices === undefined ? 'ready' : 'done';
    await table.move(job, error === undefined ? next : 'failed', { fileName, ...outcome }, node);
  }

  async #runProcess(job: Job): Promise<JobOutcome | 'interrupted' | 'crashed'> {
    const { table, node, clock, timers, startProcess } = this.#options;
    let progress: JobProgress = { step: '', done: 0, total: 0 };
    let result: JobOutcome | 'interrupted' | undefined;
    const end = (outcome: JobOutcome | 'interrupted'): void => {
      result ??= outcome;
      child.kill();
    };
    const child = startProcess(job, {
      reportProgress: async (reported) => void (progress = reported),
      finish: async (outcome) => end(outcome),
    });
    this.#process = child;
    let renewedMs = clock.monotonicMs();
    let isRenewing = false;
    const renewal = timers.every(RENEW_MS, () => {
      const nowMs = clock.monotonicMs();
      if (nowMs - renewedMs > LEASE_MS - LEASE_MARGIN_MS) return end('interrupted');
      if (isRenewing) return;
      isRenewing = true;
      void table
        .renew(job, node, progress)
        .then((isHeld) => (isHeld ? void (renewedMs = nowMs) : end('interrupted')))
        // The next tick retries until the lease runs out.
        .catch(() => undefined)
        .finally(() => (isRenewing = false));
    });
    const signal = await child.exited;
    renewal.cancel();
    this.#process = undefined;
    if (result !== undefined) return result;
    if (this.#isStopped) return 'interrupted';
    return signal === OUT_OF_MEMORY ? TOO_LARGE : 'crashed';
  }
}

const CRASHED: JobOutcome = {
  error: `the import process ended unexpectedly ${CRASHES_MAX} times: check that the server has free memory, or run parley import on it`,
};
const TOO_LARGE: JobOutcome = {
  error:
    'this export needs more than 1 GB of memory: export a shorter date range, or run parley import on the server',
};
