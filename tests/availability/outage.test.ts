import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { findOutages, sumSeconds, type Attempt } from './outage.ts';

function measure(...attempts: Attempt[]): number {
  return sumSeconds(findOutages(attempts, 1000, 10_000), { fromMs: 0, toMs: 10_000 });
}

describe('the outage that the availability benchmark reports', () => {
  it('includes all of a slow attempt, and none of a fast attempt', () => {
    assert.equal(measure({ startMs: 0, endMs: 1000 }), 0);
    assert.equal(measure({ startMs: 0, endMs: 1100 }), 1.1);
  });

  it('counts overlapping waits once, and adds separate waits', () => {
    const first = { startMs: 0, endMs: 3000 };
    assert.equal(measure(first, { startMs: 500, endMs: 2000 }), 3);
    assert.equal(measure(first, { startMs: 5000, endMs: 7000 }), 5);
  });

  it('lasts from a failure until the next success, or until a later timeout', () => {
    const success = { startMs: 2000, endMs: 2100 };
    assert.equal(measure({ startMs: 0, endMs: 10, error: '503' }, success), 2.1);
    assert.equal(measure({ startMs: 0, endMs: 5000, error: 'timeout' }, success), 5);
  });

  it('fills the window if the operation does not recover', () => {
    assert.equal(measure({ startMs: 1000, endMs: 1010, error: '503' }), 9);
    assert.equal(measure({ startMs: 1000 }), 9);
    assert.equal(measure({ startMs: 9500 }), 0);
  });
});
