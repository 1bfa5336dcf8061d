import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { countApplicationRequest } from './application-rate.ts';
import { RateLimiter } from './request-rate.ts';

const POLICY = {
  isConfined: true,
  grants: [],
  staff: [],
  hasSendHook: false,
  requestsPerMinute: 20,
};

describe("an application's rate limit", () => {
  it('protects users from each other, and the backend from all users', () => {
    const options = { name: 'test', perMinute: () => Infinity };
    const host = {
      rates: { applications: new RateLimiter(options), applicationUsers: new RateLimiter(options) },
      surroundings: { getPolicy: () => POLICY },
      nowMs: () => 0,
    };
    const request = (times: number, user?: string): void => {
      for (let i = 0; i < times; i++) countApplicationRequest(1, host, { userId: user });
    };
    request(2, 'usr_loop');
    for (let i = 0; i < 30; i++) assert.throws(() => request(1, 'usr_loop'), /of 2 .* each user/);
    for (let i = 0; i < 9; i++) request(2, `usr_${i}`);
    assert.throws(() => request(1, 'usr_late'), /of 20 .* all users/);
    const type = (): void => countApplicationRequest(1, host, { isTyping: true });
    for (let i = 0; i < 20; i++) type();
    assert.throws(type, /of 20 .* typing updates/);
    request(20);
    assert.throws(() => request(1), /of 20 .* its backend/);
  });
});
