import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { diagnoseRedisError } from './redis-errors.ts';

describe('Redis errors', () => {
  it('point at the address when another kind of server responds', () => {
    // The client library's error for a response that starts with "HTTP/1.1".
    const { fix } = diagnoseRedisError(new Error('Unknown RESP type 72 "H"'));
    assert.match(fix, /host and port in PARLEY_REDIS_URL/);
  });
});
