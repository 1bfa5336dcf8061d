import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { estimateTotalRatio, estimateTypicalRatio, type Turns } from './intervals.ts';

describe('ratios of alternating turns', () => {
  it('ignore a change in speed that affects both sides', () => {
    const turns: Turns = [10, 50, 20].map((speed) => [1.5 * speed, speed]);
    for (const estimate of [estimateTotalRatio, estimateTypicalRatio])
      assert.deepEqual(estimate(turns), { ratio: 1.5, low: 1.5, high: 1.5, median: 1.5 });
  });

  it('have the width of Student’s interval', () => {
    // Ten errors of ±0.3 have a standard error of 0.1, and t is 2.262.
    const errors = Array.from({ length: 10 }, (_, i) => (i % 2 === 0 ? 0.3 : -0.3));
    for (const { low, high } of [
      estimateTotalRatio(errors.map((error) => [100 + 100 * error, 100])),
      estimateTypicalRatio(errors.map((error) => [Math.exp(error), 1])),
    ]) {
      assert.ok(Math.abs(Math.log(high) - 0.2262) < 0.002, String(high));
      assert.ok(Math.abs(Math.log(low) + 0.2262) < 0.002, String(low));
    }
  });

  it('count a stall against throughput', () => {
    const { ratio, median } = estimateTotalRatio([9, 0, 9, 9].map((sends) => [sends, 9]));
    assert.deepEqual([ratio, median], [0.75, 1]);
  });

  it('have no interval after one turn', () => {
    assert.equal(estimateTypicalRatio([[2, 1]]).low, Number.NaN);
  });
});
