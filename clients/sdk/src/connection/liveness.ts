/**
 * Detects a server that has gone silent, because a vanished host does not close its connections. An unanswered request
 * triggers a ping, and an unanswered ping ends the connection. A slow network also delays the pong, so the timeout
 * grows with the round-trip time and with the data that is ahead of the pong.
 */
import type { HostPort } from '../host.ts';
import type { ClientFrame } from '../protocol/contract.ts';

interface LivenessOptions {
  readonly host: Pick<HostPort, 'after' | 'monotonicMs'>;
  /** The requests that await a response, oldest first. */
  readonly pending: ReadonlyMap<number, { readonly frame: ClientFrame; readonly sentMs: number }>;
  ping(): void;
  onDead(): void;
}

const STALL_MS = 1_000;
const IDLE_MS = 30_000;
/** The shortest timeout for a ping, which applies while the user is waiting. */
const PONG_MS = 3_000;
const IDLE_PONG_MS = 5_000;
/** The timeout if the pong can be delayed by an unknown amount of data, or by the account's work budget. */
const BUSY_PONG_MS = 15_000;
/** The server disconnects a client that sends nothing for 10 s after a ping, even if that ping is still in transit. */
const REPEAT_MS = 5_000;
/** The slowest supported network, 80 kbit/s. */
const BYTES_PER_MS = 10;
/** The shortest timeout already covers this much data. */
const SMALL_BYTES = 16 * 1024;
/** Other traffic and retransmissions can multiply a mobile network's round-trip time by this much. */
const ROUND_TRIPS = 16;
/** Fewer slow responses may only show that the requests were expensive. */
const SAMPLES_MIN = 3;
const SAMPLES_MAX = 8;
/** A timer that fires this late shows that the device was asleep or busy, so the pong may be waiting to be read. */
const LATE_MS = 500;
/** Timeouts that recur within this period indicate congestion, which reconnecting does not fix. */
const RECURRENCE_MS = 60_000;

export class Liveness {
  readonly #options: LivenessOptions;
  #isRunning = false;
  #reportsDelays = false;
  #heardMs = 0;
  #pingedMs = 0;
  /** Infinity unless a ping is unanswered. */
  #deadlineMs = Infinity;
  #wasLate = false;
  #incomingBytes = 0;
  #transfers = 0;
  #responseTimesMs: number[] = [];
  #timeouts = 0;
  #timedOutMs = -Infinity;
  #timer: { readonly dueMs: number; readonly cancel: () => void } | undefined;

  constructor(options: LivenessOptions) {
    this.#options = options;
  }

  /** `reportsDelays` is true if `progress` frames announce everything that can delay a pong in the server's output. */
  start(reportsDelays: boolean): void {
    this.#isRunning = true;
    this.#reportsDelays = reportsDelays;
    this.#responseTimesMs = [];
    this.#pingedMs = this.#options.host.monotonicMs();
    this.onHeard();
  }

  stop(): void {
    this.#isRunning = false;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  onHeard(): void {
    this.#heardMs = this.#options.host.monotonicMs();
    this.#deadlineMs = Infinity;
    this.#wasLate = false;
    this.#incomingBytes = 0;
    this.schedule();
  }

  /** Records that more data is on its way. `bytes` is the size of the next message, or 0 if it is unknown. */
  onProgress(bytes: number): void {
    this.#incomingBytes = bytes;
    if (this.#isRunning && this.#heardMs - this.#pingedMs >= REPEAT_MS) this.#sendPing();
    this.schedule();
  }

  onResponse(sentMs: number): void {
    if (this.#responseTimesMs.push(this.#heardMs - sentMs) > SAMPLES_MAX)
      this.#responseTimesMs.shift();
  }

  /** A file transfer fills the network's queues, which the connection shares. */
  trackTransfer<T>(transfer: Promise<T>): Promise<T> {
    this.#transfers++;
    return transfer.finally(() => this.#transfers--);
  }

  /** Pings the server now. */
  probe(minimumMs: number = PONG_MS): void {
    if (!this.#isRunning) return;
    const dueMs = this.#options.host.monotonicMs() + this.#getTimeoutMs(minimumMs);
    this.#deadlineMs = Math.min(this.#deadlineMs, dueMs);
    this.#sendPing();
    this.schedule();
  }

  /** Call this after adding a request. A timer that is due too early is kept, so most frames need no new timer. */
  schedule(): void {
    const { host } = this.#options;
    const dueMs = this.#getDueMs();
    if (!this.#isRunning || dueMs >= (this.#timer?.dueMs ?? Infinity)) return;
    this.#timer?.cancel();
    const cancel = host.after(Math.max(0, Math.ceil(dueMs - host.monotonicMs())), () => {
      this.#timer = undefined;
      this.#check();
      this.schedule();
    });
    this.#timer = { dueMs, cancel };
  }

  #getDueMs(): number {
    if (this.#deadlineMs < Infinity) return Math.min(this.#deadlineMs, this.#pingedMs + REPEAT_MS);
    if (this.#incomingBytes > 0) return this.#heardMs + STALL_MS;
    const [oldest] = this.#options.pending.values();
    if (oldest === undefined) return this.#heardMs + IDLE_MS;
    return Math.max(this.#heardMs, oldest.sentMs) + STALL_MS;
  }

  #check(): void {
    const nowMs = this.#options.host.monotonicMs();
    const lateMs = nowMs - this.#getDueMs();
    if (lateMs < 0) return;
    if (this.#deadlineMs === Infinity) {
      if (this.#options.pending.size === 0)
        return this.probe(lateMs > IDLE_PONG_MS ? PONG_MS : IDLE_PONG_MS);
      return this.probe(this.#reportsDelays ? PONG_MS : BUSY_PONG_MS);
    }
    if (nowMs < this.#deadlineMs) return this.#sendPing();
    if (lateMs > LATE_MS && !this.#wasLate) {
      this.#wasLate = true;
      this.#deadlineMs = nowMs + LATE_MS;
      return;
    }
    this.#timeouts = this.#countRecentTimeouts() + 1;
    this.#timedOutMs = nowMs;
    this.stop();
    this.#options.onDead();
  }

  #sendPing(): void {
    this.#pingedMs = this.#options.host.monotonicMs();
    this.#options.ping();
  }

  #countRecentTimeouts(): number {
    return this.#options.host.monotonicMs() - this.#timedOutMs < RECURRENCE_MS ? this.#timeouts : 0;
  }

  #getTimeoutMs(minimumMs: number): number {
    const requests = [...this.#options.pending.values()].map(({ frame }) => frame);
    const bytes = this.#incomingBytes + new TextEncoder().encode(JSON.stringify(requests)).length;
    // The fastest response includes the least processing time.
    const roundTripMs =
      this.#responseTimesMs.length >= SAMPLES_MIN ? Math.min(...this.#responseTimesMs) : 0;
    const isBusy = this.#transfers > 0 || this.#countRecentTimeouts() > 1;
    const delayMs = isBusy ? BUSY_PONG_MS : Math.min(BUSY_PONG_MS, ROUND_TRIPS * roundTripMs);
    return Math.max(minimumMs, delayMs) + Math.max(0, bytes - SMALL_BYTES) / BYTES_PER_MS;
  }
}
