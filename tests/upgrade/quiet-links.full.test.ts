// @requires git-history
// @no-rerun
// @covers broker/runtime/peers/audience cluster/links/link-keepalive
// @covers cluster/membership/connection-balancer platform/jobs/table-walk api/runtime/presence api/sync/sync-token
/** Large clusters of mixed versions. 0.4.0 is the last release without quiet Links, and 0.6.0 the last without background Links. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import pg from 'pg';
import { call, createUsers, mapParallel, type Account } from '../harness/users/accounts.ts';
import { fetchMetric } from '../harness/metrics-page.ts';
import { findDistantPeers } from '../../cluster/membership/distant-peers.ts';
import { POLL_MS } from '../../cluster/membership/gateway-directory.ts';
import { deliberatePause } from '../../core/testing/deliberate-pause.ts';
import { deriveSeed } from '../../core/testing/test-seed.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import type { TestClient } from '../../gateways/testing/test-client.ts';
import { readCachedMap } from '../../platform/data-directory/map-cache.ts';
import { getRelease } from '../../tools/releases.ts';
import { WebUser } from '../scale/web-user.ts';
import { createRandom, startLoad, type Load } from '../system/crashes/nemesis-run.ts';
import type { ServerUnderTest } from '../harness/server-under-test.ts';
import { checkPresenceAndLists, connect } from './presence-probe.ts';
import { RollingCluster } from './rolling-cluster.ts';
import {
  HOLD,
  SEND_INTERVAL_MS,
  startVersion,
  verifyLoad,
  WAIT_MS,
  waitForProgress,
} from './upgrade-steps.ts';
import { CURRENT_VERSION, extractRelease, type Version } from './versions.ts';

const NODES = [1, 2, 3, 4, 5];
/** Five nodes on one machine stall each other for longer than the default election timeout. */
const SETTINGS = { PARLEY_SCOPED_ROUTES_NODES_MIN: '2', PARLEY_ELECTION_TIMEOUT_MS: '1000' };

describe('quiet Links beside nodes of 0.4.0', () => {
  const cluster = new RollingCluster();
  let load: Load | undefined;
  after(async () => {
    await load?.stop();
    await cluster.remove();
  });

  it('lose nothing while distant nodes of both versions restart', async function () {
    this.timeout(1_200_000);
    const released = await extractRelease(getRelease('0.4.0').commit);
    await cluster.start(released, SETTINGS, NODES);
    load = await startLoad({
      server: cluster,
      random: createRandom(deriveSeed(23)),
      everyMs: SEND_INTERVAL_MS,
    });
    const [, , third = assert.fail(), fourth = assert.fail(), fifth = assert.fail()] =
      cluster.nodes;
    const map = await waitFor(() => readCachedMap(fifth.dataDir), 'the cluster map');
    assert.deepEqual([...findDistantPeers(map, 5, 2)], [3, 4]);
    for (const node of [fifth, third, fourth]) {
      const version = node === fourth ? released : CURRENT_VERSION;
      await cluster.restart(node, () => startVersion(node, version, HOLD));
      await waitForProgress(load);
    }
    await verifyLoad(load, true);
  });
});

/** The tests run in order. */
describe('a node with the large-cluster settings beside nodes of 0.6.0', function () {
  this.timeout(1_200_000);
  const wait = { timeoutMs: WAIT_MS, intervalMs: 200 };
  const cluster = new RollingCluster();
  const webUsers: WebUser[] = [];
  let released: Version;
  const clients: TestClient[] = [];
  let accounts: readonly Account[];
  let leaving: Account;
  let upgraded: ServerUnderTest;
  /** Runs 0.6.0, and shares no shard with the upgraded node. */
  let distant: ServerUnderTest;
  let old: ServerUnderTest;

  async function query(text: string): Promise<Record<string, unknown>[]> {
    const client = new pg.Client(cluster.postgresUrl);
    await client.connect();
    try {
      return (await client.query<Record<string, unknown>>(text)).rows;
    } finally {
      await client.end();
    }
  }

  const fetchAll = (name: string): Promise<number[]> =>
    Promise.all(cluster.nodes.map(({ url }) => fetchMetric(url, name)));

  before(async () => {
    released = await extractRelease(getRelease('0.6.0').commit);
    const more = { PARLEY_DEFERRED_RECORDS_NODES_MIN: '2', PARLEY_RATE_LIMITS: 'off' };
    await cluster.start(released, { ...SETTINGS, ...more }, NODES);
    [old = assert.fail(), , upgraded = assert.fail(), , distant = assert.fail()] = cluster.nodes;
    const map = await waitFor(() => readCachedMap(upgraded.dataDir), 'the cluster map');
    assert.ok(findDistantPeers(map, 3, 2).has(5));
    [leaving = assert.fail(), ...accounts] = await createUsers(old.url, 'user', 56);
    webUsers.push(await WebUser.signUp(old.url, 'ann'), await WebUser.signUp(upgraded.url, 'bob'));
    // The sessions fill several pages, and half of the copies have expired.
    await query(`insert into sessions (session_id, user_id, device_id, refresh_count, rotated_at,
        refresh_expires_at, expires_at, created_at, last_seen_at)
      select gen_random_uuid(), user_id, device_id, 1, rotated_at,
        refresh_expires_at - i % 2 * interval '10 years', expires_at, created_at, last_seen_at
      from sessions, generate_series(1, 60) i`);
    await cluster.restart(upgraded, () =>
      startVersion(upgraded, CURRENT_VERSION, {
        ...HOLD,
        PARLEY_PRESET: 'large-cluster',
        PARLEY_REFRESH_ROTATION_MS: '86400000',
        PARLEY_CLUSTER_REBALANCE_INTERVAL_MS: '1000',
      }),
    );
  });
  after(async () => {
    await Promise.all(webUsers.map((user) => user.stop()));
    await cluster.remove();
  });

  it('exchanges presence changes and lists with them', () =>
    checkPresenceAndLists(upgraded, distant, accounts));

  it('shares their sessions, although it rotates tokens only daily', async () => {
    const { accessToken, refreshToken: first } = leaving;
    const refresh = async ({ url }: ServerUnderTest, refreshToken: string): Promise<string> => {
      const { body } = await call(url, 'POST', '/v1/auth/refresh', { body: { refreshToken } });
      return (body['tokens'] as Account | undefined)?.refreshToken ?? JSON.stringify(body);
    };
    assert.equal(await refresh(upgraded, first), first);
    const second = await refresh(old, first);
    assert.notEqual(second, first);
    // The first call repeats a refresh whose response was lost.
    assert.deepEqual(
      [await refresh(upgraded, first), await refresh(upgraded, second)],
      [second, second],
    );
    await call(old.url, 'DELETE', '/v1/auth/sessions/current', { token: accessToken });
    assert.match(await refresh(upgraded, second), /SESSION_REVOKED/);
  });

  it('lets the SDK reload its data without the account summary', async () => {
    const [ann = assert.fail(), bob = assert.fail()] = webUsers;
    await ann.sendText(bob.userId);
    await Promise.all([ann.start([bob.userId]), bob.start([ann.userId])]);
    for (const user of webUsers) {
      await user.reconnect();
      await user.stop();
      const calls = user.calls.filter((method) => /Summary|(Calls|UserData)\.List/.test(method));
      assert.deepEqual(calls.toSorted(), ['Calls.List', 'UserData.List']);
    }
  });

  it('moves clients after one of them returns, and the clients resume there', async () => {
    // The average reaches the minimum of ten only if the old node's clients count.
    const connectUser = (i: number): Promise<TestClient> =>
      connect(i < 45 ? upgraded : old, accounts[i] ?? assert.fail());
    clients.push(...(await mapParallel(accounts.length, connectUser)));
    // The first users have conversations, so their tokens name shards.
    const tokens = await Promise.all(
      clients.map(async (client) => {
        const { result } = await client.call('Sync.ListConversations', {});
        return (result?.response as unknown as { syncToken: string } | undefined)?.syncToken;
      }),
    );
    await cluster.restart(distant, async () => {
      await deliberatePause(POLL_MS, 'a poll must find the node down');
      await startVersion(distant, released);
    });
    const findMoved = (): number =>
      clients.findIndex(({ frames }) => frames.some(({ drain }) => drain !== undefined));
    await waitFor(() => findMoved() >= 0, 'a request to reconnect', wait);
    const moved = findMoved();
    const resume = { syncToken: tokens[moved] };
    const client = await connect(distant, accounts[moved] ?? assert.fail(), { resume });
    clients.push(client);
    assert.equal(client.frames.find(({ ready }) => ready !== undefined)?.ready?.resumed, true);
  });

  it('removes its routes from their stores without further traffic', async () => {
    const counts = await fetchAll('parley_store_routes');
    assert.ok(counts.filter((routes) => routes > 0).length > 1, counts.join());
    for (const client of clients) client.close();
    const isEmpty = async (): Promise<boolean> =>
      (await fetchAll('parley_store_routes')).every((routes) => routes === 0);
    await waitFor(isEmpty, 'stores without routes', wait);
  });

  it('keeps its idle Links to them', async () => {
    const countLosses = (): number[] =>
      cluster.nodes.map(({ log }) => log.split('gateway disconnected').length);
    const losses = countLosses();
    await deliberatePause(45_000, '0.6.0 closes a quiet Link after 38 seconds of silence');
    assert.deepEqual(countLosses(), losses);
    for (const { log } of cluster.nodes) assert.doesNotMatch(log, /record of an? (unknown )?kind/);
  });

  it('walks the sessions, and counts the same users as their scan', async () => {
    const readTotals = "select totals[1] as day from table_walks where name = 'sessions'";
    const day = await waitFor(async () => (await query(readTotals))[0]?.['day'], 'a pass', wait);
    // Only the restarted node has scanned the table since the users signed up.
    const scanned = await fetchMetric(distant.url, 'parley_users_active_day');
    assert.deepEqual([Number(day), scanned], [58, 58]);
    assert.deepEqual(await query('select from sessions where refresh_expires_at < now()'), []);
  });
});
