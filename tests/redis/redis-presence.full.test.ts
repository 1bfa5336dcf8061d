// @requires redis openssl
// @covers platform/redis
/** Tests the presence data that external programs read from a real Redis. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { createClient } from 'redis';
import { encodeId, newRawId } from '../../core/ids.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { REAL_TIMERS } from '../../platform/system/real-time.ts';
import { RedisCounts } from '../../platform/redis/redis-counts.ts';
import { RedisPresence } from '../../platform/redis/redis-presence.ts';
import { RedisUnderTest } from './redis-under-test.ts';

describe('presence in Redis (R054, R057)', () => {
  const redis = new RedisUnderTest();
  let counts: RedisCounts;
  before(async () => {
    await redis.start();
    const urls = [`redis://${redis.address}`];
    counts = new RedisCounts({
      urls,
      hashKey: new Uint8Array(32),
      timers: REAL_TIMERS,
      log: NOOP_LOGGER,
    });
    await counts.start();
    await waitFor(() => counts.isUp);
  });
  after(async () => {
    counts.stop();
    await redis.remove();
  });

  it('a record holds the server, status and start time, and only its own server removes it', async () => {
    const presence = new RedisPresence(counts, NOOP_LOGGER);
    const user = newRawId(1);
    const key = `presence:${encodeId('usr', user)}`;
    const publish = (server: string, status: string, here: boolean, nowMs: number): void =>
      presence.publish(server, [{ user, status, here }], nowMs);
    const listener = createClient({ url: `redis://${redis.address}` });
    const events: string[] = [];
    await listener.connect();
    await listener.subscribe('presence', (event) => events.push(event));
    const record = (): unknown => JSON.parse(redis.runCli('GET', key).trim() || 'null');
    publish('1.0', 'busy', true, 1000);
    publish('2.0', 'busy', true, 2000);
    await waitFor(() => redis.runCli('GET', key).includes('2.0'));
    assert.deepEqual(record(), { server: '2.0', status: 'busy', since: 1000 });
    const restMs = Number(redis.runCli('PTTL', key));
    assert.ok(restMs > 50_000 && restMs <= 60_000, `${restMs} ms`);
    publish('1.0', 'busy', false, 3000);
    publish('2.0', 'away', true, 4000);
    await waitFor(() => redis.runCli('GET', key).includes('away'));
    assert.deepEqual(record(), { server: '2.0', status: 'away', since: 4000 });
    publish('2.0', 'invisible', true, 5000);
    await waitFor(() => record() === null);
    publish('2.0', 'hidden', true, 6000);
    assert.equal(record(), null);
    await waitFor(() => events.length === 3);
    listener.destroy();
    const statuses = events.map((event) => (JSON.parse(event) as { status: string }).status);
    assert.deepEqual(statuses, ['busy', 'away', 'offline'], 'only changes are published');
  });
});
