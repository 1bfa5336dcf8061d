/** Runs one push thread as a job: serves its calls, reports its health, and restarts it unless it keeps crashing. */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { MessageChannel, Worker } from 'node:worker_threads';
import { serveCalls } from '../../cluster/links/rpc.ts';
import { ParleyError } from '../../core/errors.ts';
import type { MetricSample } from '../../core/monitoring/observe.ts';
import { resolveThreadFile } from '../../core/thread-file.ts';
import { describeJobError, Job } from '../../platform/jobs/job.ts';
import { LEASE_MS } from '../../platform/journal/contract.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';
import { PUSH_JOB } from '../../services/push/contract.ts';
import type { PushNode } from '../../services/push/push-runtime.ts';
import { findRunningDatabase } from '../accounts/accounts.ts';
import { mergeSamples } from '../threads/gateway-fanout.ts';
import type { HostCalls, PushReport, PushSignal, PushThreadData } from '../threads/push-thread.ts';
import type { WorkersOptions } from './workers-options.ts';

/** The same as the main thread's. */
const YOUNG_GENERATION_MB = 24;
/** Longer than a worker waits for its last writes, and shorter than the service's deadline. */
const STOP_MS = 1_500;
/** Earlier crashes are forgotten after this many reports of the next thread. */
const STABLE_REPORTS = 20;
/** Each restart renews the thread's leases, so a crash loop would keep its shards from the other workers. */
const CRASHES_MAX = 3;

export class PushThreadHost {
  readonly #name: PushThreadData['name'];
  readonly #options: WorkersOptions;
  readonly #node: PushNode;
  readonly #job: Job;
  #worker: Worker | undefined;
  #report: PushReport | undefined;
  #reportCount = 0;
  #reportedMs = -Infinity;
  #crashCount = 0;
  /** The counters of the threads that have exited. Without them, the node's sums would fall. */
  #earlier: readonly MetricSample[] = [];

  constructor(name: PushThreadData['name'], options: WorkersOptions, node: PushNode) {
    this.#name = name;
    this.#options = options;
    this.#node = node;
    this.#job = new Job({
      ...PUSH_JOB,
      timers: REAL_TIMERS,
      log: node.log,
      run: () => this.#run(),
    });
  }

  /** False while the thread starts or is blocked. */
  get isReady(): boolean {
    return this.#report?.isReady === true && REAL_CLOCK.monotonicMs() - this.#reportedMs < LEASE_MS;
  }

  /** Whether the thread kept crashing, and is no longer restarted. */
  get hasFailed(): boolean {
    return this.#crashCount === CRASHES_MAX;
  }

  /** Idempotent. */
  start(): void {
    this.#job.start();
  }

  async stop(): Promise<void> {
    this.#signal('stop');
    await Promise.race([this.#job.stop(), sleep(STOP_MS, undefined, { ref: false })]);
    await this.#worker?.terminate();
  }

  expectDue(): void {
    this.#signal('due');
  }

  metrics(): readonly MetricSample[] {
    return [...this.#earlier, ...(this.#report?.samples ?? [])];
  }

  /** Rejects when the thread exits. A stopped job ignores that error. */
  async #run(): Promise<never> {
    const { broker, shards, whenDue, ids, live, log } = this.#node;
    const { port1, port2 } = new MessageChannel();
    this.#worker = new Worker(resolveThreadFile('../threads/push-thread', import.meta.url), {
      workerData: { ...this.#buildData(), port: port2 },
      transferList: [port2],
      resourceLimits: { maxYoungGenerationSizeMb: YOUNG_GENERATION_MB },
    });
    serveCalls(port1, log, this.#createCalls(), ids, live);
    const unsubscribe = broker.createEventSource(shards).listen?.(() => this.#signal('changed'));
    const dueTimer = whenDue(() => this.expectDue());
    const cause = await once(this.#worker, 'exit').then(
      ([code]) => `exit code ${code}`,
      describeJobError,
    );
    unsubscribe?.();
    dueTimer.cancel();
    port1.removeAllListeners('message').close();
    this.#earlier = mergeSamples(this.metrics().filter(({ kind }) => kind !== 'gauge'));
    [this.#report, this.#reportCount] = [undefined, 0];
    if (!this.#job.isStopped && ++this.#crashCount === CRASHES_MAX) {
      log.error('a push thread keeps crashing, and stays off until you restart the node', {
        item: this.#name,
        cause,
      });
      void this.#job.stop();
    }
    throw new ParleyError(
      'BACKEND_UNAVAILABLE',
      `the thread ${this.#name} failed with ${cause}, and restarts: if this repeats, set PARLEY_PUSH_THREADS=0`,
    );
  }

  #buildData(): Omit<PushThreadData, 'port'> {
    const { config, secret, accounts } = this.#options;
    const { settings, worker, isHelper, shards } = this.#node;
    const target = findRunningDatabase(config);
    if (target === undefined)
      throw new ParleyError('BACKEND_UNAVAILABLE', 'the accounts database is unavailable');
    return {
      ...{ name: this.#name, settings, isHelper, target, secret },
      worker: `${worker} ${this.#name}`,
      shards: shards(),
      logLevel: config.logLevel,
      hasStandbys: accounts.standbys !== undefined,
    };
  }

  #createCalls(): HostCalls {
    const { stores, accounts } = this.#options;
    const { shards, isCutOff, getNames, getCredentials } = this.#node;
    return {
      getNames,
      getCredentials,
      read: async (statement, values) => accounts.standbys?.read(statement, values),
      query: (header, request) =>
        new Promise((resolve, reject) =>
          stores.query(header, request, (outcome) => {
            if (outcome instanceof ParleyError) return reject(outcome);
            // Posting a view would copy its whole buffer.
            resolve([{ ...outcome, bytes: new Uint8Array(outcome.bytes) }, shards()]);
          }),
        ),
      report: async (report) => {
        this.#onReport(report);
        return { shards: shards(), isCutOff: isCutOff() };
      },
    };
  }

  #onReport(report: PushReport): void {
    const { problem, failures } = report;
    const isNew = problem !== this.#report?.problem || failures !== this.#report?.failures;
    this.#report = report;
    this.#reportedMs = REAL_CLOCK.monotonicMs();
    this.#job.recordProgress();
    if (++this.#reportCount === STABLE_REPORTS) {
      this.#crashCount = 0;
      this.#job.succeed();
    }
    if (problem === undefined) this.#job.succeed(this.#name);
    else if (isNew) this.#job.fail(this.#name, problem);
  }

  #signal(signal: PushSignal): void {
    this.#worker?.postMessage(signal);
  }
}
