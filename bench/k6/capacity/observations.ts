/**
 * The measurements of one period. Every field is a sum, so the results of virtual users and of machines merge exactly,
 * and percentiles are calculated only afterwards.
 */
import { Histogram } from '../../load/histogram.ts';

export type Tally = Record<string, number>;

export type CountName =
  | 'messages'
  | 'deliveries'
  | 'reconnects'
  | 'refreshes'
  | 'searches'
  | 'lost'
  | 'closed'
  | 'failedRequests'
  /** Users who should have been connected. */
  | 'offline'
  /** Virtual users that ran for the whole period. */
  | 'finished';

export interface Observations {
  readonly counts: Partial<Record<CountName, number>>;
  /** The nonempty buckets of the histogram of delivery latencies. */
  readonly latency: Tally;
  /** The same for the delay of k6's own timers. */
  readonly lag: Tally;
  /** Error messages, including those of attempts that succeeded when they were repeated. */
  readonly causes: Tally;
}

export function mergeObservations(all: readonly Observations[]): Observations {
  return {
    counts: addTallies(all.map(({ counts }) => counts)),
    latency: addTallies(all.map(({ latency }) => latency)),
    lag: addTallies(all.map(({ lag }) => lag)),
    causes: addTallies(all.map(({ causes }) => causes)),
  };
}

export function addTo(tally: Tally, key: string | number, count = 1): void {
  tally[key] = (tally[key] ?? 0) + count;
}

/** Returns the upper bound of the quantile's bucket, or undefined if the histogram is empty. */
export function getQuantileMs(buckets: Tally, quantile: number): number | undefined {
  const entries = Object.entries(buckets);
  if (entries.length === 0) return undefined;
  const counts = Array.from(
    { length: 1 + Math.max(...entries.map(([bucket]) => Number(bucket))) },
    (_, bucket) => buckets[bucket] ?? 0,
  );
  return new Histogram(counts).quantileMs(quantile);
}

function addTallies(tallies: readonly Tally[]): Tally {
  const sums: Tally = {};
  for (const tally of tallies)
    for (const [key, count] of Object.entries(tally)) addTo(sums, key, count);
  return sums;
}
