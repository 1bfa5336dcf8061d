/**
 * Runs background work in turns until it is stopped. The runner wakes the work, retries it with backoff, logs each
 * failure once, and reports failures and hangs (docs/decisions/0117-one-job-runner.md).
 */
import { computeBackoffMs } from '../../core/portable/backoff.ts';
import type { Timer, Timers } from '../../core/clock.ts';
import { getErrorCode, toParleyError } from '../../core/errors.ts';
import {
  counter,
  gauge,
  type LogFields,
  type Logger,
  type MetricSample,
} from '../../core/monitoring/observe.ts';
import { MINUTE } from '../../core/units.ts';
import type { WorkTrigger } from '../database/work-probe.ts';

/** The part of a job that is known without a running server. */
export interface JobKind {
  /** The name in logs, metrics and `doctor`, such as "erasing accounts". */
  readonly name: string;
  /** A table that the job cannot work without. Undefined if the job does not use PostgreSQL. */
  readonly table: string | undefined;
}

/** The time until the next turn in milliseconds, or a trigger to wait for. */
export type Wait = number | WorkTrigger;

export interface JobOptions extends JobKind {
  /** Runs one turn. If it returns nothing, the job waits for `everyMs` or `wake`. */
  readonly run: (job: Job) => Promise<Wait | void>;
  /** Starts a turn at this interval, unless a turn is running. */
  readonly everyMs?: number;
  /** The wait before the first turn. Infinity waits for `everyMs` or `wake`. Defaults to 0. */
  readonly firstWait?: Wait;
  /** The longest wait after a failed turn. Defaults to 4 seconds, or to 1 minute with `everyMs`. */
  readonly retryMsMax?: number;
  /** A turn hangs if it records no progress for this long. Defaults to STEP_MS_MAX. */
  readonly limitMs?: number;
  /** Added to every log line. */
  readonly fields?: LogFields;
  readonly timers: Timers;
  readonly log: Logger;
}

/** Much longer than any request timeout or throttling pause. */
export const STEP_MS_MAX: number = 10 * MINUTE;
/** A failure that lasts this long is a stall. Longer than an election, a lease takeover or a database failover. */
const STALL_MS = MINUTE;
export const RETRY_MS = 1_000;
const RETRY_MS_MAX = 4_000;
/** Further failed items are only counted. */
const FAILURES_MAX = 1_000;
export const HANG = 'a step hangs without an error (check for database locks, or restart the node)';
/** Stands for the turn itself among the failed items. */
const TURN = '';

/** The jobs of this thread. They register themselves, so the health checks cover a new job without any wiring. */
const running = new Set<Job>();
const failureCounts = new Map<string, number>();

export class Job {
  readonly name: string;
  readonly #options: JobOptions;
  readonly #failures = new Map<string, { readonly cause: string; readonly sinceMs: number }>();
  #loop: Promise<void> | undefined;
  #endPause: (() => void) | undefined;
  #outageRetry: Timer | undefined;
  #progressMs = 0;
  #isWoken = false;
  #isStopped = false;

  constructor(options: JobOptions) {
    this.name = options.name;
    this.#options = options;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** Whether the last turn or any item has failed. */
  get isFailing(): boolean {
    return this.#failures.size > 0;
  }

  get failedItems(): readonly string[] {
    return [...this.#failures.keys()].filter((item) => item !== TURN);
  }

  /** Idempotent. A stopped job does not start again. */
  start(): void {
    this.#loop ??= this.#runLoop();
  }

  /** Starts a turn now, or as soon as the running turn has succeeded. */
  wake(): void {
    this.#isWoken = true;
    this.#endPause?.();
  }

  retryAfterOutage(): void {
    const { table, timers, retryMsMax = Infinity } = this.#options;
    if (table === undefined || !this.#failures.has(TURN)) return;
    if (retryMsMax < RETRY_MS_MAX) return this.wake();
    // Users' requests and urgent jobs get the first connections.
    this.#outageRetry?.cancel();
    this.#outageRetry = timers.after(RETRY_MS_MAX, () => {
      if (this.#failures.has(TURN)) this.wake();
    });
  }

  /** Waits for the running turn. The caller is responsible for applying a timeout. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.wake();
    await this.#loop;
  }

  /** A turn that can take minutes calls this after each step. */
  recordProgress(): void {
    this.#progressMs = performance.now();
  }

  /** Reports an item, such as "shard 3", until it is cleared. Both arguments are logged, so they must not hold users' content. */
  fail(item: string, cause: string): void {
    if (this.#isStopped) return;
    const { name, fields, log } = this.#options;
    failureCounts.set(name, (failureCounts.get(name) ?? 0) + 1);
    if (this.#failures.size >= FAILURES_MAX && item !== TURN && !this.#failures.has(item)) return;
    if (![...this.#failures.values()].some((known) => known.cause === cause)) {
      const details = { ...fields, ...(item === TURN ? {} : { item }), cause };
      log.warn(`${name} is delayed; messaging is not affected`, details);
    }
    const sinceMs = this.#failures.get(item)?.sinceMs ?? performance.now();
    this.#failures.set(item, { cause, sinceMs });
  }

  /** Clears the failure of an item or, by default, of the previous turn. */
  succeed(item: string = TURN): void {
    const { name, fields, log } = this.#options;
    if (this.#failures.delete(item) && !this.isFailing) log.info(`${name} resumed`, fields);
  }

  clearFailures(isResolved: (item: string) => boolean): void {
    for (const item of this.failedItems) if (isResolved(item)) this.succeed(item);
  }

  /** Returns the cause if the job hangs, or has failed for at least `durationMs`. */
  findStall(durationMs: number, nowMs: number): string | undefined {
    for (const [item, { cause, sinceMs }] of this.#failures)
      if (nowMs - sinceMs >= durationMs) return item === TURN ? cause : `${item}: ${cause}`;
    return nowMs - this.#progressMs > (this.#options.limitMs ?? STEP_MS_MAX) ? HANG : undefined;
  }

  async #runLoop(): Promise<void> {
    const {
      name,
      run,
      everyMs,
      timers,
      retryMsMax = everyMs ? MINUTE : RETRY_MS_MAX,
    } = this.#options;
    const ticks = everyMs ? timers.every(everyMs, () => this.#endPause?.()) : undefined;
    running.add(this);
    failureCounts.set(name, failureCounts.get(name) ?? 0);
    for (let wait = this.#options.firstWait ?? 0, failures = 0; !this.#isStopped;) {
      if (!this.#isWoken && (typeof wait !== 'number' || wait > 0)) await this.#pause(wait);
      if (this.isStopped) break;
      this.#isWoken = false;
      this.recordProgress();
      try {
        wait = (await run(this)) ?? Infinity;
        failures = 0;
        this.succeed();
      } catch (thrown) {
        wait = computeBackoffMs(failures++, RETRY_MS, retryMsMax);
        this.#isWoken = false;
        this.fail(TURN, describeJobError(thrown));
      }
    }
    ticks?.cancel();
    this.#outageRetry?.cancel();
    running.delete(this);
  }

  async #pause(wait: Wait): Promise<void> {
    let timer: Timer | undefined;
    this.#progressMs = Infinity;
    await new Promise<void>((done) => {
      this.#endPause = done;
      if (typeof wait !== 'number') timer = wait(done);
      else if (wait < Infinity) timer = this.#options.timers.after(wait, done);
    });
    timer?.cancel();
  }
}

/** The message of an unexpected error may quote users' content, so only its type, code and source line are reported. */
export function describeJobError(thrown: unknown): string {
  const error = toParleyError(thrown);
  if (error === thrown || !(thrown instanceof Error)) return error.message;
  const { name, message, stack = '' } = thrown;
  const start = stack.indexOf(`${message}\n`);
  const frames = start < 0 ? '' : stack.slice(start + message.length);
  // A frame from a bundle has no column.
  const origin = /^ +at .*[/\\]([\w.-]+\.[cm]?[jt]s:\d+)(?::\d+)?\)?$/m.exec(frames)?.[1];
  return `${error.message} (${[name, getErrorCode(thrown), origin].filter(Boolean).join(', ')})`;
}

/** Ends the backoff of this thread's jobs that use PostgreSQL, after an outage. */
export function retryDatabaseJobs(): void {
  for (const job of running) job.retryAfterOutage();
}

/** Maps the name of each stalled job on this thread to one cause. A job that is slow or idle is not stalled. */
export function listStalls(
  durationMs: number = STALL_MS,
  nowMs: number = performance.now(),
): ReadonlyMap<string, string> {
  const stalls = new Map<string, string>();
  for (const job of running) {
    const cause = job.findStall(durationMs, nowMs);
    if (cause !== undefined) stalls.set(job.name, cause);
  }
  return stalls;
}

/** The label is `task`, because Prometheus sets `job` itself. */
export function listJobMetrics(): readonly MetricSample[] {
  const stalls = listStalls();
  const failuresHelp = 'Failed attempts of a background job.';
  const stalledHelp = '1 while a background job hangs, or has kept failing for a minute.';
  return [...failureCounts].flatMap(([task, count]) => [
    { ...counter('parley_job_failures_total', failuresHelp, count), labels: { task } },
    { ...gauge('parley_job_stalled', stalledHelp, +stalls.has(task)), labels: { task } },
  ]);
}
