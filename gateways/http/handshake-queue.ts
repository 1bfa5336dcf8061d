/**
 * Orders the TLS handshakes of a port. Node accepts one socket per event loop iteration. If every iteration also ran a
 * handshake, a reconnect storm would wait in the kernel until its clients had given up, and every handshake would be
 * wasted. So the port accepts sockets first, and under a backlog it serves the newest client first, as uWebSockets.js does.
 */
import type { Clock, Timers } from '../../core/clock.ts';

interface HandshakeQueueOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly timers: Pick<Timers, 'soon'>;
}

interface WaitingHandshake {
  readonly sinceMs: number;
  /** Returns false if the client has left. */
  readonly start: () => boolean;
}

const STARTS_PER_ITERATION = 2;
/** While sockets keep arriving, handshakes still run in one of this many iterations. */
const ITERATIONS_PER_START_MAX = 8;
/** The SDK tries another transport if its WebSocket is not open after 2 s. */
const BACKLOG_MS = 1000;
const WAITING_MAX = 16_384;

export class HandshakeQueue {
  readonly #options: HandshakeQueueOptions;
  readonly #waiting: WaitingHandshake[] = [];
  #hasArrival = false;
  #skipped = 0;

  constructor(options: HandshakeQueueOptions) {
    this.#options = options;
  }

  /** Call this for each accepted socket. */
  recordArrival(): void {
    this.#hasArrival = true;
  }

  /** If the queue is full, the oldest entry starts. Its client has usually left by then. */
  add(start: () => boolean): void {
    const { clock, timers } = this.#options;
    if (this.#waiting.push({ sinceMs: clock.monotonicMs(), start }) === 1)
      timers.soon(() => this.#runIteration());
    if (this.#waiting.length > WAITING_MAX) this.#waiting.shift()?.start();
  }

  #runIteration(): void {
    const isAccepting = this.#hasArrival && ++this.#skipped < ITERATIONS_PER_START_MAX;
    this.#hasArrival = false;
    if (!isAccepting) this.#startSome();
    if (this.#waiting.length > 0) this.#options.timers.soon(() => this.#runIteration());
  }

  #startSome(): void {
    this.#skipped = 0;
    const nowMs = this.#options.clock.monotonicMs();
    for (let started = 0; started < STARTS_PER_ITERATION && this.#waiting.length > 0;) {
      const isBacklog = nowMs - (this.#waiting[0]?.sinceMs ?? nowMs) >= BACKLOG_MS;
      const next = isBacklog ? this.#waiting.pop() : this.#waiting.shift();
      if (next?.start() === true) started++;
    }
  }
}
