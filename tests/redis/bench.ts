/** Measures the CPU time and memory of unread counts in a real Redis Cluster: `node tests/redis/bench.ts [users]`. */
import { randomUUID } from 'node:crypto';
import { splitIntoChunks } from '../../core/collections/chunks.ts';
import { RedisScripts } from '../../platform/redis/redis-scripts.ts';
import { REAL_CLOCK } from '../../platform/system/real-time.ts';
import { PUSH_REDIS } from '../../services/push/redis-unread-scripts.ts';
import { RedisUnreadStore } from '../../services/push/redis-unread-store.ts';
import { NOT_NOTIFIED, type UnreadState } from '../../services/push/unread-store.ts';
import { PushRedisCluster } from './push-redis.ts';
import { readBadges, recount } from './unread-badges.ts';

const USERS_PER_ROUND = 100;
const users = Array.from({ length: Number(process.argv[2] ?? 10_000) }, () => randomUUID());
const cluster = new PushRedisCluster('--hash-max-listpack-value', '512');
const scripts = new RedisScripts(cluster.urls, PUSH_REDIS);
const store = new RedisUnreadStore(scripts, randomUUID().slice(-12), REAL_CLOCK);
const states = users.map(
  (user): UnreadState => ({
    ...{ user, conversation: randomUUID(), epoch: 1, position: 123_456_789 },
    ...{ unread: 1, mentions: 0, notify: 'direct', muteUntilMs: 0 },
    notified: { through: 1234, read: 0, shown: { [randomUUID()]: [1234] } },
  }),
);
const read = states.map((state) => ({ ...state, unread: 0, notified: NOT_NOTIFIED }));

function readUsage(): Record<string, number> {
  const info = cluster.servers.map((server) => cluster.run(server, 'INFO')).join('\n');
  const sum = (name: string): number =>
    [...info.matchAll(new RegExp(`^${name}:(\\S+)`, 'gm'))].reduce(
      (all, [, value]) => all + Number(value),
      0,
    );
  const { user, system } = process.cpuUsage();
  return {
    workerUs: user + system,
    redisUs: 1e6 * sum('used_cpu_(?:sys|user)'),
    addedBytes: sum('used_memory'),
  };
}

/** Prints the cost per user. */
async function measure(
  step: string,
  all: UnreadState[],
  runRound: (round: UnreadState[]) => Promise<unknown>,
): Promise<void> {
  const before = readUsage();
  for (const round of splitIntoChunks(all, USERS_PER_ROUND)) await runRound(round);
  const costs = Object.entries(readUsage()).map(
    ([name, value]) => [name, Math.round((value - (before[name] ?? 0)) / users.length)] as const,
  );
  process.stdout.write(`${JSON.stringify({ step, ...Object.fromEntries(costs) })}\n`);
}

/** Makes the calls of a round that sends a notification or a retraction to each user. */
async function send(round: UnreadState[]): Promise<void> {
  const id = randomUUID();
  await store.load(round);
  await store.saveInFlight(
    id,
    round.map(({ user, conversation }) => ({
      user,
      conversation,
      device: user,
      sequence: 1234,
      kind: 'message',
      timeMs: Date.now(),
    })),
  );
  await store.save(round);
  await readBadges(store, round);
  await store.saveInFlight(id, []);
}

try {
  await cluster.start();
  await store.identify();
  await measure('recount', read, (round) => recount(store, round));
  await measure('notification', states, send);
  await measure('retraction', read, send);
  await measure('lookup', read, (round) => store.load(round));
} finally {
  scripts.stop();
  await cluster.remove();
}
