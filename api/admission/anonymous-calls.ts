/** Bounds the number and duration of open calls that need no token, such as reflection streams and health watches. */
import type { Timers } from '../../core/clock.ts';
import { retryError } from '../../core/errors.ts';

export interface OpenCall {
  /** Calls back once the transport has released the call. */
  onFinished(done: () => void): void;
  /** Ends the call, even if the client has stopped reading. */
  abort(): void;
}

interface CallLimits {
  /** Names the calls in errors. */
  readonly name: string;
  readonly totalMax: number;
  readonly perAddressMax: number;
  readonly lifetimeMs?: number;
}

export class AnonymousCalls {
  readonly #limits: CallLimits;
  readonly #timers: Timers;
  readonly #byAddress = new Map<string, number>();
  #total = 0;

  constructor(limits: CallLimits, timers: Timers) {
    this.#limits = limits;
    this.#timers = timers;
  }

  /** Call this before reading any message. Throws OVERLOADED. */
  admit(address: string, call: OpenCall): void {
    const { name, totalMax, perAddressMax, lifetimeMs } = this.#limits;
    if (this.#total >= totalMax || (this.#byAddress.get(address) ?? 0) >= perAddressMax)
      throw retryError(
        'OVERLOADED',
        `too many ${name} are open (at most ${perAddressMax} per address and ${totalMax} in total): close some, or retry later`,
      );
    this.#count(address, 1);
    const deadline =
      lifetimeMs === undefined ? undefined : this.#timers.after(lifetimeMs, () => call.abort());
    call.onFinished(() => {
      deadline?.cancel();
      this.#count(address, -1);
    });
  }

  #count(address: string, change: number): void {
    this.#total += change;
    const count = (this.#byAddress.get(address) ?? 0) + change;
    if (count === 0) this.#byAddress.delete(address);
    else this.#byAddress.set(address, count);
  }
}
