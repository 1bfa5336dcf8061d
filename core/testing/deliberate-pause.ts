import { setTimeout as sleep } from 'node:timers/promises';

/**
 * A sleep that is part of the test scenario, such as the duration of a fault, the interval between requests or the
 * lifetime of a real token. The test must still pass if the sleep takes much longer than requested. To wait for
 * something to happen, use `waitFor` instead. `reason` is only there to document the call.
 */
export async function deliberatePause(ms: number, reason: string): Promise<void> {
  if (reason.trim() === '') throw new TypeError('deliberatePause needs a reason');
  await sleep(ms);
}
