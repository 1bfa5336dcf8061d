import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { msUntilNextPeriod } from '../../core/clock.ts';
import { REAL_CLOCK, REAL_TIMERS } from './real-time.ts';

describe('aligned timers', () => {
  it('fire repeatedly, at most once per period, until they cancel themselves', async () => {
    const beganMs = REAL_CLOCK.monotonicMs();
    let fired = 0;
    // The timers under test do not keep the process alive, so add one that does.
    const alive = setInterval(() => undefined, 1000);
    await new Promise<void>((done) => {
      const timer = REAL_TIMERS.every(100, () => {
        if (++fired !== 3) return;
        timer.cancel();
        setTimeout(done, 150);
      });
    });
    clearInterval(alive);
    assert.equal(fired, 3);
    assert.ok(REAL_CLOCK.monotonicMs() - beganMs > 300);
  });

  it('wait for the next aligned time, skipping the one that they fired early for', () => {
    const waits = [4000, 4030.5, 5999.5].map((ms) =>
      msUntilNextPeriod({ monotonicMs: () => ms }, 2000),
    );
    assert.deepEqual(waits, [2000, 1970, 2001]);
  });
});
