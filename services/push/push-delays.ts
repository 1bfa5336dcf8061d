/** Measures the time from when a message is committed until a push service accepts its notification. */
import { Histogram } from '../../core/monitoring/histogram.ts';
import type { Metered, MetricSample } from '../../core/monitoring/observe.ts';

const BOUNDS_S = [0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 600];

export class PushDelays implements Metered {
  readonly #seconds = new Histogram(BOUNDS_S);

  add(ms: number): void {
    this.#seconds.observe(Math.max(0, ms) / 1000);
  }

  metrics(): readonly MetricSample[] {
    return this.#seconds.samples(
      'parley_push_delay_seconds',
      'Time from message commit until a push service accepted the notification on the first attempt',
    );
  }
}
