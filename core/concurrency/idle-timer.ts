/** A periodic timer that slows to once per second while there is nothing to do, because each wakeup costs CPU time. */
import type { Clock, Timer, Timers } from '../clock.ts';

export const IDLE_PERIOD_MS = 1000;
const IDLE_AFTER_MS = 3000;

interface IdleTimerOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly timers: Timers;
}

export class IdleTimer implements Timer {
  readonly #options: IdleTimerOptions;
  readonly #busyPeriodMs: number;
  readonly #fire: (lateMs: number) => void;
  #timer: Timer | undefined;
  #periodMs = 0;
  #dueMs = Infinity;
  #idleMs = 0;

  /** `fire` receives how late it runs, which reveals stalls of the thread. */
  constructor(options: IdleTimerOptions, periodMs: number, fire: (lateMs: number) => void) {
    this.#options = options;
    this.#busyPeriodMs = periodMs;
    this.#fire = fire;
    this.#restart(periodMs);
  }

  get isIdle(): boolean {
    return this.#periodMs !== this.#busyPeriodMs;
  }

  /** Keeps the timer at its full rate for the next few seconds. */
  wake(): void {
    this.#idleMs = 0;
    if (this.isIdle && this.#timer !== undefined) this.#restart(this.#busyPeriodMs);
  }

  cancel(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #restart(periodMs: number): void {
    const { clock, timers } = this.#options;
    this.#timer?.cancel();
    this.#periodMs = periodMs;
    this.#dueMs = Math.min(this.#dueMs, clock.monotonicMs() + periodMs);
    this.#timer = timers.every(periodMs, () => this.#tick());
  }

  #tick(): void {
    const nowMs = this.#options.clock.monotonicMs();
    const lateMs = nowMs - this.#dueMs;
    this.#idleMs += this.#periodMs;
    if (this.#idleMs > IDLE_AFTER_MS && this.#periodMs < IDLE_PERIOD_MS)
      this.#restart(IDLE_PERIOD_MS);
    this.#dueMs = nowMs + this.#periodMs;
    this.#fire(lateMs);
  }
}
