/** Tracks the outages of a service that has a harmless probe. Only the probe opens the breaker, so bad items never do. */
import type { Clock, Timer, Timers } from '../../core/clock.ts';
import { type ParleyError, toParleyError } from '../../core/errors.ts';
import { CircuitBreaker } from './circuit-breaker.ts';

interface ProbedServiceOptions {
  /** Rejects if the service is unavailable, and must have its own deadline. */
  readonly probe: () => Promise<void>;
  /** The longest pause between probes during an outage. */
  readonly waitMsMax: number;
  readonly clock: Clock;
  readonly timers: Timers;
}

const PROBE = 'probe';

export class ProbedService {
  readonly #options: ProbedServiceOptions;
  readonly #breaker: CircuitBreaker;
  readonly #listeners: ((outage: ParleyError | undefined) => void)[] = [];
  #outage: ParleyError | undefined;
  #probing: Promise<void> | undefined;
  #retry: Timer | undefined;
  #isStopped = false;

  constructor(options: ProbedServiceOptions) {
    this.#options = options;
    this.#breaker = new CircuitBreaker(options.clock, options.waitMsMax);
  }

  /** The last probe's error, or undefined if no outage is known. */
  get outage(): ParleyError | undefined {
    return this.#outage;
  }

  /** Calls `listener` when an outage begins or ends. */
  onChange(listener: (outage: ParleyError | undefined) => void): void {
    this.#listeners.push(listener);
  }

  /** Call this after a failure. Probes unless an outage is already known, and returns `outage`. */
  async check(): Promise<ParleyError | undefined> {
    if (!this.#breaker.isOpen && !this.#isStopped) await (this.#probing ??= this.#probe());
    return this.#outage;
  }

  stop(): void {
    this.#isStopped = true;
    this.#retry?.cancel();
  }

  async #probe(): Promise<void> {
    const { probe, timers } = this.#options;
    const breaker = this.#breaker;
    const wasOpen = breaker.isOpen;
    const end = breaker.begin(PROBE);
    this.#outage = await probe().then(() => undefined, toParleyError);
    end(this.#outage === undefined ? 'ok' : 'outage');
    this.#probing = undefined;
    if (this.#isStopped) return;
    if (breaker.isOpen)
      this.#retry = timers.after(breaker.getWaitMs(PROBE), () => void this.#probe());
    if (breaker.isOpen !== wasOpen) for (const listener of this.#listeners) listener(this.#outage);
  }
}
