/** Combines the samples of all nodes into the points of a plot. */
import { DELAY_BOUNDS_S } from '../../../core/monitoring/histogram.ts';
import type { Fields } from '../../../proto/codec.ts';
import type { UsagePoint } from '../../../proto/gen/parley/admin/v1/workspace_pb.ts';

export interface UsageSample {
  readonly timeMs: number;
  /** The number of sends in each latency bucket of DELAY_BOUNDS_S. */
  readonly sendCounts: readonly number[];
  /** A count for the whole cluster, so samples must not be added up. */
  readonly activeUsers: number | undefined;
}

const PERCENTILE = 0.95;

export function toUsagePoint(timeMs: number, samples: readonly UsageSample[]): Fields<UsagePoint> {
  if (samples.length === 0) return { timeMs };
  const counts: number[] = [];
  for (const { sendCounts } of samples)
    for (const [i, count] of sendCounts.entries()) counts[i] = (counts[i] ?? 0) + count;
  const messages = counts.reduce((sum, count) => sum + count, 0);
  const users = samples.flatMap(({ activeUsers }) => activeUsers ?? []);
  let seen = 0;
  const bucket = counts.findIndex((count) => (seen += count) >= messages * PERCENTILE);
  const boundS = DELAY_BOUNDS_S[bucket] ?? Math.max(...DELAY_BOUNDS_S);
  return {
    timeMs,
    messages,
    ...(users.length > 0 && { activeUsers: Math.max(...users) }),
    ...(messages > 0 && { latencyMs: Math.ceil(boundS * 1000) }),
  };
}
