/**
 * This device's estimate of the server's time. A phone's wall clock may be off by days and may be corrected at any
 * moment, so the estimate is the last known server time plus the monotonic time elapsed since then. After a restart,
 * only the wall clock is available, so it is adjusted by its last measured offset from the server. The estimate never
 * goes backward.
 */
import type { HostPort } from '../host.ts';

/** The state that is persisted across restarts. */
export interface ClockRecord {
  readonly serverMs: number;
  readonly wallMs: number;
}

export class ServerClock {
  readonly #host: Pick<HostPort, 'nowMs' | 'monotonicMs'>;
  #serverMs: number;
  #monotonicMs: number;
  #wallMs: number;

  constructor(host: Pick<HostPort, 'nowMs' | 'monotonicMs'>, record?: ClockRecord) {
    this.#host = host;
    const wallMs = (this.#wallMs = host.nowMs());
    this.#monotonicMs = host.monotonicMs();
    this.#serverMs =
      record === undefined ? wallMs : record.serverMs + Math.max(0, wallMs - record.wallMs);
  }

  nowMs(): number {
    return this.#serverMs + this.#host.monotonicMs() - this.#monotonicMs;
  }

  /** Like `nowMs`, but includes sleep, which the monotonic clock can miss. Too late if the wall clock was set forward. */
  getLatestMs(): number {
    return Math.max(this.nowMs(), this.#serverMs + this.#host.nowMs() - this.#wallMs);
  }

  /** Records a time reported by the server. */
  update(serverMs: number): ClockRecord {
    this.#serverMs = serverMs;
    this.#monotonicMs = this.#host.monotonicMs();
    this.#wallMs = this.#host.nowMs();
    return { serverMs, wallMs: this.#wallMs };
  }
}
