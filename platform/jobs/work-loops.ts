/**
 * Runs a task in a loop until stopped. A failure is logged once, and the task is retried in the next iteration. There
 * is no other handling for an unavailable database or shard.
 */
import type { Timers } from '../../core/clock.ts';
import { toParleyError } from '../../core/errors.ts';
import type { LogFields, Logger } from '../../core/observe.ts';
import { Tasks } from '../../core/tasks.ts';
import type { WorkTrigger } from '../database/work-probe.ts';
import { FailureTracker, Watchdog } from './stalls.ts';

interface WorkLoopsOptions {
  /** The name used in logs, such as "erasing accounts". */
  readonly name: string;
  /** Added to every log line. */
  readonly fields?: LogFields;
  /** The number of distinct loops. */
  readonly max: number;
  readonly timers: Timers;
  readonly log: Logger;
}

const AGAIN_MS = 1_000;

export class WorkLoops {
  readonly #options: WorkLoopsOptions;
  readonly #tasks: Tasks;
  readonly #wakers = new Set<() => void>();
  #isStopped = false;

  constructor(options: WorkLoopsOptions) {
    this.#options = options;
    this.#tasks = new Tasks(options);
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  /** `turn` returns how long to wait before the next iteration, or a trigger to wait for. A turn over `limitMs` is a stall. */
  repeat(turn: () => Promise<number | WorkTrigger>, limitMs: number = Infinity): void {
    const watchdog = new Watchdog(this.#options.name, limitMs);
    this.#tasks.run(this.#options.name, () => this.#runLoop(() => watchdog.watch(turn())));
  }

  /** Wakes up any loops that are waiting between iterations. */
  wake(): void {
    for (const wake of this.#wakers) wake();
  }

  /** Waits for any running iterations to finish. The caller is responsible for applying a timeout. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.wake();
    await this.#tasks.stop();
  }

  async #runLoop(turn: () => Promise<number | WorkTrigger>): Promise<void> {
    const { name, fields, log } = this.#options;
    const failures = new FailureTracker(name);
    for (let lastError = ''; !this.#isStopped; ) {
      let wait: number | WorkTrigger = AGAIN_MS;
      try {
        wait = await turn();
        if (lastError !== '') log.info(`${name} resumed`, fields);
        lastError = '';
        failures.clear();
      } catch (thrown) {
        const { message: cause } = toParleyError(thrown);
        if (cause !== lastError && !this.#isStopped)
          log.warn(`${name} is delayed; messaging is not affected`, { ...fields, cause });
        lastError = cause;
        failures.record(cause);
      }
      if ((typeof wait !== 'number' || wait > 0) && !this.#isStopped) await this.#pause(wait);
    }
    failures.clear();
  }

  #pause(wait: number | WorkTrigger): Promise<void> {
    return new Promise((done) => {
      const wake = (): void => {
        timer.cancel();
        this.#wakers.delete(wake);
        done();
      };
      const timer = typeof wait === 'number' ? this.#options.timers.after(wait, wake) : wait(wake);
      this.#wakers.add(wake);
    });
  }
}
