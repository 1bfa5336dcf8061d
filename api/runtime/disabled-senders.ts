/**
 * Detects when a service publishes on behalf of a disabled or erased user. Enabled senders are cached, so a send
 * normally does not need a lookup, and a periodic poll evicts senders that have since been disabled. While the accounts
 * database is unavailable, cached senders can keep publishing.
 */
import type { Clock, Timer, Timers } from '../../core/clock.ts';
import type { ParleyError } from '../../core/errors.ts';
import { KnownUsers } from './known-users.ts';

interface DisabledSendersOptions {
  readonly findDisabled: (users: readonly Uint8Array[]) => Promise<readonly Uint8Array[]>;
  readonly listDisabledSince: (timeMs: number) => Promise<readonly Uint8Array[]>;
  readonly clock: Clock;
  readonly timers: Timers;
}

const POLL_MS = 1000;
/**
 * Consecutive polls overlap by this much, because clocks differ between nodes and a change is committed some time after
 * it is timestamped.
 */
const OVERLAP_MS = 60_000;

export class DisabledSenders {
  readonly #options: DisabledSendersOptions;
  readonly #enabled: KnownUsers;
  #timer: Timer | undefined;
  #polledMs = 0;
  #isPolling = false;

  constructor(options: DisabledSendersOptions) {
    this.#options = options;
    this.#enabled = new KnownUsers({ findUnknownUsers: options.findDisabled }, options.timers);
  }

  /** Calls back synchronously if the sender is cached. The first call starts the polling. */
  isDisabled(user: Uint8Array, done: (outcome: boolean | ParleyError) => void): void {
    if (this.#timer === undefined) {
      this.#polledMs = this.#options.clock.nowMs();
      this.#timer = this.#options.timers.every(POLL_MS, () => void this.#poll());
    }
    this.#enabled.unknown([user], (outcome) =>
      done(outcome instanceof Error ? outcome : outcome.length > 0),
    );
  }

  isCached(user: Uint8Array): boolean {
    return this.#enabled.has(user);
  }

  stop(): void {
    this.#timer?.cancel();
  }

  async #poll(): Promise<void> {
    if (this.#isPolling) return;
    this.#isPolling = true;
    const { listDisabledSince, clock } = this.#options;
    const nowMs = clock.nowMs();
    try {
      for (const user of await listDisabledSince(this.#polledMs - OVERLAP_MS))
        this.#enabled.remove(user);
      this.#polledMs = nowMs;
    } catch {
      // Ignore the error. The next poll will cover this period too.
    } finally {
      this.#isPolling = false;
    }
  }
}
