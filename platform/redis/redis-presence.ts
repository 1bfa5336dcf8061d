/**
 * Publishes presence for external programs. Redis holds a `presence:<user_id>` record for each connected user who does
 * not hide their presence, and each change is published on the `presence` channel. Nodes never read this data.
 */
import type { PresenceReport } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { Fields } from '../../proto/codec.ts';
import { encodeId } from '../../core/ids.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import type { SharedPresence } from '../../api/routines/ports.ts';
import type { RedisCounts } from './redis-counts.ts';
import { diagnoseRedisError } from './redis-errors.ts';

const TTL_MS = 60_000;

/** A node only removes records that it wrote itself, because the user may have moved to another node. */
const PUBLISH_SCRIPT = `
local user, server, status, now, ttl = unpack(ARGV)
local text = redis.call('GET', KEYS[1])
local old = text and cjson.decode(text) or {}
if status == '' then
  if old.server ~= server then return 0 end
  redis.call('DEL', KEYS[1])
  status = 'offline'
else
  local since = old.status == status and old.since or tonumber(now)
  local record = cjson.encode({ server = server, status = status, since = since })
  redis.call('SET', KEYS[1], record, 'PX', ttl)
  if old.status == status then return 0 end
end
redis.call('PUBLISH', 'presence', cjson.encode({ user_id = user, status = status, since = tonumber(now) }))
return 1`;

const SHOWN: ReadonlySet<unknown> = new Set(['online', 'away', 'busy']);

export class RedisPresence implements SharedPresence {
  readonly #redis: Pick<RedisCounts, 'run' | 'isUp'>;
  readonly #log: Logger;
  #hasFailed = false;

  constructor(redis: Pick<RedisCounts, 'run' | 'isUp'>, log: Logger) {
    this.#redis = redis;
    this.#log = log;
  }

  /** Reports that cannot be published now are published with the next heartbeat. */
  publish(server: string, reports: readonly Fields<PresenceReport>[], nowMs: number): void {
    if (!this.#redis.isUp) return;
    for (const { user, status, here } of reports) {
      if (!(user instanceof Uint8Array)) continue;
      const userId = encodeId('usr', user);
      const shown = here === true && SHOWN.has(status) ? String(status) : '';
      const given = [userId, server, shown, String(nowMs), String(TTL_MS)];
      this.#redis
        .run(PUBLISH_SCRIPT, { keys: [`presence:${userId}`], arguments: given })
        .catch((error: unknown) => this.#logFailure(diagnoseRedisError(error).cause));
    }
  }

  /** Logs only once, because the Redis user may only have permission to access the counters. */
  #logFailure(cause: string): void {
    if (!this.#hasFailed) this.#log.warn('cannot publish presence to Redis', { cause });
    this.#hasFailed = true;
  }
}
