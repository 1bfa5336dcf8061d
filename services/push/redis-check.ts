/** Checks the Redis that stores unread counts, for `parley doctor`. */
import type { Diagnosis } from '../../core/monitoring/diagnosis.ts';
import { openRedis, type RedisConnection } from '../../platform/redis/redis-connection.ts';
import { diagnoseRedisError } from '../../platform/redis/redis-errors.ts';
import { CHECK, KEY_PREFIX, PUSH_REDIS } from './redis-unread-scripts.ts';
import type { Clock } from '../../core/clock.ts';

/** Enough keys to reach every primary of a typical cluster. */
const KEYS = 64;
const AHEAD_SECONDS_MAX = 2;

/** Returns undefined if Redis works. */
export async function checkPushRedis(url: string, clock: Clock): Promise<Diagnosis | undefined> {
  try {
    const redis = await openRedis(url, () => undefined);
    const seconds = await testWrites(redis).finally(() => redis.destroy());
    const ahead = Math.round(seconds - clock.nowMs() / 1000);
    if (ahead <= AHEAD_SECONDS_MAX) return undefined;
    return {
      cause: `its clock is ${ahead} seconds ahead, so notifications can lack their badge`,
      fix: 'synchronize the clocks with NTP',
      isUsable: true,
    };
  } catch (thrown) {
    return diagnoseRedisError(thrown, PUSH_REDIS);
  }
}

/** Returns the latest time on any server, in seconds. */
async function testWrites(redis: RedisConnection): Promise<number> {
  const writes = Array.from({ length: KEYS }, (_, i) =>
    redis.eval(CHECK.text, { keys: [`${KEY_PREFIX}:check:${i}`], arguments: [] }),
  );
  return Math.max(...(await Promise.all(writes)).map(Number));
}
