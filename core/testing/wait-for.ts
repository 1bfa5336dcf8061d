/** The shared polling helper for tests. Wait for a condition instead of sleeping for a fixed time. */
import { setTimeout as sleep } from 'node:timers/promises';

/** The timeout is generous because it only matters when a test fails, and because CI machines can stall for several seconds. */
const TIMEOUT_MS = 30_000;
const FIRST_INTERVAL_MS = 2;
/** Long enough that checks can make requests without hitting the default rate limit of ten per second. */
const INTERVAL_MS_MAX = 200;
const COSTLY_INTERVAL_MS_MAX = 3000;

type Falsy = false | 0 | '' | null | undefined;

export interface WaitOptions {
  readonly timeoutMs?: number;
  /** A fixed interval between checks. By default, the interval grows from 2 to 200 ms, and is longer after a slow check. */
  readonly intervalMs?: number;
}

/**
 * Calls `check` until it returns a truthy value, and returns that value. An error thrown by `check`
 * ends the wait. `description` names the condition in the timeout error; pass a function to include
 * the state at the time of the failure.
 */
export async function waitFor<T>(
  check: () => T | Falsy | Promise<T | Falsy>,
  description: string | (() => string) = check.toString(),
  { timeoutMs = TIMEOUT_MS, intervalMs }: WaitOptions = {},
): Promise<T> {
  const deadline = performance.now() + timeoutMs;
  for (let pauseMs = FIRST_INTERVAL_MS; ; pauseMs = Math.min(2 * pauseMs, INTERVAL_MS_MAX)) {
    // Read the clock before the check, so that the condition is checked once more after a long stall.
    const checkBegan = performance.now();
    const isLastCheck = checkBegan >= deadline;
    const value = await check();
    if (value) return value;
    if (isLastCheck) {
      const condition = typeof description === 'string' ? description : description();
      throw new Error(`Timed out after ${timeoutMs} ms waiting for: ${condition}`);
    }
    // A check that starts a process or drives a browser must leave CPU time for the work that it is waiting for.
    const checkMs = Math.min(performance.now() - checkBegan, COSTLY_INTERVAL_MS_MAX);
    await sleep(intervalMs ?? Math.max(pauseMs, checkMs));
  }
}

/** Calls `attempt` until it no longer throws, and returns its result. A timeout reports the last error. */
export async function waitForSuccess<T>(
  attempt: () => T | Promise<T>,
  options?: WaitOptions,
): Promise<T> {
  let lastError: unknown;
  const { result } = await waitFor(
    async () => {
      try {
        return { result: await attempt() };
      } catch (error) {
        lastError = error;
        return undefined;
      }
    },
    () => `an attempt to succeed. The last one failed with ${String(lastError)}`,
    options,
  );
  return result;
}
