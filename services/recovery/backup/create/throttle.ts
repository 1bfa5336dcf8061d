/**
 * Throttles a backup or backup test that runs alongside a server. While users are sending messages, it copies slowly to
 * leave disk and CPU capacity for them. Otherwise it copies at full speed. Throttling is based on bytes, so other
 * programs on the machine do not slow it down.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { REAL_CLOCK } from '../../../../platform/system/real-time.ts';
import { MINUTE } from '../../../../core/units.ts';
import { isServerBusy } from './busy-signal.ts';

interface ThrottleDependencies {
  readonly isBusy: () => boolean;
  readonly monotonicMs: () => number;
  readonly sleep: (ms: number) => Promise<void>;
}

/** 20 MB per second. */
const BUSY_BYTES_PER_MS = 20_000;
/** The rate doubles at this interval, so even the largest backup finishes on a server that is never idle. */
const DOUBLING_MS: number = 60 * MINUTE;
/** Treat each file as at least this large, because a small file needs a disk sync just like a large one. */
const PIECE_BYTES_MIN: number = 64 << 10;

export class Throttle {
  readonly #deps: ThrottleDependencies;
  #startedMs: number | undefined;
  #sleptMs = 0;

  constructor(deps: ThrottleDependencies) {
    this.#deps = deps;
  }

  /** Call this after copying each chunk. The time spent copying counts toward the pause. */
  async wait(bytes: number): Promise<void> {
    const { isBusy, monotonicMs, sleep: pause } = this.#deps;
    const nowMs = monotonicMs();
    if (this.#startedMs === undefined) this.#startedMs = this.#sleptMs = nowMs;
    const bytesPerMs = BUSY_BYTES_PER_MS * 2 ** ((nowMs - this.#startedMs) / DOUBLING_MS);
    const waitMs = this.#sleptMs + Math.max(bytes, PIECE_BYTES_MIN) / bytesPerMs - nowMs;
    if (waitMs > 0 && isBusy()) await pause(waitMs);
    this.#sleptMs = monotonicMs();
  }
}

/** Returns a throttle for copying files while a server may be running on this data directory. */
export function createThrottle(dataDir: string): Throttle {
  return new Throttle({
    isBusy: () => isServerBusy(dataDir),
    monotonicMs: () => REAL_CLOCK.monotonicMs(),
    sleep: (ms) => sleep(ms),
  });
}
