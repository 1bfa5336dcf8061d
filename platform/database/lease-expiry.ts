/** Decides in SQL, by the database's clock, whether a lease has ended. */
import { CLOCK_CORRECTION_MS_MIN } from '../../core/clock.ts';

/**
 * Returns a condition on the lease's end time in `column`. A lease that ends too far ahead was granted before the clock
 * was set back. It counts as expired, because a dead holder would otherwise block the work until the clock catches up.
 */
export function buildExpiryCheck(column: string, leaseMs: number): string {
  const latest = `clock_timestamp() + interval '${leaseMs + CLOCK_CORRECTION_MS_MIN} ms'`;
  return `(${column} < clock_timestamp() or (${column} > ${latest} and isfinite(${column})))`;
}
