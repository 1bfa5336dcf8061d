import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { PushWindow } from './push-window.ts';

const UNAVAILABLE = { is: 'later', text: '503', isAway: true } as const;
const TAKEN = { is: 'taken', text: '201' } as const;

/** Takes slots until the window is full. */
function fill(window: PushWindow, nowMs: number): number {
  let taken = 0;
  while (window.tryAcquire(nowMs)) taken++;
  return taken;
}

describe('the concurrency limit for a push service', () => {
  it('grows with each accepted notification, up to a maximum', () => {
    const window = new PushWindow();
    const first = fill(window, 0);
    for (let i = 0; i < 1000; i++) {
      window.onResult(TAKEN, 0, 0.5);
      assert.ok(window.tryAcquire(0));
    }
    assert.ok(fill(window, 0) + first <= 128);
  });

  it('backs off longer after each failure, then probes with a single notification', () => {
    const window = new PushWindow();
    const under = fill(window, 0);
    for (let i = 0; i < under; i++) window.onResult(UNAVAILABLE, 0, 1);
    const rests: number[] = [];
    for (let nowMs = 0; rests.length < 8; ) {
      assert.equal(window.tryAcquire(window.restUntilMs - 1), false);
      rests.push(window.restUntilMs - nowMs);
      nowMs = window.restUntilMs;
      assert.equal(fill(window, nowMs), 1);
      window.onResult(UNAVAILABLE, nowMs, 1);
    }
    assert.deepEqual(rests, [1000, 2000, 4000, 8000, 16_000, 32_000, 60_000, 60_000]);
  });

  it('pauses for as long as the service requests', () => {
    const window = new PushWindow();
    assert.ok(window.tryAcquire(0));
    window.onResult({ ...UNAVAILABLE, retryAfterMs: 120_000 }, 0, 0);
    assert.equal(window.restUntilMs, 120_000);
  });

  it('is not affected by a failure that concerns only one device', () => {
    const window = new PushWindow();
    assert.ok(window.tryAcquire(0));
    window.onResult({ is: 'later', text: '429 TooManyRequests' }, 0, 0);
    assert.ok(window.tryAcquire(0));
  });
});
