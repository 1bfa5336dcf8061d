import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { computeMedians } from './medians.ts';

describe('medians of runs', () => {
  it('are computed per metric, regardless of which run each value comes from', () => {
    const runs = [
      { rate: 10, ack: { p50: 3, p99: 90 }, all: [1, 2], name: 'a' },
      { rate: 30, ack: { p50: 1, p99: 70 }, all: [3, 4], name: 'a' },
      { rate: 20, ack: { p50: 2, p99: 80 }, all: [5, 6], name: 'a' },
    ];
    assert.deepEqual(computeMedians(runs), {
      rate: 20,
      ack: { p50: 2, p99: 80 },
      all: [1, 2],
      name: 'a',
    });
  });
  it('show a failure of any run, and the variation between runs', () => {
    const run = (lost: number, ratio: number) => ({
      lost,
      sends: { ratio, low: ratio - 0.01, high: ratio + 0.01 },
    });
    assert.deepEqual(computeMedians([run(0, 0.8), run(0, 1), run(3, 1.25)]), {
      lost: 3,
      sends: { ratio: 1, low: 0.575, high: 1.74, median: 1 },
    });
  });
  it('equal the values of a single run, and the lower value of two runs', () => {
    assert.deepEqual(computeMedians([{ lost: 0 }]), { lost: 0 });
    assert.deepEqual(computeMedians([{ rate: 9 }, { rate: 7 }]), { rate: 7 });
  });
});
