/** The parts that every lease shares. Leases are timed in SQL, by the database's clock. */
import type { Clock, Timers } from '../../core/clock.ts';
import { ParleyError } from '../../core/errors.ts';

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

interface HoldOptions {
  /** Throws LeaseLostError if another worker has taken over. */
  readonly renew: () => Promise<unknown>;
  readonly renewMs: number;
  /** The work may continue for this long after a successful renewal was sent. Must be shorter than the lease. */
  readonly validMs: number;
  readonly clock: Clock;
  readonly timers: Timers;
}

/** Like `renewWhile`, but calls `onLoss` after a takeover, and also before the lease can expire for lack of renewals. */
export function holdLease<T>(
  { renew, renewMs, validMs, clock, timers }: HoldOptions,
  onLoss: (cause: unknown) => void,
  work: () => Promise<T>,
): Promise<T> {
  let renewedMs = clock.monotonicMs();
  const expiry = timers.every(renewMs, () => {
    if (clock.monotonicMs() - renewedMs > validMs)
      onLoss(
        new ParleyError(
          'BACKEND_UNAVAILABLE',
          'the lease cannot be renewed: check the accounts database',
        ),
      );
  });
  const renewOnce = async (): Promise<void> => {
    const sentMs = clock.monotonicMs();
    try {
      await renew();
      renewedMs = sentMs;
    } catch (thrown) {
      if (thrown instanceof LeaseLostError) onLoss(thrown);
    }
  };
  return renewWhile(timers, renewMs, renewOnce, work).finally(() => expiry.cancel());
}
