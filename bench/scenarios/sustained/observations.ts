/** The counts of the `sustained` generators, and the merging of their results. */
import { Histogram } from '../../load/histogram.ts';

export const NO_COUNTS = {
  messages: 0,
  deliveries: 0,
  offlineRecipients: 0,
  notifications: 0,
  presenceUpdates: 0,
  reconnects: 0,
  refreshes: 0,
  searches: 0,
  incomplete: 0,
  notFound: 0,
  attempts: 0,
  refused: 0,
  closed: 0,
  failedRequests: 0,
};

export type Counts = typeof NO_COUNTS;
export type Causes = Record<string, number>;

export interface Observations {
  readonly counts: Counts;
  /** Failed requests and closed connections. */
  readonly failures: Causes;
  /** Connection attempts, refreshes and requests that had to be repeated. */
  readonly retries: Causes;
  /** The devices that are connected and have caught up. */
  readonly online: number;
  /** Unlike the counts, this and `pauseMs` cover only the time since the previous observations. */
  readonly latencies: { readonly counts: readonly number[] };
  /** The generator's longest event loop delay. */
  readonly pauseMs: number;
}

export interface MergedObservations extends Observations {
  readonly latencies: Histogram;
}

export function mergeObservations(all: readonly Observations[]): MergedObservations {
  const latencies = new Histogram();
  for (const one of all) latencies.merge(one.latencies);
  return {
    counts: { ...NO_COUNTS, ...addFields(all.map(({ counts }) => counts)) },
    failures: addFields(all.map(({ failures }) => failures)),
    retries: addFields(all.map(({ retries }) => retries)),
    online: all.reduce((sum, { online }) => sum + online, 0),
    latencies,
    pauseMs: Math.max(0, ...all.map(({ pauseMs }) => pauseMs)),
  };
}

/** Returns the fields that have increased, with their exact increase. */
export function subtractFields(before: Readonly<Causes>, after: Readonly<Causes>): Causes {
  const entries = Object.entries(after).map(([key, value]) => [key, value - (before[key] ?? 0)]);
  return Object.fromEntries(entries.filter(([, increase]) => increase !== 0)) as Causes;
}

function addFields(records: readonly Readonly<Causes>[]): Causes {
  const sums: Causes = {};
  for (const [key, value] of records.flatMap((record) => Object.entries(record)))
    sums[key] = (sums[key] ?? 0) + value;
  return sums;
}
