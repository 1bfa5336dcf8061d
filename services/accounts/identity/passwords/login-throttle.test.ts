import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import { newId, type UserId } from '../../../../core/ids.ts';
import { LoginThrottle } from './login-throttle.ts';

const WINDOW_MS = 15 * 60_000;
const ANN = newId('usr', 1) as UserId;
const HOME = { address: '203.0.113.7' };
const ELSEWHERE = { address: '198.51.100.7' };
const LIMITED = { reason: 'RATE_LIMITED' };

describe('password guesses from many addresses', () => {
  let nowMs: number;
  let throttle: LoginThrottle;

  beforeEach(() => {
    nowMs = 0;
    const clock = { nowMs: () => nowMs, monotonicMs: () => nowMs };
    throttle = new LoginThrottle(clock, { loginFailuresMax: 10, loginWindowMs: WINDOW_MS });
  });

  function guess100(target: Parameters<LoginThrottle['check']>[0]): void {
    for (let i = 0; i < 100; i++) {
      const origin = { address: `2001:db8:0:${i}::/64` };
      throttle.check(target, origin);
      throttle.recordFailure(target, origin);
    }
  }

  it('are blocked after 100 in an hour, whether or not the account exists', () => {
    for (const target of [ANN, { unknownUsername: 'bob' }]) {
      guess100(target);
      nowMs += 4 * WINDOW_MS - 1;
      assert.throws(() => throttle.check(target, ELSEWHERE), LIMITED);
      nowMs += 1;
      guess100(target);
      assert.throws(() => throttle.check(target, ELSEWHERE), LIMITED);
    }
  });

  it('do not lock the owner out of a familiar address, a session or a password reset', () => {
    throttle.recordSuccess(ANN, HOME);
    guess100(ANN);
    throttle.check(ANN, HOME);
    throttle.check(ANN, { address: 'session', isSignedIn: true });
    throttle.recordSuccess(ANN, HOME);
    assert.throws(() => throttle.check(ANN, ELSEWHERE), LIMITED);
    throttle.clearFailures(ANN);
    throttle.check(ANN, ELSEWHERE);
  });

  it('are counted for an address that knew only the previous password', () => {
    throttle.recordSuccess(ANN, ELSEWHERE);
    throttle.clearFailures(ANN);
    guess100(ANN);
    assert.throws(() => throttle.check(ANN, ELSEWHERE), LIMITED);
  });
});
