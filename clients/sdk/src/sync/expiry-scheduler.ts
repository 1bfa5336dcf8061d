/**
 * Decides when messages expire on this device, with one timer for all conversations. The server's clock counts. While
 * the client is offline, it also counts the time that only the wall clock has measured, because the monotonic clock
 * stops during sleep. That estimate can be too late, so sync restores messages that it removed early.
 */
import type { HostPort } from '../host.ts';
import { getExpireTimeMs } from '../log/expiry.ts';
import { type ClockRecord, ServerClock } from '../outbox/server-clock.ts';
import type { Message } from '../protocol/contract.ts';
import type { ResilientStore } from '../storage/resilient-store.ts';
import { under } from '../storage/store-port.ts';

/** Timers pause while the device sleeps, and not every platform signals the wake. */
const WAIT_MS_MAX = 60_000;
/** A difference between two clocks up to this size is measurement error. */
export const CLOCK_ERROR_MS = 5_000;

export interface ExpiryHooks {
  isReady(): boolean;
  /** Reconnects, which fetches the server's time. */
  reconnect(): void;
}

export class ExpiryScheduler {
  readonly #host: HostPort;
  readonly #store: ResilientStore;
  readonly #hooks: ExpiryHooks;
  readonly #listeners = new Set<(nowMs: number) => void>();
  #clock: ServerClock;
  /** True once this tab has heard the server's time. Other tabs rely on the stored record. */
  #hasServerTime = false;
  #nextMs = Infinity;
  #cancelTimer: (() => void) | undefined;
  /** Set while the scheduler runs. */
  #stopSignals: (() => void) | undefined;

  constructor(host: HostPort, store: ResilientStore, hooks: ExpiryHooks) {
    this.#host = host;
    this.#store = store;
    this.#hooks = hooks;
    this.#clock = new ServerClock(host);
  }

  /** Returns 0 until the stored clock has loaded, so that nothing expires by an uncorrected wall clock. */
  nowMs(): number {
    return this.#stopSignals === undefined ? 0 : this.#clock.getLatestMs();
  }

  /** Whether `nowMs` is independent of the wall clock. */
  get isCertain(): boolean {
    return this.#hooks.isReady() && this.nowMs() - this.#clock.nowMs() < CLOCK_ERROR_MS;
  }

  /** Call this again whenever another tab may have stored the server's time. */
  async load(): Promise<void> {
    this.#hasServerTime = false;
    const [pair] = await this.#store.readOwn('meta', under('clock'));
    if (!this.#hasServerTime)
      this.#clock = new ServerClock(this.#host, pair?.value as ClockRecord | undefined);
    this.#setTimer();
  }

  start(): void {
    this.#stopSignals ??= this.#host.onSignal(() => this.check());
    this.#setTimer();
  }

  stop(): void {
    this.#cancelTimer?.();
    this.#stopSignals?.();
    this.#stopSignals = undefined;
  }

  setServerTime(serverMs: number | undefined): void {
    if (serverMs === undefined) return;
    this.#hasServerTime = true;
    this.#clock.update(serverMs);
    this.#setTimer();
  }

  /** Listeners run when the earliest scheduled time has passed, and must then schedule their next time again. */
  subscribe(fn: (nowMs: number) => void): () => void {
    this.#listeners.add(fn);
    return () => this.#listeners.delete(fn);
  }

  schedule(timeMs: number = Infinity): void {
    if (timeMs >= this.#nextMs) return;
    this.#nextMs = timeMs;
    this.#setTimer();
  }

  watch(messages: Iterable<Message | undefined>): void {
    for (const message of messages) this.schedule(getExpireTimeMs(message));
  }

  /** Reconnects if the device has slept or its clock was changed, because only the server can tell which. */
  confirmTime(): void {
    if (this.#hasServerTime && this.#hooks.isReady() && !this.isCertain) this.#hooks.reconnect();
  }

  check(): void {
    const nowMs = this.nowMs();
    if (nowMs >= this.#nextMs) {
      this.#nextMs = Infinity;
      this.confirmTime();
      for (const fn of [...this.#listeners]) fn(nowMs);
    }
    this.#setTimer();
  }

  #setTimer(): void {
    this.#cancelTimer?.();
    if (this.#stopSignals === undefined || this.#nextMs === Infinity) return;
    const waitMs = Math.min(Math.max(0, Math.ceil(this.#nextMs - this.nowMs())), WAIT_MS_MAX);
    this.#cancelTimer = this.#host.after(waitMs, () => this.check());
  }
}
