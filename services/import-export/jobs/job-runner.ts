/** Runs the import job in a child process while this node holds its lease, and deletes what a job leaves behind. */
import type { Clock, Timers } from '../../../core/clock.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import type { FileStore } from '../../media/ports.ts';
import type { WorkTrigger } from '../../../platform/database/work-probe.ts';
import { Job as BackgroundJob } from '../../../platform/jobs/job.ts';
import { holdLease, LeaseLostError } from '../../../platform/jobs/lease.ts';
import {
  IMPORT_JOB,
  type Job,
  type JobExit,
  type JobHost,
  type JobOutcome,
  type JobProcess,
  type JobProgress,
} from './contract.ts';
import { LEASE_MS, type JobTable } from './job-table.ts';
import { getPoolSizes } from '../../../platform/system/pool-sizes.ts';

interface JobRunnerOptions {
  readonly table: Pick<JobTable, 'claim' | 'renew' | 'setAttempts' | 'move' | 'sweep'>;
  readonly files: Pick<FileStore, 'remove'>;
  readonly node: number;
  readonly startProcess: (job: Job, host: Pick<JobHost, 'reportProgress' | 'finish'>) => JobProcess;
  readonly whenDue: WorkTrigger;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

const RENEW_MS = 1000;
/** The node kills its process this long before another node can start one. */
const LEASE_MARGIN_MS = 3000;
const CRASHES_MAX = 3;
const CRASHED = 'ended unexpectedly: check that the server has enough memory';
/** V8 aborts the process when its heap is full. */
const OUT_OF_MEMORY = 'SIGABRT';

export class JobRunner extends BackgroundJob {
  readonly #options: JobRunnerOptions;
  #process: JobProcess | undefined;
  /** An attempt that this node ended itself. It stays here until the database is available to take it back. */
  #refund: { readonly job: Job; readonly attempts: number } | undefined;

  constructor(options: JobRunnerOptions) {
    super({ ...options, ...IMPORT_JOB, run: () => this.#work() });
    this.#options = options;
  }

  /** An interrupted job continues after the restart, or on another node. */
  override stop(): Promise<void> {
    this.#process?.kill();
    return super.stop();
  }

  async #work(): Promise<WorkTrigger> {
    const { table, files, node, whenDue } = this.#options;
    await this.#refundAttempt();
    const job = await table.claim(node);
    if (job !== undefined) await this.#run(job);
    await this.#refundAttempt();
    await table.sweep((file) => files.remove(file));
    return whenDue;
  }

  /** An attempt is counted before it starts, because the server may not survive it. */
  async #run(job: Job): Promise<void> {
    const { table, node, log } = this.#options;
    let cause = CRASHED;
    for (let attempts = job.details.attempts ?? 0; attempts < CRASHES_MAX; attempts++) {
      if (!(await table.setAttempts(job, node, attempts + 1))) return;
      const outcome = this.isStopped ? 'interrupted' : await this.#runProcess(job);
      if (outcome === 'interrupted') return void (this.#refund = { job, attempts });
      if (!('signal' in outcome)) return this.#record(job, outcome);
      if (outcome.signal === OUT_OF_MEMORY) return this.#record(job, describeFullHeap());
      cause = outcome.memoryFailure || CRASHED;
      const fields = { jobId: job.jobId, attempt: attempts + 1, cause };
      log.warn('the import process ended before it finished', fields);
    }
    const error = `the import failed ${CRASHES_MAX} times. Its process ${cause}, then try again`;
    return this.#record(job, { error });
  }

  async #refundAttempt(): Promise<void> {
    const { table, node } = this.#options;
    if (this.#refund === undefined) return;
    await table.setAttempts(this.#refund.job, node, this.#refund.attempts);
    this.#refund = undefined;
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
      const kept = { ...job.details, ...outcome, choices: { ...choices, slackToken: '' } };
      await table.move(job, 'ready', kept, node);
      return;
    }
    const next = choices === undefined ? 'ready' : 'done';
    await table.move(job, error === undefined ? next : 'failed', { fileName, ...outcome }, node);
  }

  async #runProcess(job: Job): Promise<JobOutcome | 'interrupted' | JobExit> {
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
    const renew = async (): Promise<void> => {
      if (!(await table.renew(job, node, progress)))
        throw new LeaseLostError('the job was canceled or taken over');
      // An import can take hours, so an earlier turn's failure must not be reported until it ends.
      this.succeed();
      this.recordProgress();
    };
    const lease = { renew, renewMs: RENEW_MS, validMs: LEASE_MS - LEASE_MARGIN_MS, clock, timers };
    const exit = await holdLease(
      lease,
      () => end('interrupted'),
      () => child.exited,
    );
    this.#process = undefined;
    if (result !== undefined) return result;
    if (this.isStopped) return 'interrupted';
    return exit;
  }
}

function describeFullHeap(): JobOutcome {
  return {
    error: `this export needs more than the ${getPoolSizes().jobHeapMb} MiB of memory that an import may use: export a shorter date range, or run parley import on the server`,
  };
}
