import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { DEFAULT_USAGE, peakRatePerUser } from '../../../cli/capacity/usage-profile.ts';
import { Histogram } from '../../load/histogram.ts';
import { endMinute } from './generators.ts';
import { describeLatency, findWorstP99Ms } from './latency.ts';
import { mergeObservations, NO_COUNTS, subtractFields, type Observations } from './observations.ts';
import { getRates } from './rates.ts';

describe('a minute of the sustained benchmark', () => {
  function createStalledGenerators(): Parameters<typeof endMinute>[0] {
    const latencies = new Histogram();
    return {
      observe: () =>
        Promise.resolve({ ...mergeObservations([]), latencies: new Histogram(latencies.counts) }),
      finish: async () => {
        await Promise.resolve();
        latencies.add(5e6);
        return 2;
      },
    };
  }

  it('includes the deliveries that arrive after the run, if it is the last', async () => {
    const { latencies, lost } = await endMinute(createStalledGenerators(), true);
    assert.deepEqual([Math.floor(Number(describeLatency(latencies).p99Ms) / 1000), lost], [5, 2]);
  });

  it('has no latency without deliveries, and then neither has the run', async () => {
    const latency = describeLatency((await endMinute(createStalledGenerators(), false)).latencies);
    assert.deepEqual(latency, { p50Ms: null, p99Ms: null, slowestMs: null });
    assert.equal(findWorstP99Ms([{ p99Ms: 7 }, latency]), null);
    assert.equal(findWorstP99Ms([{ p99Ms: 7 }, { p99Ms: 9 }]), 9);
  });
});

describe('the observations of several generators', () => {
  function observe(
    deliveries: number,
    latencyUs: number,
    more: Partial<Observations>,
  ): Observations {
    const latencies = new Histogram();
    for (let i = 0; i < deliveries; i++) latencies.add(latencyUs);
    const counts = { ...NO_COUNTS, deliveries };
    return { counts, failures: {}, retries: {}, online: 100, latencies, pauseMs: 0, ...more };
  }

  it('are added up, with quantiles over all deliveries and the longest pause', () => {
    const { counts, failures, retries, online, latencies, pauseMs } = mergeObservations([
      observe(995, 1000, { failures: { a: 1 }, retries: { c: 4 }, pauseMs: 30 }),
      observe(5, 1e6, { failures: { a: 2, b: 1 }, pauseMs: 20 }),
    ]);
    assert.deepEqual(
      { deliveries: counts.deliveries, failures, retries, online, pauseMs },
      { deliveries: 1000, failures: { a: 3, b: 1 }, retries: { c: 4 }, online: 200, pauseMs: 30 },
    );
    assert.deepEqual(
      [0.99, 1].map((q) => Math.floor(latencies.quantileMs(q) / 1000)),
      [0, 1],
    );
  });

  it('yield the causes that are new since an earlier time', () => {
    assert.deepEqual(subtractFields({ a: 1, b: 2 }, { a: 1, b: 12_347, c: 1 }), {
      b: 12_345,
      c: 1,
    });
  });
});

describe('the workloads of the sustained benchmark', () => {
  it('include the Messenger of the sizing guide, whose users are online for four hours a day', () => {
    const messages = 50_000 * 6 * peakRatePerUser({ ...DEFAULT_USAGE, messagesEach: 7.2 });
    assert.equal(Math.round(getRates('messenger', 50_000, 540).messages), Math.round(messages));
  });

  it('leave idle users only their refreshes', () => {
    const rates = { messages: 0, reconnects: 0, refreshes: 10, searches: 0 };
    assert.deepEqual(getRates('idle', 5400, 540), rates);
  });
});
