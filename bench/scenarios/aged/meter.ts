/** Measures what a row costs. */
import { setTimeout as sleep } from 'node:timers/promises';
import { getProcessTree, readCpuSeconds, readThreadCpuMs } from '../../../tests/harness/machine.ts';
import { computeMedians } from '../../compare/medians.ts';

export interface Cost {
  readonly cpuMs: number;
  /** The uncompressed responses and pushed frames, or a command's output. */
  readonly bytes: number;
  readonly requests: number;
  readonly p99Ms?: number;
  /** The first run of a repeated row, which fills the caches. */
  readonly firstCpuMs?: number;
}

/** Each phase ends after this many runs or this much CPU time. */
const WARM_UP = { runsMin: 1, runsMax: 100, cpuMs: 400 };
const MEASUREMENT = { runsMin: 3, runsMax: 21, cpuMs: 300 };
/** A run this long needs no repeats. */
const LONG_MS = 1000;
/** A run this long needs no warm-up either. */
const VERY_LONG_MS = 10_000;
const IDLE_CORES = 0.04;
const IDLE_WAIT_MS_MAX = 600_000;

/** Covers all of the benchmark's child processes: the server, its PostgreSQL and commands. */
export class Meter {
  bytes = 0;
  requests = 0;
  p99Ms: number | undefined;
  /** False while a profiler keeps the server busy. */
  waitsForIdle = true;
  #pids: readonly number[] = [];
  /** Keeps the threads that have exited, so that the total never falls. */
  readonly #threadMs = new Map<string, number>();
  #readCpuMs: () => number = readTotalCpuMs;
  #startMs = 0;

  /** A row calls this after its preparation. */
  reset(): void {
    [this.bytes, this.requests, this.p99Ms] = [0, 0, undefined];
    this.#startMs = this.#readCpuMs();
  }

  /** Includes the background work that the run causes, and the processes that it starts. */
  measureOnce(run: () => Promise<unknown>): Promise<Cost> {
    this.#readCpuMs = readTotalCpuMs;
    return this.#measure(() => run().then(() => this.waitUntilIdle(500)));
  }

  /** Returns the median, which excludes the runs that coincide with background work. */
  async measureRepeatedly(
    run: () => Promise<unknown>,
    cleanUp: () => Promise<void>,
  ): Promise<Cost> {
    this.#readCpuMs = () => this.#readPreciseCpuMs();
    let costs: Cost[] = [];
    let firstCpuMs: number | undefined;
    for (const { runsMin, runsMax, cpuMs } of [WARM_UP, MEASUREMENT]) {
      this.#findProcesses();
      const untilMs = this.#readCpuMs() + cpuMs;
      costs = [];
      while (costs.length < runsMin || (costs.length < runsMax && this.#startMs < untilMs)) {
        const cost = await this.#measure(run).finally(cleanUp);
        if (cost.cpuMs > LONG_MS && firstCpuMs !== undefined) return { ...cost, firstCpuMs };
        if (cost.cpuMs > VERY_LONG_MS) return cost;
        firstCpuMs ??= cost.cpuMs;
        costs.push(cost);
      }
    }
    return { ...(computeMedians(costs) as Cost), firstCpuMs: firstCpuMs ?? 0 };
  }

  /** Waits for a period in which the server is idle. */
  async waitUntilIdle(periodMs: number): Promise<void> {
    if (!this.waitsForIdle) return;
    const deadline = AbortSignal.timeout(IDLE_WAIT_MS_MAX);
    this.#findProcesses();
    while (!deadline.aborted) {
      const beforeMs = this.#readPreciseCpuMs();
      await sleep(periodMs);
      if (this.#readPreciseCpuMs() - beforeMs < periodMs * IDLE_CORES) return;
    }
    throw new TypeError('the server is still busy after ten minutes: find out why with --profile');
  }

  async #measure(run: () => Promise<unknown>): Promise<Cost> {
    this.reset();
    await run();
    const { bytes, requests, p99Ms } = this;
    const cpuMs = Number((this.#readCpuMs() - this.#startMs).toFixed(2));
    return { cpuMs, bytes, requests, ...(p99Ms !== undefined && { p99Ms }) };
  }

  #findProcesses(): void {
    this.#pids = getProcessTree(process.pid).slice(1);
  }

  #readPreciseCpuMs(): number {
    for (const [thread, ms] of readThreadCpuMs(this.#pids)) this.#threadMs.set(thread, ms);
    return this.#threadMs.values().reduce((sum, ms) => sum + ms, 0);
  }
}

/** Counts in steps of 10 ms, but includes the processes that have exited. */
function readTotalCpuMs(): number {
  const all = readCpuSeconds(getProcessTree(process.pid)) * 1000;
  const { user, system } = process.cpuUsage();
  return all - (user + system) / 1000;
}
