/** Estimates a ratio from measurements that were taken in alternating turns. */

export interface Ratio {
  /** The estimate and its 95% confidence interval. With one turn, the interval is NaN, which JSON prints as null. */
  readonly ratio: number;
  readonly low: number;
  readonly high: number;
  /** The median of the turns' own ratios. */
  readonly median: number;
}

export type Turns = readonly (readonly [value: number, baseline: number])[];

/** The 97.5% quantiles of Student's t for 0 to 5 degrees of freedom. A series approximates the others. */
const T_QUANTILES = [Number.NaN, 12.71, 4.3, 3.18, 2.78, 2.57];

/** For throughput: the ratio of the totals, in which a stall counts in full. The interval uses the delta method. */
export function estimateTotalRatio(turns: Turns): Ratio {
  const meanValue = mean(turns.map(([value]) => value));
  const ratio = meanValue / mean(turns.map(([, baseline]) => baseline));
  return addInterval(
    turns,
    ratio,
    turns.map(([value, baseline]) => (value - ratio * baseline) / meanValue),
  );
}

/** For costs and latencies: the geometric mean of the turns' ratios, so that a slow turn does not outweigh the others. */
export function estimateTypicalRatio(turns: Turns): Ratio {
  const logs = turns.map(([value, baseline]) => Math.log(value / baseline));
  const center = mean(logs);
  return addInterval(
    turns,
    Math.exp(center),
    logs.map((log) => log - center),
  );
}

function addInterval(turns: Turns, ratio: number, relativeErrors: readonly number[]): Ratio {
  const freedom = turns.length - 1;
  const quantile = T_QUANTILES[freedom] ?? 1.96 + 2.37 / freedom + 3.3 / freedom ** 2;
  const margin = Math.exp(
    quantile * Math.sqrt(mean(relativeErrors.map((error) => error ** 2)) / freedom),
  );
  const sorted = turns
    .map(([value, baseline]) => (value === baseline ? 1 : value / baseline))
    .sort((a, b) => a - b);
  const median = mean(sorted.slice(freedom >> 1, (turns.length >> 1) + 1));
  return {
    ratio: round(ratio),
    low: round(ratio / margin),
    high: round(ratio * margin),
    median: round(median),
  };
}

const mean = (values: readonly number[]): number =>
  values.reduce((a, b) => a + b, 0) / values.length;
const round = (value: number): number => Number(value.toFixed(3));
