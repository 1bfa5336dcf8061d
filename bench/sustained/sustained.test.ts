import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { Histogram } from '../histogram.ts';
import { endMinute, findWorstP99Ms } from './sustained.ts';

describe('a minute of the sustained benchmark', () => {
  function createStalledWorkload(): Parameters<typeof endMinute>[0] {
    const latencies = new Histogram();
    return {
      takeLatencies: () => new Histogram(latencies.counts),
      finish: async () => {
        await Promise.resolve();
        latencies.add(5e6);
        return 2;
      },
    };
  }

  it('includes the deliveries that arrive after the run, if it is the last', async () => {
    const { latency, lost } = await endMinute(createStalledWorkload(), true);
    assert.deepEqual([Math.floor(Number(latency.p99Ms) / 1000), lost], [5, 2]);
  });

  it('has no latency without deliveries, and then neither has the run', async () => {
    const { latency } = await endMinute(createStalledWorkload(), false);
    assert.deepEqual(latency, { p50Ms: null, p99Ms: null, slowestMs: null });
    assert.equal(findWorstP99Ms([{ p99Ms: 7 }, latency]), null);
    assert.equal(findWorstP99Ms([{ p99Ms: 7 }, { p99Ms: 9 }]), 9);
  });
});
