import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { toUsagePoint } from './usage-points.ts';

describe('usage points', () => {
  it('add up the messages of all nodes, but not their user counts', () => {
    const point = toUsagePoint(0, [
      { timeMs: 0, sendCounts: [90, 0, 0, 0, 5], activeUsers: 7 },
      { timeMs: 0, sendCounts: [0, 0, 5, 0, 0], activeUsers: 8 },
    ]);
    assert.deepEqual(point, { timeMs: 0, messages: 100, activeUsers: 8, latencyMs: 5 });
  });

  it('distinguish an idle interval from one without samples', () => {
    const idle = { timeMs: 0, sendCounts: [0, 0], activeUsers: undefined };
    assert.deepEqual(toUsagePoint(0, [idle]), { timeMs: 0, messages: 0 });
    assert.deepEqual(toUsagePoint(0, []), { timeMs: 0 });
  });
});
