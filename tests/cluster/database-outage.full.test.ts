// @covers platform/database server/accounts server/monitoring/dependency-watch services/accounts/access
/** Two nodes on a primary with a synchronous standby. Node 1 lists both hosts, and node 2 uses one address that moves. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { after, before, describe, it } from 'mocha';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { FakeWebPush } from '../../services/push/testing/fake-web-push.ts';
import { buildUrl, PostgresUnderTest } from '../log-engines/postgres-under-test.ts';
import { RestUser, type Json } from '../harness/users/rest-user.ts';
import type { ServerUnderTest } from '../harness/server-under-test.ts';
import { callAdmin, DoctorFixture, fetchProblems } from './doctor-fixture.ts';
import { createClient, memoryStore } from '@parley/sdk';
import { createAuth } from '@parley/sdk/auth';
import { nodeWebSocket } from '@parley/sdk/node';

const WAIT = { timeoutMs: 60_000, intervalMs: 100 };
const HEALTHY = /^200 ready\n$/;
const SHARED = /^200 ready\nthe accounts database cannot commit/;

/** A proxy whose connections go silent, without closing, when it is moved. */
class MovingAddress {
  readonly #sockets: Socket[] = [];
  readonly #server = createServer((client) => {
    this.#sockets.push(client.on('error', () => undefined));
    if (this.#port === undefined) return;
    const server = connect(this.#port, '127.0.0.1').on('error', () => client.destroy());
    this.#sockets.push(server);
    client.pipe(server).pipe(client);
  });
  #port: number | undefined;

  async listen(): Promise<number> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return (this.#server.address() as AddressInfo).port;
  }

  moveTo(port: number | undefined): void {
    this.#port = port;
    for (const socket of this.#sockets) socket.unpipe();
  }

  stop(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }
}

async function expectReadiness({ url }: ServerUnderTest, expected: RegExp): Promise<void> {
  let found = '';
  const matches = async (): Promise<boolean> => {
    const response = await fetch(`${url}/readyz`);
    return expected.test((found = `${response.status} ${await response.text()}`));
  };
  await waitFor(matches, () => `${String(expected)} instead of ${found}`, WAIT);
}

function logIn({ url }: ServerUnderTest, username = 'ana'): Promise<Json> {
  const body = { username, password: 'a long password' };
  return new RestUser(url, username).request('POST', '/v1/auth/login', body);
}

describe('a cluster during database outages', () => {
  const fixture = new DoctorFixture();
  const address = new MovingAddress();
  const push = new FakeWebPush();
  let primary: PostgresUnderTest;
  let standby: PostgresUnderTest;
  let one: ServerUnderTest;
  let two: ServerUnderTest;
  let ana: RestUser;
  let bo: RestUser;

  async function expectRecovery(): Promise<void> {
    for (const node of [one, two])
      await waitFor(async () => (await logIn(node))['status'] === 200, 'a sign-in', WAIT);
    for (const node of [one, two]) await expectReadiness(node, HEALTHY);
    ana.token = String(((await logIn(one))['tokens'] as Json)['accessToken']);
  }

  before(async () => {
    await push.start();
    [primary, standby] = await PostgresUnderTest.createPair();
    address.moveTo(primary.port);
    const env = {
      PARLEY_ACCESS_TOKEN_TTL_MS: '10000',
      PARLEY_PUSH_PRIVATE: 'on',
      PARLEY_OUTAGE_REFRESH: 'on',
      PARLEY_MEDIA_DIR: `${fixture.root}/media`,
      PARLEY_CLUSTER_NODES: `1=127.0.0.1:${await findFreePort()}`,
      PARLEY_CLUSTER_GATEWAYS: `2=127.0.0.1:${await findFreePort()}`,
    };
    const moving = buildUrl([primary]).replace(`:${primary.port}`, `:${await address.listen()}`);
    one = fixture.addNode({ ...env, PARLEY_POSTGRES_URL: buildUrl([primary, standby]) });
    two = fixture.addNode({ ...env, PARLEY_POSTGRES_URL: moving, PARLEY_ROLES: 'gateway' });
    await Promise.all([one.start({}, WAIT.timeoutMs), two.start({}, WAIT.timeoutMs)]);
    ana = await new RestUser(one.url, 'ana').signUp();
    bo = await new RestUser(one.url, 'bob').signUp();
    await bo.registerPush(push.subscribe());
    await ana.sendText(`direct:${bo.userId}`, 'before');
    // The services create their tables in the background.
    await waitFor(() => push.taken.length > 0, 'the first push', WAIT);
    const migrating = "select from pg_locks where locktype = 'advisory'";
    await waitFor(async () => (await primary.query(migrating)).length === 0);
  });
  after(async () => {
    await fixture.remove();
    address.stop();
    await Promise.all([primary.kill(), standby.kill()]);
    await Promise.all([primary.remove(), standby.remove(), push.stop()]);
  });

  it('keeps chat running and its connections bounded without the synchronous standby', async () => {
    await standby.kill();
    const logIns = await Promise.all(Array.from({ length: 5 }, () => logIn(one)));
    assert.deepEqual(new Set(logIns.map(({ status }) => status)), new Set([503]));
    await two.stop();
    await two.start({}, WAIT.timeoutMs);
    for (const node of [one, two]) await expectReadiness(node, SHARED);
    const countWaiting = async (): Promise<number> =>
      (await primary.query("select from pg_stat_activity where wait_event = 'SyncRep'")).length;
    const waiting = await countWaiting();
    const isExpired = async (): Promise<boolean> =>
      (await ana.request('GET', '/v1/auth/sessions'))['reason'] === 'TOKEN_EXPIRED';
    await waitFor(isExpired, 'the token to expire', WAIT);
    assert.equal((await ana.sendText(`direct:${bo.userId}`, 'in grace'))['status'], 201);
    assert.match((await fetchProblems(one)).join('\n'), /cannot commit/);
    for (const node of [one, two]) assert.equal((await logIn(node))['status'], 503);
    assert.equal(await countWaiting(), waiting);
    await standby.start();
    await expectRecovery();
    assert.doesNotMatch(one.log + two.log, /this node is not ready/);
  });

  it('takes a node out of rotation while it alone lacks the database', async () => {
    address.moveTo(undefined);
    await expectReadiness(two, /^503 the accounts database cannot commit/);
    await expectReadiness(one, HEALTHY);
    const metrics = await (await fetch(`${two.url}/metrics`)).text();
    assert.match(metrics, /^parley_dependency_up\{.*"database".*\} 0/m);
    address.moveTo(primary.port);
    await expectRecovery();
  });

  it('lets only live sessions open the app on a node that restarted without the database', async () => {
    const { url } = two;
    const signUp = async (username: string) => {
      const auth = createAuth({ url });
      await auth.signUp({ username, password: 'a long password' });
      const user = new RestUser(url, username);
      user.token = (await auth.credential('start')).token;
      assert.equal((await user.sendText(`direct:${ana.userId}`, 'hello'))['status'], 201);
      return auth;
    };
    const live = await signUp('live');
    const ended = await Promise.all([signUp('gone'), signUp('disabled'), signUp('erased')]);
    await ended[0].askSignedIn('DELETE', '/v1/auth/sessions/current');
    await callAdmin(one, (admin) => admin.disableUser({ user: 'disabled' }));
    await ended[2].deleteAccount({ password: 'a long password' });
    const pending = `select from sessions where revoked_at is not null and announced_at is null
      union all select from erasures where stage in ('chats', 'account')`;
    await waitFor(async () => (await primary.query(pending)).length === 0, 'the erasure', WAIT);
    await primary.kill();
    await live.credential('expiring');
    await two.stop();
    await two.start({}, WAIT.timeoutMs);
    const { token } = await live.credential('refused');
    for (const auth of ended)
      await assert.rejects(auth.credential('refused'), {
        reason: /SESSION_REVOKED|BACKEND_UNAVAILABLE/,
      });
    assert.equal((await ana.request('POST', '/v1/export', {}, token))['status'], 503);
    const transports = [await nodeWebSocket()];
    const sdk = createClient({
      url,
      credential: live.credential,
      store: memoryStore(),
      transports,
    });
    try {
      await sdk.start();
      const send = () => sdk.direct(ana.userId).send({ text: { body: 'opened' } }).accepted;
      assert.equal((await send()).sequence, 2);
      const phases = new Set(['live']);
      sdk.connection.subscribe(() => phases.add(sdk.connection.get().phase));
      const isExpired = async (): Promise<boolean> =>
        (await ana.request('GET', '/v1/conversations', undefined, token))['status'] === 401;
      await waitFor(isExpired, 'the first token to expire', WAIT);
      assert.equal((await send()).sequence, 3);
      assert.deepEqual([...phases], ['live']);
    } finally {
      await sdk.stop();
    }
    await primary.start();
    await expectRecovery();
    await live.credential('refused');
    await live.askSignedIn('GET', '/v1/auth/sessions');
  });

  it('resumes sign-ins and push after a silent primary is replaced', async () => {
    await standby.setStandbyNames('');
    primary.freeze();
    for (const node of [one, two]) await expectReadiness(node, SHARED);
    assert.equal((await ana.sendText(`direct:${bo.userId}`, 'during'))['status'], 201);
    await standby.promote();
    address.moveTo(standby.port);
    await expectRecovery();
    const isPushed = (): boolean => push.taken.some(({ payload }) => payload['body'] === 'during');
    await waitFor(isPushed, 'the push', WAIT);
  });
});
