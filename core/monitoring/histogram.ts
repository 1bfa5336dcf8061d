/** A histogram in Prometheus format, where each bucket counts all values at or below its bound. */
import type { MetricSample } from './observe.ts';

/**
 * Bucket bounds for user-to-user latency, in seconds. The resolution is finer around 0.1, which is the target maximum
 * for delivery latency.
 */
export const DELAY_BOUNDS_S: readonly number[] = [
  0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2, 5, 10, 30, 60,
];

export class Histogram {
  readonly #bounds: readonly number[];
  /** The number of values in each bucket, not including lower buckets. The last element counts values above the highest bound. */
  readonly #counts: Float64Array;
  #sum = 0;

  /** `bounds` must be in ascending order. */
  constructor(bounds: readonly number[]) {
    this.#bounds = bounds;
    this.#counts = new Float64Array(bounds.length + 1);
  }

  /** The number of values in each bucket, not including lower buckets. */
  get counts(): readonly number[] {
    return [...this.#counts];
  }

  observe(value: number): void {
    const bounds = this.#bounds;
    let i = 0;
    while (i < bounds.length && value > (bounds[i] ?? 0)) i++;
    this.#counts[i] = (this.#counts[i] ?? 0) + 1;
    this.#sum += value;
  }

  samples(
    name: string,
    help: string,
    labels: Readonly<Record<string, string>> = {},
  ): readonly MetricSample[] {
    const sample = (part: string, value: number, more = {}): MetricSample => ({
      name: `${name}_${part}`,
      kind: 'histogram',
      help,
      value,
      labels: { ...labels, ...more },
    });
    let count = 0;
    const buckets = Array.from(this.#counts, (own, i) => {
      count += own;
      return sample('bucket', count, { le: String(this.#bounds[i] ?? '+Inf') });
    });
    return [...buckets, sample('count', count), sample('sum', this.#sum)];
  }
}
