/** Records slow operations on this thread, to help explain later why a message was delayed. */
import type { Clock } from '../clock.ts';

export interface SlowOperation {
  /** A label for the slow operation, chosen by the reporting component. */
  readonly what: string;
  /** Wall clock time. */
  readonly endTimeMs: number;
  readonly tookMs: number;
}

/** Users notice when a message is delayed for longer than this. */
const SLOW_MS = 200;
const KEPT_MAX = 256;

export class SlowLog {
  readonly #clock: Pick<Clock, 'nowMs'>;
  /** Oldest first. */
  #entries: SlowOperation[] = [];

  constructor(clock: Pick<Clock, 'nowMs'>) {
    this.#clock = clock;
  }

  /** Records an operation that has just finished. */
  record(what: string, tookMs: number): void {
    if (tookMs < SLOW_MS) return;
    if (this.#entries.length >= KEPT_MAX) this.#entries = this.#entries.slice(KEPT_MAX / 2);
    this.#entries.push({ what, endTimeMs: this.#clock.nowMs(), tookMs });
  }

  /** Returns the slow operations that overlap this time range. */
  findBetween(fromMs: number, throughMs: number): readonly SlowOperation[] {
    return this.#entries.filter(
      ({ endTimeMs, tookMs }) => endTimeMs >= fromMs && endTimeMs - tookMs <= throughMs,
    );
  }
}
