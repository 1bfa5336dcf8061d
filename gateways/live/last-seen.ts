/**
 * Records when this gateway last saw users and their devices: when connections open and close, and on HTTP requests.
 * Updates are sent to the identity service in batches, at most once per minute per device, except when the device
 * disconnects. Updates that cannot be sent are dropped, and nothing waits for them.
 *
 * Limitation: a process that is killed does not report that its connections ended. A process that shuts down cleanly reports
 * this in `flush`.
 */
import { BoundedMap } from '../../core/collections/bounded-map.ts';
import type { Clock, Timers } from '../../core/clock.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import type { IdentityPort, LastSeenUpdate } from '../../api/routines/ports.ts';
import type { Caller } from '../../api/methods/caller.ts';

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
  readonly #pending = new Map<string, LastSeenUpdate>();
  readonly #reportedMs = new BoundedMap<string, number>(REMEMBERED_MAX);
  #isScheduled = false;

  constructor(options: LastSeenOptions) {
    this.#options = options;
  }

  touch(caller: Caller): void {
    const reportedMs = this.#reportedMs.get(caller.deviceId) ?? -Infinity;
    if (this.#options.clock.monotonicMs() - reportedMs >= SEEN_AGAIN_MS) this.#enqueue(caller);
  }

  left(caller: Caller): void {
    this.#enqueue(caller);
  }

  #enqueue({ userId, deviceId }: Caller): void {
    const { clock, timers } = this.#options;
    if (this.#pending.size >= WAITING_MAX && !this.#pending.has(deviceId)) return;
    this.#pending.set(deviceId, { userId, deviceId, timeMs: clock.nowMs() });
    this.#reportedMs.set(deviceId, clock.monotonicMs());
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    timers.after(SEEN_BATCH_MS, () => void this.flush());
  }

  #dropExpired(): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const [deviceId, reportedMs] of this.#reportedMs) {
      if (nowMs - reportedMs < SEEN_AGAIN_MS) break;
      this.#reportedMs.delete(deviceId);
    }
  }

  /** Reports all pending updates immediately. Never rejects. */
  async flush(): Promise<void> {
    this.#isScheduled = false;
    const seen = [...this.#pending.values()];
    this.#pending.clear();
    if (seen.length === 0) return;
    this.#dropExpired();
    await this.#options.identity.recordSeen(seen).catch((cause: unknown) => {
      this.#options.log.debug('failed to record last-seen times', { cause: String(cause) });
    });
  }
}
