/** The parts that every lease shares. Leases are timed in SQL, by the database's clock. */
import type { Timers } from '../../core/clock.ts';

/** Thrown when another worker has taken over, because this worker stalled and its lease expired. */
export class LeaseLostError extends Error {}

/** Returns the end time of a lease that starts now. */
export function buildLeaseEnd(leaseMs: number): string {
  return `clock_timestamp() + interval '${leaseMs} ms'`;
}

/** Renews a lease until `work` ends. Renewals never overlap, and the next one repeats a renewal that failed. */
export async function renewWhile<T>(
  timers: Timers,
  everyMs: number,
  renew: () => Promise<unknown>,
  work: () => Promise<T>,
): Promise<T> {
  let renewal: Promise<void> | undefined;
  const end = (): void => (renewal = undefined);
  const timer = timers.every(everyMs, () => void (renewal ??= renew().then(end, end)));
  try {
    return await work();
  } finally {
    timer.cancel();
  }
}
