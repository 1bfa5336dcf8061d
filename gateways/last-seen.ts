/**
 * Records when this gateway last saw users and their devices: when connections open and close, and on HTTP requests.
 * Updates are sent to the identity service in batches, at most once per minute per device, except when the device
 * disconnects. Updates that cannot be sent are dropped, and nothing waits for them.
 *
 * LIMIT: a process that is killed does not report that its connections ended. A process that shuts down cleanly reports
 * this in `settled`.
 */
import type { Clock, Timers } from '../core/clock.ts';
import type { Logger } from '../core/observe.ts';
import type { IdentityPort, Sighting } from './ports.ts';
import type { Caller } from './api/caller.ts';

export const SEEN_BATCH_MS = 1000;
const SEEN_AGAIN_MS = 60_000;
const WAITING_MAX = 10_000;
const REMEMBERED_MAX = 100_000;

interface LastSeenOptions {
  readonly identity: Pick<IdentityPort, 'recordSeen'>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

export class LastSeen {
  readonly #options: LastSeenOptions;
  /** Keyed by device. */
  readonly #waiting = new Map<string, Sighting>();
  readonly #toldMs = new Map<string, number>();
  #isArmed = false;

  constructor(options: LastSeenOptions) {
    this.#options = options;
  }

  saw(caller: Caller): void {
    const toldMs = this.#toldMs.get(caller.deviceId) ?? -Infinity;
    if (this.#options.clock.monotonicMs() - toldMs >= SEEN_AGAIN_MS) this.#note(caller);
  }

  left(caller: Caller): void {
    this.#note(caller);
  }

  #note({ userId, deviceId }: Caller): void {
    const { clock, timers } = this.#options;
    if (this.#waiting.size >= WAITING_MAX && !this.#waiting.has(deviceId)) return;
    this.#waiting.set(deviceId, { userId, deviceId, timeMs: clock.nowMs() });
    if (this.#toldMs.size >= REMEMBERED_MAX) this.#toldMs.clear();
    this.#toldMs.set(deviceId, clock.monotonicMs());
    if (this.#isArmed) return;
    this.#isArmed = true;
    timers.after(SEEN_BATCH_MS, () => void this.settled());
  }

  /** Reports all pending updates immediately. Never rejects. */
  async settled(): Promise<void> {
    this.#isArmed = false;
    const seen = [...this.#waiting.values()];
    this.#waiting.clear();
    if (seen.length === 0) return;
    await this.#options.identity.recordSeen(seen).catch((cause: unknown) => {
      this.#options.log.debug('failed to record last-seen times', { cause: String(cause) });
    });
  }
}
