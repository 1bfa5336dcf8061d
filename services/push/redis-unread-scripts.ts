/**
 * The Lua scripts of the Redis store. A user's hash has one field per unread conversation, which holds a JSON array of
 * counts, a line break, and the JSON of `notified`, if any.
 *
 * Redis replicates asynchronously, so a failover or restart can undo acknowledged writes. Both change the server's
 * replication ID. A recount stores that ID in `history`, and `counted` is valid only while the ID is current.
 */
import type { RedisUse } from '../../platform/redis/redis-errors.ts';
import { defineScript, type Script } from '../../platform/redis/redis-scripts.ts';

export const KEY_PREFIX = 'parley:push';
export const PUSH_REDIS: RedisUse = {
  setting: 'PARLEY_PUSH_REDIS_URL',
  permissions: `+@scripting +@read +@write +@connection +info +time +cluster|slots on ~${KEY_PREFIX}:*`,
};

/** Every key expires, so that nothing stays behind after a restore or after Redis is turned off. */
const LIFE_SECONDS = 30 * 86_400;
const RENEW = `redis.call('EXPIRE', KEYS[1], ${LIFE_SECONDS})`;
/** Far longer than a round or recount that began before the erasure. */
const ERASED_SECONDS = 3600;
const SKIP_ERASED = `if redis.call('HEXISTS', KEYS[1], 'erased') == 1 then return '' end`;
const SERVER = `string.match(redis.call('INFO', 'replication'), 'master_replid:(%w+)')`;
/** ARGV[1] is the store's generation. */
const READ_HISTORY = `
local stamp = string.sub(redis.sha1hex(ARGV[1] .. ${SERVER}), 1, 16)
local history = redis.call('HGET', KEYS[1], 'history') or ''
local isCurrent = string.sub(history, 1, 16) == stamp`;

/** Takes a generation and a random token. Returns a value that changes whenever the hash may have lost a write. */
export const OPEN_HISTORY: Script = defineScript(`${READ_HISTORY}
if not isCurrent then
  ${SKIP_ERASED}
  history = stamp .. ARGV[2]
  redis.call('HSET', KEYS[1], 'history', history, 'counted', '')
  ${RENEW}
end
return history`);

/** Takes the result of OPEN_HISTORY and the value of `counted`. */
export const MARK_COUNTED: Script = defineScript(`
if redis.call('HGET', KEYS[1], 'history') == ARGV[1] then
  redis.call('HSET', KEYS[1], 'counted', ARGV[2])
end`);

export const MARK_STALE: Script = defineScript(`redis.call('HDEL', KEYS[1], 'history', 'counted')`);

/** Takes a generation. Returns `counted` if it is valid, and all fields. */
export const LOAD_USER: Script = defineScript(`${READ_HISTORY}
return { isCurrent and redis.call('HGET', KEYS[1], 'counted') or '', redis.call('HGETALL', KEYS[1]) }`);

/**
 * Takes a deadline in seconds, then a conversation, counts and `notified` for each state. A write that arrives after its
 * deadline may recreate a state that was deleted since, so it forces a recount. Lua would round large numbers when it
 * encodes them, so the script stores its arguments unchanged.
 */
export const SAVE: Script = defineScript(`${SKIP_ERASED}
if tonumber(redis.call('TIME')[1]) >= tonumber(ARGV[1]) then
  redis.call('HDEL', KEYS[1], 'history', 'counted')
end
for i = 2, #ARGV, 3 do
  local counts, notified = ARGV[i + 1], ARGV[i + 2]
  local stored = redis.call('HGET', KEYS[1], ARGV[i]) or '[-1]\\n'
  local oldCounts, oldNotified = string.match(stored, '^(.-)\\n(.*)$')
  local new, old = cjson.decode(counts), cjson.decode(oldCounts)
  if old[1] == new[1] then
    if old[2] > new[2] then counts, new = oldCounts, old end
    if notified == '' then notified = oldNotified end
  end
  if old[1] <= new[1] then
    local lists = new[3] + new[4] == 0 and notified ~= '' and cjson.decode(notified)
    if new[3] + new[4] > 0 or (lists and (lists.extras or next(lists.shown))) then
      redis.call('HSET', KEYS[1], ARGV[i], counts .. '\\n' .. notified)
    else
      redis.call('HDEL', KEYS[1], ARGV[i])
    end
  end
end
${RENEW}`);

/** Replaces a user's hash with a tombstone that blocks late writes. */
export const ERASE: Script = defineScript(`
redis.call('DEL', KEYS[1])
redis.call('HSET', KEYS[1], 'erased', '')
redis.call('EXPIRE', KEYS[1], ${ERASED_SECONDS})`);

/** Erases a user from another namespace, whose installation may still run. Keeps a tombstone, but adds none. */
export const ERASE_COPY: Script = defineScript(`${SKIP_ERASED} redis.call('DEL', KEYS[1])`);

/** Takes a user, and removes their deliveries from an in-flight list. */
export const ERASE_IN_FLIGHT: Script = defineScript(`
local text = redis.call('GET', KEYS[1])
if not text or not string.find(text, ARGV[1], 1, true) then return end
local list, kept = cjson.decode(text), {}
for _, one in ipairs(list.deliveries) do
  if one.user ~= ARGV[1] then table.insert(kept, one) end
end
if #kept == 0 then return redis.call('DEL', KEYS[1]) end
list.deliveries = kept
redis.call('SET', KEYS[1], cjson.encode(list), 'KEEPTTL')`);

/** Takes a namespace that is in use. Forgets the namespaces whose keys have expired. */
export const ADD_NAMESPACE: Script = defineScript(`
local now = redis.call('TIME')[1]
redis.call('ZADD', KEYS[1], now, ARGV[1])
redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', now - ${LIFE_SECONDS})
${RENEW}`);

export const LIST_ALL: Script = defineScript(`return redis.call('ZRANGE', KEYS[1], 0, -1)`);

/** Takes a random ID, and returns the first ID that any worker offered. */
export const IDENTIFY: Script = defineScript(`
redis.call('HSETNX', KEYS[1], 'id', ARGV[1])
${RENEW}
return redis.call('HGET', KEYS[1], 'id')`);

export const GET: Script = defineScript(`return redis.call('GET', KEYS[1])`);
export const SET: Script = defineScript(
  `redis.call('SET', KEYS[1], ARGV[1], 'EX', ${LIFE_SECONDS})`,
);

/** With an argument, deletes the key only if it has that value. */
export const DELETE: Script = defineScript(`
if not ARGV[1] or redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end`);

/** Takes the ID of an in-flight list and the current time. */
export const REGISTER: Script = defineScript(
  `redis.call('ZADD', KEYS[1], ARGV[2], ARGV[1]) ${RENEW}`,
);

/** Takes a time and a limit. Returns the lists that were registered before that time. */
export const LIST_OVERDUE: Script = defineScript(`
return redis.call('ZRANGEBYSCORE', KEYS[1], '-inf', '(' .. ARGV[1], 'LIMIT', 0, ARGV[2])`);

/** Takes a list's ID. With a time, keeps a list that was registered again since, and returns 0. */
export const UNREGISTER: Script = defineScript(`
if ARGV[2] and tonumber(redis.call('ZSCORE', KEYS[1], ARGV[1]) or 0) >= tonumber(ARGV[2]) then return 0 end
return redis.call('ZREM', KEYS[1], ARGV[1])`);

/** Tests a write and the commands that a restricted user may lack. Returns the server's time in seconds. */
export const CHECK: Script = defineScript(`
redis.call('SET', KEYS[1], ${SERVER}, 'PX', 1)
return redis.call('TIME')[1]`);
