/** Tracks who is using a node, so that a backend is paced only when its work would delay someone else. */
import { BUILT_IN, type ApplicationId } from '../../core/rules/application.ts';
import type { Clock } from '../../core/clock.ts';

/** Long enough for a slow request, such as a sign-in, and for the request that usually follows it. */
export const ACTIVE_MS = 500;

export class NodeActivity {
  /** The gateway threads record their clients' requests here. The monotonic clock is the same on all threads. */
  readonly memory: SharedArrayBuffer;
  readonly #clock: Clock;
  readonly #clientsUntilMs: Float64Array;
  #lastBackend: ApplicationId = BUILT_IN;
  #lastBackendUntilMs = 0;
  #otherBackendsUntilMs = 0;

  constructor(
    clock: Clock,
    memory: SharedArrayBuffer = new SharedArrayBuffer(Float64Array.BYTES_PER_ELEMENT),
  ) {
    this.#clock = clock;
    this.memory = memory;
    this.#clientsUntilMs = new Float64Array(memory);
  }

  /** Records a send or a call. Pings, polls and receipts do not count, because nobody waits for them. */
  recordClient(nowMs: number = this.#clock.monotonicMs()): void {
    const untilMs = Math.floor(nowMs) + ACTIVE_MS;
    if (untilMs > (this.#clientsUntilMs[0] ?? 0)) this.#clientsUntilMs[0] = untilMs;
  }

  /** Only the main thread tracks backends. */
  recordBackend(application: ApplicationId): void {
    if (application !== this.#lastBackend) this.#otherBackendsUntilMs = this.#lastBackendUntilMs;
    this.#lastBackend = application;
    this.#lastBackendUntilMs = this.#clock.monotonicMs() + ACTIVE_MS;
  }

  /** Returns true if no client and no other application's backend is active. */
  isAlone(application: ApplicationId): boolean {
    const backendsUntilMs =
      application === this.#lastBackend ? this.#otherBackendsUntilMs : this.#lastBackendUntilMs;
    return this.#clock.monotonicMs() >= Math.max(backendsUntilMs, this.#clientsUntilMs[0] ?? 0);
  }
}
