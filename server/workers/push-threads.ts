/** Moves a node's push work from the main thread to its own threads (docs/decisions/0127-push-workers-on-threads.md). */
import type { MetricSample } from '../../core/observe.ts';
import {
  countPushThreads,
  PUSH_THREADS_FROM_RATE,
} from '../../platform/config/push-thread-count.ts';
import { Job } from '../../platform/jobs/job.ts';
import { readMachineResources } from '../../platform/system/machine-resources.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';
import { PUSH_JOB, type PushThreads } from '../../services/push/contract.ts';
import type { PushNode, PushRuntime } from '../../services/push/push-runtime.ts';
import { mergeSamples } from '../threads/gateway-fanout.ts';
import { PushThreadHost } from './push-thread-host.ts';
import type { WorkersOptions } from './workers-options.ts';

const CHECK_MS = 2_000;
/** One message to a large group must not start the threads. */
const BUSY_CHECKS = 3;

export function createPushThreadFactory(
  options: WorkersOptions,
): (node: PushNode, main: PushRuntime) => PushThreads {
  return (node, main) => new PushThreadPool(options, node, main);
}

class PushThreadPool implements PushThreads {
  readonly #main: PushRuntime;
  readonly #threads: readonly PushThreadHost[];
  readonly #isAutomatic: boolean;
  readonly #job: Job;
  readonly #load = new PushLoad();

  constructor(options: WorkersOptions, node: PushNode, main: PushRuntime) {
    const { config, log } = options;
    const length = countPushThreads(config, readMachineResources());
    this.#main = main;
    this.#threads = Array.from(
      { length },
      (_, i) => new PushThreadHost(`push-${i + 1}`, options, node),
    );
    this.#isAutomatic = config.pushThreads === 'auto';
    this.#job = new Job({
      ...PUSH_JOB,
      timers: REAL_TIMERS,
      log,
      everyMs: CHECK_MS,
      run: () => this.#moveToThreads(),
    });
  }

  start(): void {
    this.#main.start();
    if (this.#threads.length > 0) this.#job.start();
  }

  async stop(): Promise<void> {
    void this.#job.stop();
    await Promise.all([this.#main, ...this.#threads].map((one) => one.stop()));
  }

  expectDue(): void {
    for (const one of [this.#main, ...this.#threads]) one.expectDue();
  }

  metrics(): readonly MetricSample[] {
    return mergeSamples([this.#main, ...this.#threads].flatMap((one) => one.metrics()));
  }

  /** The main thread works until the threads do, so a thread that cannot start delays no notification. */
  async #moveToThreads(): Promise<void> {
    const count = this.#main.sender?.count ?? 0;
    if (this.#isAutomatic && !this.#load.hasBeenHigh(count, REAL_CLOCK.monotonicMs())) return;
    // This also waits for the check of the database's owner, which the threads do not repeat.
    await this.#main.open();
    for (const thread of this.#threads) thread.start();
    if (!this.#threads.every(({ isReady }) => isReady)) return;
    await this.#main.handOver();
    void this.#job.stop();
  }
}

export class PushLoad {
  #last = { count: 0, atMs: -Infinity };
  #busyChecks = 0;

  /** Takes the number of notifications so far. Once true, the result stays true. */
  hasBeenHigh(count: number, atMs: number): boolean {
    if (this.#busyChecks === BUSY_CHECKS) return true;
    const rate = (1000 * (count - this.#last.count)) / (atMs - this.#last.atMs);
    this.#last = { count, atMs };
    this.#busyChecks = rate >= PUSH_THREADS_FROM_RATE ? this.#busyChecks + 1 : 0;
    return this.#busyChecks === BUSY_CHECKS;
  }
}
