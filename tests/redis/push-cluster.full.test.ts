// @requires redis openssl
// @covers services/push platform/redis
// @no-rerun
/** Three real nodes keep their unread counts in a real Redis Cluster with TLS. The tests build on each other. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, describe, it } from 'mocha';
import { fetchMetric } from '../harness/metrics-page.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { Database, type Row } from '../../platform/database/database.ts';
import { toUuid } from '../../platform/database/rows.ts';
import { PUSH } from '../../services/push/descriptor.ts';
import { FakeWebPush } from '../../services/push/testing/fake-web-push.ts';
import { BackedUpCluster } from '../cluster/backed-up-cluster.ts';
import { RestUser, type Json } from '../harness/users/rest-user.ts';
import { PushRedisCluster } from './push-redis.ts';

const NODES = [1, 2, 3];
const READERS = 12;
const GROUPS = 12;
const SETTINGS = { PARLEY_PUSH_PRIVATE: 'on', PARLEY_PUSH_TRACE: 'off', PARLEY_SHARDS: '8' };
const WAIT = { timeoutMs: 90_000 };

describe('three nodes with unread counts in a Redis Cluster', () => {
  const cluster = new BackedUpCluster();
  const redis = new PushRedisCluster();
  const service = new FakeWebPush();
  const readers: RestUser[] = [];
  /** Every reader is in every group, so all readers have the same badge. */
  const unread = new Map<string, number>();
  let writer: RestUser;
  let database: Database;

  const sql = (text: string): Promise<readonly Row[]> => database.session((one) => one.run(text));
  const getGroup = (i: number): string => [...unread.keys()][i] ?? assert.fail();
  const sumUnread = (): number => [...unread.values()].reduce((sum, count) => sum + count, 0);
  const countKeys = (text: string): number =>
    redis.servers
      .map((one) => redis.run(one, 'KEYS', '*'))
      .join()
      .split(text).length - 1;
  const runDoctor = async (): Promise<string> =>
    (await cluster.attempt(1, ['doctor', '--json'])).out;

  /** Repeats the request while leaders move. */
  async function call(request: () => Promise<Json>): Promise<Json> {
    const response = await waitFor(async () => {
      const one = await request();
      return Number(one['status']) < 500 && one;
    });
    assert.ok(Number(response['status']) < 300, JSON.stringify(response));
    return response;
  }

  /** Returns the text. */
  async function send(group: string): Promise<string> {
    const id = randomUUID();
    await call(() => writer.sendText(group, id, id));
    unread.set(group, (unread.get(group) ?? 0) + 1);
    return id;
  }

  /** Waits until every reader has received a matching notification, and returns the distinct badges. */
  async function receive(matches: (payload: Json) => boolean): Promise<unknown[]> {
    const find = (): typeof service.taken =>
      service.taken.filter(({ payload }) => matches(payload));
    await waitFor(
      () => new Set(find().map(({ endpoint }) => endpoint)).size === READERS,
      () => `${READERS} notifications, not ${find().length}\n${cluster.formatLogs()}`,
      WAIT,
    );
    return [...new Set(find().map(({ payload }) => payload['badge']))];
  }

  const receiveText = (text: string): Promise<unknown[]> =>
    receive(({ body }) => String(body).includes(text));
  const sendToAll = (): Promise<string[]> => Promise.all([...unread.keys()].map(send));

  /** Sends until every reader gets a badge. A badge may be missing before that, but never wrong. */
  async function waitForBadges(): Promise<void> {
    const hasBadges = async (): Promise<boolean> => {
      const badges = await receiveText(await send(getGroup(0)));
      for (const badge of badges) assert.equal(badge ?? sumUnread(), sumUnread());
      return !badges.includes(undefined);
    };
    await waitFor(hasBadges, 'badges', WAIT);
  }

  const waitForWorkers = (): Promise<boolean> =>
    waitFor(
      async () =>
        (
          await sql(
            `select distinct holder from parley_consumers.positions where consumer = 'push' and holder <> '' and held_until > now()`,
          )
        ).length === NODES.length,
      'a shard for each worker',
      WAIT,
    );

  before(async () => {
    await Promise.all([cluster.prepare(), service.start()]);
    await redis.startTls(cluster.root);
    for (const id of NODES)
      cluster.create(id, {
        ...cluster.storage,
        ...redis.env,
        ...SETTINGS,
        PARLEY_CLUSTER_NODES: cluster.list(...NODES),
      });
    await cluster.start(NODES);
    database = new Database({
      target: { url: cluster.storage['PARLEY_POSTGRES_URL'] ?? '' },
      poolMax: 1,
    });
    writer = await new RestUser(cluster.node(1).url, 'writer').signUp();
    for (let i = 0; i < READERS; i++) {
      const reader = await new RestUser(cluster.node(1).url, `reader${i}`).signUp();
      await call(() => reader.registerPush(service.subscribe()));
      readers.push(reader);
    }
    for (let i = 0; i < GROUPS; i++) {
      const group = {
        requestId: randomUUID(),
        name: `${i}`,
        members: readers.map(({ userId }) => userId),
      };
      unread.set(
        String(
          (await call(() => writer.request('POST', '/v1/conversations', group)))['conversationId'],
        ),
        0,
      );
    }
    await waitForWorkers();
    const settled = `select from parley_push.store where is_settled and name <> 'postgres'`;
    await waitFor(async () => (await sql(settled)).length === 1, 'the switch to Redis', WAIT);
    await Promise.all((await sendToAll()).map(receiveText));
    await waitForBadges();
  });
  after(async () => {
    await Promise.all([database?.stop(), redis.remove(), service.stop()]);
    await cluster.remove();
  });

  it('delivers every notification and retraction with an exact badge, and writes no push row to PostgreSQL', async () => {
    await sql(`create table written (name text);
      create function note_write() returns trigger language plpgsql as
        'begin insert into public.written values (tg_table_name); return null; end'`);
    for (const table of Object.keys(PUSH.tables))
      await sql(
        `create trigger noted after insert or update or delete on ${table} for each row execute function note_write()`,
      );
    const first = service.taken.length;
    for (const group of unread.keys())
      assert.deepEqual(await receiveText(await send(group)), [sumUnread()]);
    // Concurrent workers send in any order, but the last one to write sees every count.
    await Promise.all((await sendToAll()).map(receiveText));
    await receive(({ badge }) => badge === sumUnread());
    const conversationId = getGroup(1);
    const { head } = await call(() => writer.request('GET', `/v1/conversations/${conversationId}`));
    const read = [{ conversationId, sequence: head }];
    for (const reader of readers)
      await call(() => reader.request('POST', '/v1/receipts', { read }));
    unread.set(conversationId, 0);
    assert.deepEqual(await receive(({ kind }) => kind === 'read'), [sumUnread()]);
    assert.equal(service.taken.length - first, READERS * (2 * GROUPS + 1));
    assert.deepEqual(await sql('select * from written'), []);
  });

  it('removes a conversation from the badges of the users who left it', async () => {
    const group = getGroup(2);
    for (const { userId } of readers)
      await call(() => writer.request('DELETE', `/v1/conversations/${group}/members/${userId}`));
    unread.delete(group);
    await waitFor(
      async () => (await receiveText(await send(getGroup(0)))).join() === `${sumUnread()}`,
    );
  });

  it('keeps chat running while Redis is down, and notifies everyone once it restarts empty', async () => {
    await Promise.all(redis.servers.map((server) => server.kill()));
    const texts = await sendToAll();
    const report = await runDoctor();
    assert.match(report, /cannot use Redis at [\d.:]+ \(PARLEY_PUSH_REDIS_URL\)/);
    for (const server of redis.servers) await server.start();
    await Promise.all(texts.map(receiveText));
    await waitForBadges();
    const logs = NODES.map((id) => cluster.node(id).log).join();
    assert.match(logs, /cannot use Redis \(PARLEY_PUSH_REDIS_URL\)/);
    assert.ok(!(report + logs).includes(new URL(redis.urls[0] ?? '').password));
  });

  // The remaining tests take minutes. The nightly run sets this variable.
  if (process.env['ALL_REDIS_FAULTS'] !== '1') return;

  it('loses no notification when a primary hangs under load and is replaced', async () => {
    const primary = redis.servers[0] ?? assert.fail();
    await redis.addReplica(primary);
    await sendToAll();
    primary.pause();
    await Promise.all((await sendToAll()).map(receiveText));
    await primary.kill();
    await waitForBadges();
  });

  it('omits badges while one node has Redis turned off, and doctor explains why', async () => {
    await cluster.node(3).stop();
    await cluster.start([3], { PARLEY_PUSH_REDIS_URL: '' });
    const hasConflict = async (): Promise<boolean> => {
      const badges = (await Promise.all((await sendToAll()).map(receiveText))).flat();
      return (
        badges.every((badge) => badge === undefined) &&
        (await fetchMetric(cluster.node(1).url, 'parley_push_store_conflict')) === 1
      );
    };
    await waitForWorkers();
    await waitFor(hasConflict, 'a conflict', WAIT);
    assert.match(await runDoctor(), /set the same PARLEY_PUSH_REDIS_URL/);
    await cluster.node(3).stop();
    await cluster.start([3]);
    await waitForBadges();
  });

  it('ignores the newer counts in Redis after a restore', async () => {
    await cluster.run(1, ['backup', 'to', cluster.place]);
    const backedUp = [...unread];
    await Promise.all((await sendToAll()).map(receiveText));
    const PARLEY_HTTP_PORT = new URL(cluster.node(1).url).port;
    await cluster.loseEverything();
    cluster.create(1, { ...redis.env, ...SETTINGS, PARLEY_HTTP_PORT });
    await cluster.run(1, ['restore', cluster.place]);
    await cluster.start([1]);
    for (const [group, count] of backedUp) unread.set(group, count);
    await waitFor(() => countKeys(':store') === 2, 'a second namespace', WAIT);
    await waitForBadges();
    assert.equal(countKeys(toUuid('usr', readers[0]?.userId ?? '')), 2);
  });

  it('replaces the hash of an erased user with a tombstone', async () => {
    const { name, userId } = readers[0] ?? assert.fail();
    const hasTombstone = (): boolean =>
      redis.servers.some((one) =>
        redis
          .run(one, 'KEYS', `*${toUuid('usr', userId)}`)
          .split('\n')
          .some((key) => redis.run(one, 'HKEYS', key).trim() === 'erased'),
      );
    await cluster.run(1, ['user', 'erase', name, '--yes']);
    await waitFor(hasTombstone, 'the erasure', WAIT);
  });
});
