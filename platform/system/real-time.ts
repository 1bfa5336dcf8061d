/** The real clock, timers and randomness. They are created here and injected into every component that needs them. */
import { randomBytes } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import type { Clock, Random, Timer, Timers } from '../../core/clock.ts';

export const REAL_CLOCK: Clock = {
  nowMs: () => Date.now(),
  monotonicMs: () => performance.now(),
};

export const REAL_RANDOM: Random = {
  bytes: (count) => new Uint8Array(randomBytes(count)),
  unit: () => randomBytes(4).readUInt32LE(0) / 2 ** 32,
};

/** Timers with a period shorter than this are not aligned, because they are used for in-flight work or elections. */
const IN_STEP_MS_MIN = 100;
const STEP_MS_MAX = 1_000;

export const REAL_TIMERS: Timers = {
  after(delayMs, fire): Timer {
    const timer = setTimeout(fire, delayMs).unref();
    return { cancel: () => clearTimeout(timer) };
  },
  every(periodMs, fire): Timer {
    if (periodMs >= IN_STEP_MS_MIN) return startAlignedTimer(periodMs, fire);
    const timer = setInterval(fire, periodMs).unref();
    return { cancel: () => clearInterval(timer) };
  },
  soon(fire): void {
    setImmediate(fire);
  },
};

/**
 * Aligns the timer to round values of the monotonic clock, so that all of a thread's timers share one wakeup. Waking an
 * idle thread costs more than the work it then does. Because of the alignment, the first period may be up to a second
 * shorter.
 */
function startAlignedTimer(periodMs: number, fire: () => void): Timer {
  const nowMs = performance.now();
  let dueMs = nowMs + periodMs - (nowMs % Math.min(periodMs, STEP_MS_MAX));
  let timer = setTimeout(fired, Math.ceil(dueMs - nowMs)).unref();
  function fired(): void {
    const atMs = performance.now();
    // A timer may fire slightly early, and a late timer does not catch up on missed periods.
    dueMs += periodMs * Math.max(1, Math.round((atMs - dueMs) / periodMs) + 1);
    timer = setTimeout(fired, Math.ceil(dueMs - atMs)).unref();
    fire();
  }
  return { cancel: () => clearTimeout(timer) };
}
