import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { Histogram } from '../../core/monitoring/histogram.ts';
import { counter, gauge } from '../../core/monitoring/observe.ts';
import { MetricsPage, formatSamples } from './metrics.ts';

describe('the metrics page', () => {
  it('reports process metrics under both the standard names and the released names', async () => {
    const text = await new MetricsPage(() => Promise.resolve([])).render();
    for (const name of ['process_cpu_seconds_total', 'nodejs_heap_size_used_bytes'])
      for (const prefix of ['', 'parley_process_'])
        assert.match(text, new RegExp(`^# TYPE ${prefix}${name} \\w+\\n${prefix}${name} \\d`, 'm'));
  });

  it('sums the values from several threads and writes histograms in Prometheus format', async () => {
    const [first, second] = [new Histogram([0.1, 1]), new Histogram([0.1, 1])];
    for (const seconds of [0.05, 0.1, 0.7]) first.observe(seconds);
    second.observe(4);
    const of = (histogram: Histogram) => histogram.samples('wait_seconds', 'Waits', { to: 'log' });
    const text = await formatSamples([
      counter('sends_total', 'Sends', 2),
      ...of(first),
      counter('sends_total', 'Sends', 3),
      ...of(second),
      gauge('users', 'Users', 7),
    ]);
    assert.match(text, /# TYPE sends_total counter\nsends_total 5\n/);
    assert.match(text, /# TYPE users gauge\nusers 7\n/);
    assert.ok(
      text.endsWith(`
# HELP wait_seconds Waits
# TYPE wait_seconds histogram
wait_seconds_bucket{to="log",le="0.1"} 2
wait_seconds_bucket{to="log",le="1"} 3
wait_seconds_bucket{to="log",le="+Inf"} 4
wait_seconds_count{to="log"} 4
wait_seconds_sum{to="log"} 4.85
`),
      text,
    );
  });
});
