// @requires redis
// @covers services/push/redis- platform/redis
/** Tests the Redis store for unread counts against real servers, which fail over, reshard, evict and hang. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, describe, it } from 'mocha';
import { findFreePort } from '../../core/testing/free-port.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { waitFor, waitForSuccess } from '../../core/testing/wait-for.ts';
import { RedisScripts } from '../../platform/redis/redis-scripts.ts';
import { REAL_CLOCK } from '../../platform/system/real-time.ts';
import type { Delivery } from '../../services/push/push-tables.ts';
import { checkPushRedis } from '../../services/push/redis-check.ts';
import { PUSH_REDIS } from '../../services/push/redis-unread-scripts.ts';
import { RedisUnreadStore } from '../../services/push/redis-unread-store.ts';
import {
  createUnreadState,
  testUnreadStore,
} from '../../services/push/testing/unread-store-contract.ts';
import { CLAIM_MS, type UnreadState } from '../../services/push/unread-store.ts';
import { PushRedisCluster } from './push-redis.ts';
import { RedisUnderTest } from './redis-under-test.ts';
import { readBadges, recount } from './unread-badges.ts';

/** The permissions that the error messages recommend. */
const USER = `--user parley on >hunter2 ${PUSH_REDIS.permissions.replace(' on ', ' ')}`.split(' ');
const toUrl = ({ address }: RedisUnderTest): string => `redis://parley:hunter2@${address}`;

describe('unread counts in a single Redis', () => {
  const server = new RedisUnderTest(...USER, '--save', '');
  const time = new VirtualTime(Date.now());
  let scripts: RedisScripts;
  let store: RedisUnreadStore;

  before(async () => {
    await server.start();
    scripts = new RedisScripts([toUrl(server)], PUSH_REDIS);
    store = new RedisUnreadStore(scripts, 'a', time);
  });
  after(async () => {
    scripts.stop();
    await server.remove();
  });

  testUnreadStore(() => store);

  it('stores more conversations for one user than a script can take', async () => {
    const user = randomUUID();
    const states = Array.from({ length: 9000 }, () => createUnreadState({ user }));
    await store.save(states);
    assert.deepEqual(await store.load(states), states);
  });

  it('ignores a recount whose hash was lost, even if another worker has begun one since', async () => {
    const state = createUnreadState();
    await store.beginRecount([state.user]);
    await store.save([state]);
    assert.equal(server.runCli('DEL', `parley:push:a:${state.user}`), '1\n');
    await new RedisUnreadStore(scripts, 'a', time).beginRecount([state.user]);
    await store.finishRecount([state.user], state.epoch);
    assert.deepEqual(await readBadges(store, [state]), [undefined]);
  });

  it('ignores a round or recount that races an erasure', async () => {
    const state = createUnreadState();
    await recount(store, [state]);
    await store.eraseUser(state.user);
    await store.markStale([state.user]);
    await store.beginRecount([state.user]);
    await store.save([state]);
    await store.finishRecount([state.user], state.epoch);
    const found = await store.loadUsers([state.user], state.epoch);
    assert.deepEqual(found.get(state.user), { isCounted: false, states: [] });
    const seconds = Number(server.runCli('TTL', `parley:push:a:${state.user}`));
    assert.ok(seconds > 0 && seconds <= 3600, `the key expires in ${seconds} seconds`);
  });

  it('needs a recount after a restore of Parley, and after a week', async () => {
    const state = createUnreadState();
    await recount(store, [state]);
    const restored = await store.loadUsers([state.user], state.epoch + 1);
    assert.equal(restored.get(state.user)?.isCounted, false);
    time.skip(7 * 86_400_000);
    assert.deepEqual(await readBadges(store, [state]), [undefined]);
  });

  it('recovers overdue lists until they are requeued, and keeps a list that was saved again', async () => {
    const ids = { user: randomUUID(), device: randomUUID(), conversation: randomUUID() };
    const delivery: Delivery = { ...ids, sequence: 3, kind: 'message', timeMs: 5 };
    const recover = async (meanwhile?: () => Promise<void>): Promise<Delivery[]> => {
      const found: Delivery[] = [];
      await store.recoverInFlight(async (list) => {
        found.push(...list);
        await meanwhile?.();
      });
      return found;
    };
    for (const id of ['answered', 'killed']) await store.saveInFlight(id, [delivery]);
    await store.saveInFlight('answered', []);
    assert.match(server.runCli('INFO', 'keyspace'), /keys=(\d+),expires=\1,/);
    assert.deepEqual(await recover(), []);
    time.skip(CLAIM_MS + 1);
    await assert.rejects(
      recover(() => Promise.reject(new Error('no database'))),
      /no database/,
    );
    assert.deepEqual(await recover(() => store.saveInFlight('killed', [delivery])), [delivery]);
    time.skip(CLAIM_MS + 1);
    assert.deepEqual(await recover(), [delivery]);
    assert.equal(server.runCli('KEYS', '*in-flight*').trim(), '');
  });

  it('has no badge after Redis restarts from an older snapshot', async () => {
    const state = createUnreadState();
    await recount(store, [state]);
    server.runCli('SAVE');
    await store.save([{ ...state, unread: 2 }]);
    await server.kill();
    await assert.rejects(store.load([state]), { reason: 'BACKEND_UNAVAILABLE' });
    await server.start();
    assert.deepEqual(await store.load([state]), [state]);
    assert.deepEqual(await readBadges(store, [state]), [undefined]);
  });

  it('has no badge for an evicted hash that a later message recreates', async () => {
    const state = createUnreadState();
    await recount(store, [state]);
    server.runCli('CONFIG', 'SET', 'maxmemory-policy', 'volatile-lru', 'maxmemory', '1');
    await waitFor(() => server.runCli('DBSIZE') === '0\n');
    await assert.rejects(store.save([state]), /OOM.*raise maxmemory/);
    server.runCli('CONFIG', 'SET', 'maxmemory', '0');
    await store.save([{ ...state, conversation: randomUUID() }]);
    assert.deepEqual(await readBadges(store, [state]), [undefined]);
  });

  it('explains a wrong password, a missing permission and a wrong clock', async () => {
    const check = async (url: string, clock = REAL_CLOCK): Promise<string> =>
      Object.values((await checkPushRedis(url, clock)) ?? ['ok']).join('; ');
    const url = toUrl(server);
    assert.equal(await check(url), 'ok');
    assert.match(await check(url.replace('hunter2', 'x')), /^WRONGPASS.*PARLEY_PUSH_REDIS_URL/);
    assert.match(await check(url, new VirtualTime(Date.now() - 10_000)), /seconds ahead.*NTP/);
    server.runCli('ACL', 'SETUSER', 'parley', '-info');
    assert.match(await check(url), /allow this Redis user .*\+info/);
  });
});

describe('unread counts in a Redis Cluster', () => {
  const cluster = new PushRedisCluster(...USER);
  let scripts: RedisScripts;
  let store: RedisUnreadStore;
  /** Holds the key on which every user's counts depend. The faults spare it, because losing it invalidates all counts. */
  let survivor: RedisUnderTest;
  let victim: RedisUnderTest;

  const setNodeTimeout = (ms: string): void => {
    for (const server of cluster.servers)
      cluster.run(server, 'CONFIG', 'SET', 'cluster-node-timeout', ms);
  };
  const listKeys = (server: RedisUnderTest): string => cluster.run(server, 'KEYS', '*');
  /** Returns a counted state on the victim, and one on another primary. */
  async function createStates(): Promise<[UnreadState, UnreadState]> {
    const states = Array.from({ length: 100 }, () => createUnreadState());
    await recount(store, states);
    const find = (keys: string): UnreadState =>
      states.find(({ user }) => keys.includes(user)) ?? assert.fail();
    return [find(listKeys(victim)), find(listKeys(survivor))];
  }

  before(async () => {
    await cluster.start();
    const { servers } = cluster;
    const hasStoreKey = (server: RedisUnderTest): boolean =>
      cluster.run(server, 'EXISTS', 'parley:push:a:store') === '0';
    survivor = servers.find(hasStoreKey) ?? assert.fail();
    victim = servers.find((server) => server !== survivor) ?? assert.fail();
    scripts = new RedisScripts([victim, survivor].map(toUrl), PUSH_REDIS);
    store = new RedisUnreadStore(scripts, 'a', REAL_CLOCK);
  });
  after(async () => {
    scripts.stop();
    await cluster.remove();
  });

  testUnreadStore(() => store);

  it('tries the next URL if a listed node has left the cluster', async () => {
    const busPort = String(await findFreePort());
    const left = new RedisUnderTest(...USER, '--cluster-enabled', 'yes', '--cluster-port', busPort);
    await left.start();
    const own = new RedisScripts([left, survivor].map(toUrl), PUSH_REDIS);
    const read = (): Promise<unknown> => own.readFields([['parley:push:none', 'field']]);
    try {
      assert.deepEqual(await read().catch(read), [[null]]);
    } finally {
      own.stop();
      await left.remove();
    }
  });

  it('explains why the discovery of the primaries failed', async () => {
    cluster.run(victim, 'ACL', 'SETUSER', 'parley', 'off');
    const problem = await checkPushRedis(toUrl(survivor), REAL_CLOCK);
    cluster.run(victim, 'ACL', 'SETUSER', 'parley', 'on');
    assert.match(problem?.cause ?? '', /^WRONGPASS/);
  });

  it('reads and writes at each step of a slot migration', async () => {
    let [state] = await createStates();
    const key = `parley:push:a:${state.user}`;
    const slot = cluster.run(victim, 'CLUSTER', 'KEYSLOT', key);
    const keys = cluster.run(victim, 'CLUSTER', 'GETKEYSINSLOT', slot, '100').split('\n');
    const [from = '', to = ''] = [victim, survivor].map((one) =>
      cluster.run(one, 'CLUSTER', 'MYID'),
    );
    const { password } = new URL(cluster.urls[0] ?? '');
    for (const [server, ...command] of [
      [survivor, 'CLUSTER', 'SETSLOT', slot, 'IMPORTING', from],
      [victim, 'CLUSTER', 'SETSLOT', slot, 'MIGRATING', to],
      [
        victim,
        'MIGRATE',
        '127.0.0.1',
        `${survivor.port}`,
        '',
        '0',
        '9000',
        'AUTH',
        password,
        'KEYS',
        ...keys,
      ],
      [survivor, 'CLUSTER', 'SETSLOT', slot, 'NODE', to],
      [victim, 'CLUSTER', 'SETSLOT', slot, 'NODE', to],
    ] as const) {
      assert.equal(cluster.run(server, ...command), 'OK');
      assert.deepEqual(await store.load([state]), [state]);
      state = { ...state, unread: state.unread + 1 };
      await recount(store, [state]);
    }
  });

  it('rejects a write to a hung primary, and has no badge after that write arrives late', async () => {
    const [state, other] = await createStates();
    // The cluster must stay up, so that the primary accepts the delayed write.
    setNodeTimeout('60000');
    victim.pause();
    const late = { ...state, unread: 5 };
    await assert.rejects(
      store.save([late]).finally(() => victim.resume()),
      /PARLEY_PUSH_REDIS_URL\): no response/,
    );
    assert.deepEqual(await store.load([state]), [late]);
    assert.deepEqual(await readBadges(store, [state, other]), [undefined, 1]);
  });

  it('has no badge for the users of a killed primary, whose replica missed a write', async () => {
    setNodeTimeout('3000');
    const replica = await cluster.addReplica(victim);
    await cluster.waitUntilHealthy();
    const [state, other] = await createStates();
    const offset = (server: RedisUnderTest): number =>
      Number(/master_repl_offset:(\d+)/.exec(cluster.run(server, 'INFO', 'replication'))?.[1]);
    const written = offset(victim);
    await waitFor(() => offset(replica) >= written);
    cluster.run(replica, 'CONFIG', 'SET', 'masterauth', 'wrong');
    assert.equal(cluster.run(victim, 'CLIENT', 'KILL', 'TYPE', 'replica'), '1');
    const lost = { ...state, unread: 2 };
    await store.save([lost]);
    await victim.kill();
    await waitFor(() => cluster.run(replica, 'ROLE').startsWith('master'), 'an election', {
      timeoutMs: 60_000,
    });
    await cluster.waitUntilHealthy(cluster.servers.filter((server) => server !== victim));
    assert.deepEqual(await waitForSuccess(() => store.load([state, other])), [state, other]);
    assert.deepEqual(await readBadges(store, [state, other]), [undefined, 1]);
    await recount(store, [lost]);
  });
});
