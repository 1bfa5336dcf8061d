import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { CLOCK_CONFIRM_MS, StampClock } from './stamp-clock.ts';

class ManualClock {
  wall = 1_700_000_000_000;
  mono = 0;
  nowMs(): number {
    return this.wall;
  }
  monotonicMs(): number {
    return this.mono;
  }
  pass(ms: number): void {
    this.wall += ms;
    this.mono += ms;
  }
}

const HOUR_MS = 3_600_000;
const failOnRewind = (): void => assert.fail('no clock was put right');

const MONTH = 31 * 24 * 3_600_000;

describe('the stamp clock', () => {
  it('follows small wall clock corrections and never goes backward', () => {
    const hands = new ManualClock();
    const clock = new StampClock(hands, failOnRewind);
    const start = clock.now();
    hands.pass(1000);
    hands.wall -= 300;
    assert.equal(clock.now(), start + 700);
    hands.wall -= 300;
    assert.equal(clock.now(), start + 700);
    assert.ok(clock.isConfirmed);
  });

  it('is unaffected by a clock that is set 31 days ahead and then back', () => {
    const hands = new ManualClock();
    const clock = new StampClock(hands, failOnRewind);
    const start = clock.now();
    hands.wall += MONTH;
    hands.pass(5000);
    assert.equal(clock.now(), start + 5000);
    assert.equal(clock.isConfirmed, false);
    hands.wall -= MONTH;
    hands.pass(5000);
    assert.equal(clock.now(), start + 10_000);
    assert.ok(clock.isConfirmed);
  });

  it('follows a lasting jump, such as after the machine sleeps', () => {
    const hands = new ManualClock();
    const clock = new StampClock(hands, failOnRewind);
    const start = clock.now();
    hands.wall += 3_600_000;
    clock.now();
    hands.pass(CLOCK_CONFIRM_MS + 1);
    assert.equal(clock.now(), start + 3_600_000 + CLOCK_CONFIRM_MS + 1);
    assert.ok(clock.isConfirmed);
  });

  it('uses stamps found in the log as a lower bound', () => {
    const hands = new ManualClock();
    const clock = new StampClock(hands, failOnRewind);
    clock.observe(hands.wall + 9999);
    assert.equal(clock.now(), hands.wall + 9999);
    hands.pass(20_000);
    assert.equal(clock.now(), hands.wall);
  });

  it('corrects for a clock that ran two hours ahead within a minute, and reports it once', () => {
    const hands = new ManualClock();
    const fell: number[] = [];
    const clock = new StampClock(hands, (byMs) => fell.push(byMs));
    // A timestamp left in the log by the previous run.
    const found = hands.wall + 2 * HOUR_MS;
    clock.observe(found);
    for (let seconds = 0; seconds < 60; seconds++) {
      assert.equal(clock.now(), found);
      assert.equal(clock.aheadMs, found - hands.wall);
      hands.pass(1000);
    }
    assert.equal(clock.now(), hands.wall);
    assert.equal(clock.aheadMs, 0);
    assert.deepEqual(fell, [2 * HOUR_MS - 60_000]);
    // In-flight entries with the old timestamps only get applied now.
    clock.observe(found);
    hands.pass(1000);
    assert.equal(clock.now(), hands.wall);
  });

  it('ignores stamps from a leader whose clock is ahead if other nodes confirm the local clock', () => {
    const hands = new ManualClock();
    const clock = new StampClock(hands, failOnRewind);
    // A timestamp found in the log before the other replicas have responded.
    clock.observe(hands.wall + MONTH);
    for (let seconds = 0; seconds < 5; seconds++) {
      clock.setAgreement(true);
      assert.equal(clock.now(), hands.wall);
      clock.observe(hands.wall + MONTH + seconds);
      clock.observe(hands.wall + 100);
      assert.ok(clock.now() <= hands.wall + 100);
      hands.pass(1000);
    }
    // No peers are reachable any more, so the log's timestamps apply again.
    clock.setAgreement(false);
    clock.observe(hands.wall + 2 * MONTH);
    assert.equal(clock.now(), hands.wall + 2 * MONTH);
  });

  it('follows a clock that is corrected while the server is running', () => {
    const hands = new ManualClock();
    const clock = new StampClock(hands, () => undefined);
    clock.now();
    hands.wall -= 2 * HOUR_MS;
    for (let seconds = 0; seconds <= 61; seconds++) {
      hands.pass(1000);
      clock.now();
    }
    assert.equal(clock.now(), hands.wall);
  });

  it('ignores a backward jump that lasts less than a minute', () => {
    const hands = new ManualClock();
    const clock = new StampClock(hands, failOnRewind);
    const start = clock.now();
    hands.wall -= 2 * HOUR_MS;
    for (let seconds = 1; seconds < 59; seconds++) {
      hands.pass(1000);
      assert.equal(clock.now(), start + 1000 * seconds);
    }
    hands.wall += 2 * HOUR_MS;
    for (let seconds = 0; seconds < 100; seconds++) {
      hands.pass(1000);
      assert.equal(clock.now(), hands.wall);
    }
  });
});
