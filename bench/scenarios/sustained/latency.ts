/** Summarizes delivery latencies. */
import type { Histogram } from '../../load/histogram.ts';
import { toThreeDigits } from './samples.ts';

/** Null without deliveries. */
export type Latency = Readonly<Record<'p50Ms' | 'p99Ms' | 'slowestMs', number | null>>;

export function describeLatency(latencies: Histogram): Latency {
  const getMs = (quantile: number): number | null =>
    latencies.total === 0 ? null : toThreeDigits(latencies.quantileMs(quantile));
  return { p50Ms: getMs(0.5), p99Ms: getMs(0.99), slowestMs: getMs(1) };
}

export function findWorstP99Ms(minutes: readonly Pick<Latency, 'p99Ms'>[]): number | null {
  const worstMs = Math.max(...minutes.map(({ p99Ms }) => p99Ms ?? Infinity));
  return Number.isFinite(worstMs) ? worstMs : null;
}
