// @covers platform/database/standby server/accounts services/accounts/access
// @no-rerun
/** Two nodes with a large cluster's PostgreSQL settings, and a standby that is always half a second behind. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, describe, it } from 'mocha';
import { decodeJwt } from 'jose';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { TestClient } from '../../gateways/testing/test-client.ts';
import { toUuid } from '../../platform/database/rows.ts';
import { FakeWebPush } from '../../services/push/testing/fake-web-push.ts';
import { buildUrl, PostgresUnderTest } from '../log-engines/postgres-under-test.ts';
import { RestUser } from '../harness/users/rest-user.ts';
import type { ServerUnderTest } from '../harness/server-under-test.ts';
import { callAdmin, DoctorFixture, WAIT } from './doctor-fixture.ts';

async function readMetric({ url }: ServerUnderTest, name: string): Promise<number> {
  const page = await (await fetch(`${url}/metrics`)).text();
  return Number(new RegExp(`^parley_${name}\\S* (\\d+)`, 'm').exec(page)?.[1]);
}

describe('a cluster with a PostgreSQL standby', () => {
  const fixture = new DoctorFixture();
  const push = new FakeWebPush();
  let primary: PostgresUnderTest;
  let standby: PostgresUnderTest;
  let one: ServerUnderTest;
  let two: ServerUnderTest;
  let ana: RestUser;
  let userCount = 0;

  const signUp = (): Promise<RestUser> => new RestUser(two.url, `user${userCount++}`).signUp();

  async function connect({ token }: RestUser): Promise<TestClient> {
    const client = new TestClient({
      url: `${two.url.replace('http', 'ws')}/v1/ws`,
      format: 'json',
    });
    await client.hello(token);
    return client;
  }

  async function expectNotification(): Promise<void> {
    const user = await signUp();
    await user.registerPush(push.subscribe());
    await ana.sendText(`direct:${user.userId}`, user.name);
    await waitFor(() => push.taken.some(({ payload }) => payload['body'] === user.name));
  }

  /** The session is marked as announced, so that only the poll can deliver its revocation. */
  async function expectRevocation(): Promise<void> {
    const user = await signUp();
    const { iat = 0, exp = 0 } = decodeJwt(user.token);
    assert.equal(exp - iat, 3600);
    const client = await connect(user);
    await primary.query(`update sessions set revoked_at = now(), announced_at = now()
      where user_id = '${toUuid('usr', user.userId)}'`);
    await client.ended;
    assert.equal((await user.request('GET', '/v1/conversations'))['reason'], 'SESSION_REVOKED');
  }

  before(async () => {
    await push.start();
    primary = await PostgresUnderTest.createPrimary();
    await primary.query("alter system set recovery_min_apply_delay = '500ms'");
    standby = await primary.createStandby();
    const env = {
      PARLEY_POSTGRES_URL: buildUrl([primary]),
      PARLEY_POSTGRES_STANDBY_URL: buildUrl([standby]),
      PARLEY_LAST_SEEN_STEP_MS: '3600000',
      PARLEY_ACCESS_TOKEN_TTL_MS: '3600000',
      PARLEY_PUSH_PRIVATE: 'on',
      PARLEY_MEDIA_DIR: `${fixture.root}/media`,
      PARLEY_CLUSTER_NODES: `1=127.0.0.1:${await findFreePort()}`,
      PARLEY_CLUSTER_GATEWAYS: `2=127.0.0.1:${await findFreePort()}`,
    };
    [one, two] = [fixture.addNode(env), fixture.addNode({ ...env, PARLEY_ROLES: 'gateway' })];
    await Promise.all([one.start({}, WAIT.timeoutMs), two.start({}, WAIT.timeoutMs)]);
    ana = await new RestUser(one.url, 'ana').signUp();
    for (const node of [one, two]) await waitFor(() => readMetric(node, 'standby_reads_total'));
  });
  after(async () => {
    await fixture.remove();
    await standby.kill();
    await Promise.all([primary.remove(), standby.remove(), push.stop()]);
  });

  it('notifies a device that has just been registered', async () => {
    await expectNotification();
    const scans =
      "select from pg_stat_user_tables where relname = 'devices' and seq_scan + idx_scan > 0";
    await waitFor(
      async () => (await standby.query(scans)).length > 0,
      'a device lookup on the standby',
    );
  });

  it('revokes a one-hour token', expectRevocation);

  it('hides a user who becomes invisible', async () => {
    const user = await signUp();
    const [client, watcher] = [await connect(user), await connect(ana)];
    await client.sendText(`direct:${ana.userId}`, 'hello');
    await watcher.request({ focus: { conversations: [], users: [user.userId] } });
    const getStatus = () =>
      watcher.frames.flatMap(({ presence }) => presence?.users ?? []).at(-1)?.status;
    await waitFor(() => getStatus() === 'online');
    await client.call('Presence.Set', { status: 'invisible' });
    await waitFor(() => getStatus() === 'offline');
    for (const each of [client, watcher]) each.close();
  });

  it('concurrent users read their own latest profile, contacts, settings and records on the lagging standby', async () => {
    const users = await Promise.all([signUp(), signUp(), signUp()]);
    const fallbacks = await readMetric(two, 'standby_fallbacks_total');
    const writeAndRead = async (user: RestUser, i: number): Promise<void> => {
      const client = await connect(user);
      const peer = users[(i + 1) % users.length]?.userId ?? '';
      const text = `latest-${user.name}`;
      const sealed = Buffer.from(text).toString('base64');
      const conversationId = `direct:${peer}`;
      const scheduled = { requestId: randomUUID(), conversationId, dueTimeMs: Date.now() + 1e8 };
      const accountKey = Buffer.alloc(32, i + 1).toString('base64');
      const cases = [
        [
          'Users.UpdateMe',
          { user: { displayName: text }, updateMask: ['displayName'] },
          'Users.Get',
          { userId: 'me' },
          text,
        ],
        [
          'Users.UpdateMe',
          { user: { title: text }, updateMask: ['title'] },
          'Users.Search',
          { ids: [user.userId] },
          `"title":"${text}`,
        ],
        ['Users.SetContact', { userId: peer, state: 'friend' }, 'Users.ListContacts', {}, peer],
        [
          'Notifications.UpdateSettings',
          { keywords: { words: [text] } },
          'Notifications.GetSettings',
          {},
          text,
        ],
        ['UserData.Put', { kind: 'draft', key: 'k', value: text }, 'UserData.List', {}, text],
        [
          'Schedule.Create',
          { ...scheduled, message: { text: { body: text } } },
          'Schedule.List',
          {},
          text,
        ],
        ['Keys.PutVault', { name: 'test', sealed }, 'Keys.GetVault', { names: ['test'] }, sealed],
        ['Keys.Put', { accountKey }, 'Keys.Get', {}, accountKey],
      ] as const;
      const check = async ([write, change, read, request, expected]: (typeof cases)[number]) => {
        await client.call(write, change);
        // Two calls in one round are always merged.
        const responses = await Promise.all([
          client.call(read, request),
          client.call(read, request),
        ]);
        for (const response of responses.map((each) => JSON.stringify(each)))
          assert.ok(response.includes(expected), `${read} returned ${response}`);
      };
      await Promise.all(cases.map(check));
      client.close();
    };
    await Promise.all(users.map(writeAndRead));
    assert.equal(await readMetric(two, 'standby_fallbacks_total'), fallbacks);
  });

  it('a reconnect writes no row within an hour, the user after an hour, and the device after a day', async () => {
    const where = ({ userId }: RestUser): string => `where user_id = '${toUuid('usr', userId)}'`;
    const visit = async (user: RestUser): Promise<void> => {
      const client = await connect(user);
      client.sendFrame({ bye: {} });
      await client.ended;
    };
    // A new user's first time is always stored, and not before the times that the gateway already holds.
    const flush = async (): Promise<void> => {
      const marker = await signUp();
      await visit(marker);
      const seen = `select from devices ${where(marker)} and last_seen_at is not null`;
      await waitFor(async () => (await primary.query(seen)).length > 0);
    };
    const user = await signUp();
    // Joining the default channels also writes the user's row.
    const joined = `select from users ${where(user)} and not awaits_channels`;
    await waitFor(async () => (await primary.query(joined)).length > 0);
    // The other node can repeat that write.
    await flush();
    const written = [];
    for (const age of ['55 minutes', '65 minutes', '23 hours', '25 hours']) {
      const [old] =
        await primary.query(`with aged as (update users set last_seen_at = now() - interval '${age}' ${where(user)})
        update devices set last_seen_at = now() - interval '${age}' ${where(user)} returning xmin`);
      await visit(user);
      await flush();
      const rows = await primary.query(`select 'user' as name, xmin from users ${where(user)}
        union all select 'device', xmin from devices ${where(user)}`);
      written.push(rows.filter((row) => row['xmin'] !== old?.['xmin']).map((row) => row['name']));
    }
    assert.deepEqual(written, [[], ['user'], ['user'], ['user', 'device']]);
  });

  it('notifies, revokes, reports and stops while the standby hangs', async () => {
    standby.freeze();
    await Promise.all([expectRevocation(), expectNotification()]);
    assert.equal(await readMetric(two, 'standbys_excluded'), 1);
    const { troubles } = await callAdmin(two, (admin) => admin.checkServices({ own: true }));
    assert.match(JSON.stringify(troubles), /STANDBY_URL\): 127.0.0.1:\d+ is not used/);
    assert.match(two.log, /a PostgreSQL standby is not used/);
    assert.doesNotMatch(two.log + JSON.stringify(troubles), /word-of-the-log|grace period/);
    assert.equal(await two.stop(), 0);
  });
});
