/**
 * Time, timers and randomness, which parts are given and never take from the platform. Pure rooms get them as
 * arguments or events; only server/ makes the real ones, only tests/sim the virtual ones.
 */
export interface Clock {
  /** Wall clock, ms since 1970 UTC. May jump; never used to measure a duration. */
  nowMs(): number;
  /** Monotonic ms with an arbitrary origin. Never falls. */
  monotonicMs(): number;
}

/** A running timer. `cancel` is idempotent; a cancelled timer never fires. */
export interface Timer {
  cancel(): void;
}

export interface Timers {
  /** Runs `fire` once after at least `delayMs`. Does not keep the process alive by itself. */
  after(delayMs: number, fire: () => void): Timer;
  /** Runs `fire` every `periodMs` until cancelled. The first period may be shorter; missed ones are not made up for. */
  every(periodMs: number, fire: () => void): Timer;
  /** Runs `fire` in a later turn of the loop, before any timer. */
  soon(fire: () => void): void;
}

export interface Random {
  /** `count` unpredictable bytes. */
  bytes(count: number): Uint8Array;
  /** Uniform in [0, 1). */
  unit(): number;
}

/**
 * How long to wait for the next look of a kind that comes each `periodMs`: until a round time, at which the thread's
 * other timers fire as well.
 */
export function untilRoundMs(clock: Pick<Clock, 'monotonicMs'>, periodMs: number): number {
  const leftMs = Math.ceil(periodMs - (clock.monotonicMs() % periodMs));
  // The timer of this very look may have fired a little early.
  return leftMs <= EARLY_MS_MAX ? leftMs + periodMs : leftMs;
}

const EARLY_MS_MAX = 2;

/**
 * Stamps of rows rise, except when a clock that ran ahead is put right. If it was ahead by more than this,
 * stamps fall; by less, they stand still until the clock has caught up with them.
 */
export const STAMPS_FALL_MS_MIN = 60_000;
