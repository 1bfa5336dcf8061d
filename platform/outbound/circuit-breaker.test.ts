import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { CircuitBreaker } from './circuit-breaker.ts';

describe('the circuit breaker', () => {
  let time: VirtualTime;
  let breaker: CircuitBreaker;
  beforeEach(() => {
    time = new VirtualTime();
    breaker = new CircuitBreaker(time);
  });

  it('counts concurrent failures once, doubles its pause, and allows one probe', () => {
    for (const end of ['a', 'b', 'c'].map((item) => breaker.begin(item))) end('outage');
    for (const [i, seconds] of [1, 2, 4, 8, 16, 32, 60, 60].entries()) {
      assert.equal(breaker.getWaitMs(), seconds * 1000);
      time.skip(seconds * 1000);
      const end = breaker.begin(`probe ${i}`);
      assert.ok(breaker.getWaitMs() > 0);
      end('outage');
    }
    assert.ok(breaker.wasDownWithin(60_000));
    time.skip(60_000);
    assert.ok(!breaker.wasDownWithin(60_000));
    breaker.begin('a')('ok');
    assert.deepEqual([breaker.isOpen, breaker.getWaitMs('b')], [false, 0]);
  });

  it('presumes an outage after unclear failures of five owners, but not of four', () => {
    for (let i = 0; i < 100; i++) breaker.begin(`device ${i}`, `user ${i % 4}`)('unclear');
    assert.equal(breaker.getWaitMs(), 0);
    breaker.begin('device', 'user 4')('unclear');
    assert.equal(breaker.getWaitMs(), 1000);
  });

  it('presumes no outage from timeouts during which another call succeeded', () => {
    const hanging = Array.from({ length: 10 }, (_, i) => breaker.begin(`bad ${i}`));
    breaker.begin('good')('ok');
    for (const end of hanging) end('unclear');
    assert.equal(breaker.getWaitMs(), 0);
  });

  it('pauses other items only once for an item that looks like an outage', () => {
    for (let i = 0; i < 10; i++) {
      breaker.begin('bad')('outage');
      assert.equal(breaker.getWaitMs('good'), i === 0 ? 1000 : 0);
      time.skip(breaker.getWaitMs('bad'));
    }
  });

  it('applies a requested wait to the item, or to the service even if a call in flight succeeds', () => {
    breaker.begin('a')('unclear', 900_000);
    assert.deepEqual([breaker.getWaitMs('a'), breaker.getWaitMs()], [900_000, 0]);
    const end = breaker.begin('b');
    breaker.begin('c')('outage', 120_000);
    end('ok');
    assert.equal(breaker.getWaitMs(), 120_000);
  });

  it('counts a failure against an item only if the service has worked since its last failure', () => {
    const fail = (): boolean => breaker.begin('bad')('unclear');
    assert.deepEqual([fail(), fail()], [false, false]);
    breaker.begin('good')('ok');
    assert.deepEqual([fail(), fail()], [true, false]);
  });
});
