/**
 * How fast a backup, or its test, copies beside a running server: slowly while people write, so that disk and
 * processors are theirs, and else at full speed. It goes by bytes, so that other programs on the machine hold nothing
 * back.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { REAL_CLOCK } from '../real-time.ts';
import { MINUTE } from '../units.ts';
import { isBusyIn } from './told-busy.ts';

interface PaceParts {
  readonly isBusy: () => boolean;
  readonly monotonicMs: () => number;
  readonly sleep: (ms: number) => Promise<void>;
}

/** 20 MB a second. */
const BUSY_BYTES_PER_MS = 20_000;
/** That doubles in this time, so that the largest backup ends on a server that is never calm. */
const DOUBLING_MS: number = 60 * MINUTE;
/** A small file costs the disk a sync as a large one does. */
const PIECE_BYTES_MIN: number = 64 << 10;

export class Pace {
  readonly #parts: PaceParts;
  #beganMs: number | undefined;
  #restedMs = 0;

  constructor(parts: PaceParts) {
    this.#parts = parts;
  }

  /** Behind each piece that was copied. The time that it took counts as part of the rest. */
  async rest(bytes: number): Promise<void> {
    const { isBusy, monotonicMs, sleep: pause } = this.#parts;
    const nowMs = monotonicMs();
    if (this.#beganMs === undefined) this.#beganMs = this.#restedMs = nowMs;
    const bytesPerMs = BUSY_BYTES_PER_MS * 2 ** ((nowMs - this.#beganMs) / DOUBLING_MS);
    const waitMs = this.#restedMs + Math.max(bytes, PIECE_BYTES_MIN) / bytesPerMs - nowMs;
    if (waitMs > 0 && isBusy()) await pause(waitMs);
    this.#restedMs = monotonicMs();
  }
}

/** Beside the server of this data directory, if one runs. */
export function paceIn(dataDir: string): Pace {
  return new Pace({
    isBusy: () => isBusyIn(dataDir),
    monotonicMs: () => REAL_CLOCK.monotonicMs(),
    sleep: (ms) => sleep(ms),
  });
}
