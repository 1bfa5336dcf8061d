/** Diagnoses errors from Redis and its client library without loading the library. */
import {
  causeChain,
  diagnoseNetworkError,
  diagnoseTimeout,
  type Diagnosis,
} from '../../core/monitoring/diagnosis.ts';

const REPLY_CHARS_MAX = 200;

/** The setting that names a Redis, and the permissions that its user needs. */
export interface RedisUse {
  readonly setting: string;
  readonly permissions: string;
}

const RATE_LIMITS: RedisUse = {
  setting: 'PARLEY_REDIS_URL',
  permissions: '+@scripting +@read +@write on ~parley:rate:*',
};

const listFixes = ({ setting, permissions }: RedisUse): readonly (readonly [RegExp, string])[] => [
  [
    /^(NOAUTH|WRONGPASS|ERR (AUTH|invalid password))/,
    `check the user and password in ${setting}; if a Sentinel has its own password, add ?sentinelPassword=<password>`,
  ],
  [/^NOPERM|^ERR (The user|ACL failure)/, `allow this Redis user ${permissions}`],
  [
    /^CLUSTERDOWN|^All the root nodes/,
    'run `redis-cli --cluster check`, and make every primary reachable from this node',
  ],
  // The library fails in these ways if a slot has no primary, or is the first to move to a new one.
  [
    /^Cannot find node|\(reading '(master|replicas)'\)/,
    `run \`redis-cli --cluster check\`, and list only current cluster nodes in ${setting}`,
  ],
  [/^OOM/, 'raise maxmemory, or set an eviction policy'],
  [/^READONLY/, `point ${setting} at the primary or at a Sentinel`],
  [/^ERR (DB index|SELECT)/, `correct the database number in ${setting}`],
  [/^the Sentinel monitors/, `add ?sentinelMaster=<name> to ${setting}`],
  [
    /^Unknown RESP type/,
    `check the host and port in ${setting}: the response is not in the Redis protocol`,
  ],
  [/^Socket closed/, 'read the Redis log, and use rediss:// if this port expects TLS'],
];

export function diagnoseRedisError(thrown: unknown, use: RedisUse = RATE_LIMITS): Diagnosis {
  const chain = causeChain(thrown);
  if (chain[0]?.message.startsWith('All the root nodes') === true && chain.length > 1) {
    const { cause, fix } = diagnoseRedisError(chain[1], use);
    return { cause, fix: `for every primary that CLUSTER SLOTS lists, ${fix}` };
  }
  // The library's timeout errors do not have a code, and one of them does not have a message either.
  if (
    chain.some((error) =>
      /TimeoutError|timed out|no response within/.test(error.constructor.name + error.message),
    )
  )
    return diagnoseTimeout();
  // An "unknown command" reply quotes the arguments, which may include a password.
  const [reply = ''] = (chain.at(-1)?.message ?? String(thrown)).split(', with args');
  return (
    diagnoseNetworkError(thrown) ?? {
      cause: reply.slice(0, REPLY_CHARS_MAX).replace(/\.$/, ''),
      fix: listFixes(use).find(([pattern]) => pattern.test(reply))?.[1] ?? 'read the Redis log',
    }
  );
}
