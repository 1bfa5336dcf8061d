/** Moves a node's push work between the main thread and its own threads (docs/decisions/0127-push-workers-on-threads.md). */
import { gauge, type Logger, type MetricSample } from '../../core/monitoring/observe.ts';
import {
  countPushThreads,
  PUSH_THREADS_FROM_RATE,
} from '../../platform/config/push-thread-count.ts';
import { Job } from '../../platform/jobs/job.ts';
import { readNodeShare } from '../../platform/config/node-share.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';
import { PUSH_JOB, type PushThreads } from '../../services/push/contract.ts';
import { PUSH } from '../../services/push/descriptor.ts';
import type { PushNode, PushRuntime } from '../../services/push/push-runtime.ts';
import { mergeSamples } from '../threads/gateway-fanout.ts';
import { PushThreadHost } from './push-thread-host.ts';
import type { WorkersOptions } from './workers-options.ts';

const CHECK_MS = 2_000;
/** One message to a large group must not start the threads. */
const BUSY_CHECKS = 3;
/** Leaves time for one restart. A crashed thread's leases last longer anyway. */
const UNREADY_CHECKS = 3;
const RECOUNT_MS = 600_000;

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
  readonly #connections: ConnectionCheck;
  #unreadyChecks = 0;

  constructor(options: WorkersOptions, node: PushNode, main: PushRuntime) {
    const { config, log } = options;
    const length = countPushThreads(config, readNodeShare(config));
    this.#main = main;
    this.#connections = new ConnectionCheck(
      () => main.countSpareConnections(readNodeShare(config).nodes),
      length,
      log,
    );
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
      run: () => this.#assignWork(),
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
    return [
      ...mergeSamples([this.#main, ...this.#threads].flatMap((one) => one.metrics())),
      gauge(
        'parley_push_threads_failed',
        'Push threads that kept crashing, and stay off until the node restarts',
        this.#threads.filter(({ hasFailed }) => hasFailed).length,
      ),
    ];
  }

  /** The main thread works until the threads are ready, and again while none is. */
  async #assignWork(): Promise<void> {
    const count = this.#main.sender?.count ?? 0;
    if (this.#isAutomatic && !this.#load.hasBeenHigh(count, REAL_CLOCK.monotonicMs())) return;
    // This also waits for the check of the database's owner, which the threads do not repeat.
    await this.#main.open();
    if (this.#isAutomatic && !(await this.#connections.hasEnough(REAL_CLOCK.monotonicMs()))) return;
    if (this.#job.isStopped) return;
    for (const thread of this.#threads) thread.start();
    if (this.#threads.some(({ isReady }) => isReady)) {
      this.#unreadyChecks = 0;
      if (this.#threads.every((one) => one.isReady || one.hasFailed)) await this.#main.handOver();
    } else if (++this.#unreadyChecks === UNREADY_CHECKS) this.#main.takeBack();
  }
}

export class ConnectionCheck {
  readonly #countSpare: () => Promise<number>;
  readonly #needed: number;
  readonly #log: Logger;
  #hasConnections = false;
  #nextCountMs = 0;

  constructor(countSpare: () => Promise<number>, threads: number, log: Logger) {
    this.#countSpare = countSpare;
    this.#needed = threads * PUSH.pool.poolMax;
    this.#log = log;
  }

  /** Once true, the result stays true. */
  async hasEnough(nowMs: number): Promise<boolean> {
    if (this.#hasConnections || nowMs < this.#nextCountMs) return this.#hasConnections;
    const missing = this.#needed - (await this.#countSpare());
    this.#nextCountMs = nowMs + RECOUNT_MS;
    this.#hasConnections = missing <= 0;
    if (!this.#hasConnections)
      this.#log.info(
        'push stays on the main thread, because PostgreSQL has too few spare connections: raise max_connections, or set PARLEY_PUSH_THREADS',
        { missing },
      );
    return this.#hasConnections;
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
