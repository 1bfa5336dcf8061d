/**
 * Throttles background work while the node is busy with sends. Load is measured by how many rows the local store
 * appends. A saturated CPU lowers the thresholds, but other programs on the machine cannot cause throttling on their own.
 */
import { existsSync, readFileSync } from 'node:fs';
import type { Clock, Timers } from '../../../core/clock.ts';

/** The time that the machine's cores have spent since it started. */
interface CpuTimes {
  readonly idleMs: number;
  readonly totalMs: number;
}

interface BackgroundThrottleOptions {
  /** Returns the number of rows that the node's store has appended so far, or 0 if the node does not have a store. */
  readonly getRowCount: () => Promise<number>;
  readonly getCpuTimes: () => CpuTimes;
  readonly cores: number;
  readonly clock: Clock;
  readonly timers: Timers;
}

/** Work is not throttled at or below this many rows per second per core. */
const CALM_ROWS = 2_000;
/** At or above this rate, background work is limited to its minimum share. Between the two thresholds, the share decreases linearly. */
const FULL_ROWS = 3_500;
/** With less idle time than this, the CPU is saturated and each row counts `SATURATED_WEIGHT` times. */
const SATURATED_IDLE_SHARE = 0.15;
const SATURATED_WEIGHT = 3;
const SHARE_MIN = 1 / 40;
/**
 * The minimum period over which the rate is measured. It is also the longest that a pause can continue after sends have
 * stopped.
 */
const SAMPLE_MS = 250;
const REST_MS_MAX = 30_000;

export class BackgroundThrottle {
  readonly #options: BackgroundThrottleOptions;
  #lastSample: { readonly rows: number; readonly atMs: number } | undefined;
  #lastCpuTimes: CpuTimes | undefined;
  #share = 1;
  #isStopped = false;
  /** The total time spent paused. */
  restedMs = 0;

  constructor(options: BackgroundThrottleOptions) {
    this.#options = options;
  }

  /** Call this after each unit of work, passing in how long it took. Never rejects. */
  async pause(workedMs: number): Promise<void> {
    const { clock, timers } = this.#options;
    const beganMs = clock.monotonicMs();
    while (!this.#isStopped) {
      await this.#sampleLoad();
      const dueMs = Math.min(workedMs / this.#share - workedMs, REST_MS_MAX);
      const waitMs = Math.min(Math.round(beganMs + dueMs - clock.monotonicMs()), SAMPLE_MS);
      if (waitMs <= 0) return;
      await new Promise<void>((done) => timers.after(waitMs, done));
      this.restedMs += waitMs;
    }
  }

  /** Ends the current pause at its next check, and skips all later pauses. */
  stop(): void {
    this.#isStopped = true;
  }

  async #sampleLoad(): Promise<void> {
    const { clock, cores } = this.#options;
    const before = this.#lastSample;
    if (before !== undefined && clock.monotonicMs() - before.atMs < SAMPLE_MS) return;
    // If the store is still starting, it is not accepting sends, so assume that the row count has not changed.
    const rows = await this.#options.getRowCount().catch(() => before?.rows ?? 0);
    const atMs = clock.monotonicMs();
    this.#lastSample = { rows, atMs };
    if (before === undefined) return;
    const rate = ((rows - before.rows) * 1000) / (atMs - before.atMs) / cores;
    const weight = this.#sampleSaturation(rate) ? SATURATED_WEIGHT : 1;
    const share = (FULL_ROWS - rate * weight) / (FULL_ROWS - CALM_ROWS);
    this.#share = Math.min(1, Math.max(SHARE_MIN, share));
  }

  /** Reads the CPU times only at rates at which they matter. */
  #sampleSaturation(rate: number): boolean {
    const before = this.#lastCpuTimes;
    const now = rate * SATURATED_WEIGHT > CALM_ROWS ? this.#options.getCpuTimes() : undefined;
    this.#lastCpuTimes = now;
    if (before === undefined || now === undefined) return false;
    return now.idleMs - before.idleMs < (now.totalMs - before.totalMs) * SATURATED_IDLE_SHARE;
  }
}

/** Returns zeros outside Linux. `os.cpus()` is portable, but can block for half a second on a large host. */
export function getCpuTimes(): CpuTimes {
  const text = existsSync('/proc/stat') ? readFileSync('/proc/stat', 'latin1') : '';
  // The columns count ticks of 10 ms: user, nice, system, idle, iowait, irq, softirq and steal.
  const times = text
    .split(/\s+/, 9)
    .slice(1)
    .map((ticks) => 10 * Number(ticks));
  return {
    idleMs: (times[3] ?? 0) + (times[4] ?? 0),
    totalMs: times.reduce((sum, ms) => sum + ms, 0),
  };
}
