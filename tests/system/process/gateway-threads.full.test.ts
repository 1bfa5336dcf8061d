// @no-rerun
// @covers server/threads server/node.ts server/accounts api/admission gateways/http/listen.ts services/accounts/access
/** Checks that clients and operators see one server, whichever of its three gateway threads they reach. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { after, afterEach, before, describe, it } from 'mocha';
import { fetchMetric } from '../../harness/metrics-page.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { parseLocation } from '../../../gateways/live/gateway-location.ts';
import { TestClient } from '../../../gateways/testing/test-client.ts';
import { createUser, type Account } from '../conformance/accounts.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const QUOTA = 120;
const CONNECTIONS_MAX = 6;
/** This many new connections miss one of three threads in fewer than one of 10,000 runs. */
const TRIES = 30;
const env = {
  PARLEY_GATEWAY_THREADS: '3',
  PARLEY_HTTP_PORT: '0',
  PARLEY_REQUEST_RATE: String(QUOTA),
  PARLEY_CONNECTIONS_MAX: String(CONNECTIONS_MAX),
};

describe('a server with three gateway threads', () => {
  const server = new ServerUnderTest({ env });
  const clients: TestClient[] = [];
  const countConnections = (): Promise<number> =>
    fetchMetric(server.url, 'parley_gateway_connections');
  before(() => server.start());
  after(() => server.remove());
  afterEach(() => {
    for (const client of clients.splice(0)) client.close();
  });

  function open(): TestClient {
    const client = new TestClient({ url: `${server.url}/v1/ws`, format: 'json' });
    clients.push(client);
    return client;
  }

  async function connectTo(thread: number, { accessToken }: Account): Promise<TestClient> {
    for (let i = 0; i < 4 * TRIES; i++) {
      const client = open();
      const { ready } = await client.hello(accessToken);
      if (parseLocation(ready?.connectionId ?? '')?.gateway === thread) return client;
      client.close();
    }
    return assert.fail(`thread ${thread} accepts no connections`);
  }

  /** Uses a new connection, which reaches any thread. */
  async function call(line: string, { accessToken }: Account, body?: object) {
    const [method, path = ''] = line.split(' ');
    const headers = { authorization: `Bearer ${accessToken}`, 'content-type': 'application/json' };
    const sent = request(server.url + path, { method, headers, agent: false });
    sent.end(body && JSON.stringify(body));
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    return { status: response.statusCode, headers: response.headers, body: await text(response) };
  }

  it('applies PARLEY_CONNECTIONS_MAX to the whole node, and frees closed connections', async () => {
    for (let i = 0; i < CONNECTIONS_MAX; i++)
      await open().hello((await createUser(server.url)).accessToken);
    await waitFor(async () => (await countConnections()) === CONNECTIONS_MAX);
    assert.match((await open().ended).reason, /TOO_MANY_CONNECTIONS/);
    for (const client of clients) client.close();
    await waitFor(async () => (await countConnections()) === 0);
    assert.ok((await open().hello((await createUser(server.url)).accessToken)).ready);
  });

  it('delivers between threads, and hides read receipts as soon as a user turns them off', async () => {
    const [ana, bob] = [await createUser(server.url), await createUser(server.url)];
    const [sender, reader] = [await connectTo(1, ana), await connectTo(2, bob)];
    const epoch = reader.frames[0]?.ready?.epoch;
    for (let i = 0; i < 10; i++) {
      const reads = i % 2 === 0 ? 'all' : 'none';
      assert.equal((await call('PATCH /v1/users/me', bob, { privacy: { reads } })).status, 200);
      const { commit } = await sender.sendText(`direct:${bob.userId}`, 'seen?');
      assert.ok(commit !== undefined);
      const { conversationId, sequence } = commit;
      await reader.waitForRow(conversationId, sequence);
      await reader.call('Messages.Report', { read: [{ conversationId, epoch, sequence }] });
      const { result } = await sender.call('Messages.ListReceipts', { conversationId, sequence });
      assert.equal(JSON.stringify(result).includes('"read":1'), reads === 'all', `round ${i}`);
    }
  });

  it('returns a changed profile on every thread at once', async () => {
    const ana = await createUser(server.url);
    for (let i = 0; i < TRIES; i++) {
      await call('PATCH /v1/users/me', ana, { displayName: `Ana ${i}` });
      assert.match((await call(`GET /v1/users?ids=${ana.userId}`, ana)).body, RegExp(`"Ana ${i}"`));
    }
  });

  it('grants exactly one quota, and counts it down in the RateLimit header', async () => {
    const ana = await createUser(server.url);
    const responses = await Promise.all(
      Array.from({ length: QUOTA + TRIES }, () => call('GET /v1/users/me', ana)),
    );
    const remaining = responses
      .filter(({ status }) => status !== 429)
      .map(({ headers }) => Number(/r=(\d+)/.exec(String(headers['ratelimit']))?.[1]));
    assert.deepEqual(
      remaining.toSorted((a, b) => a - b),
      Array.from({ length: QUOTA }, (_, i) => i),
    );
  });

  it('ends a signed-out session on every thread', async () => {
    for (const thread of [0, 1, 2]) {
      const ana = await createUser(server.url);
      const client = await connectTo(thread, ana);
      assert.equal((await call('DELETE /v1/auth/sessions/current', ana)).status, 204);
      const later = Array.from({ length: TRIES }, () => call('GET /v1/conversations', ana));
      for (const { status } of await Promise.all(later)) assert.equal(status, 401);
      assert.match((await client.ended).reason, /SESSION_REVOKED/);
    }
  });

  it('keeps only the newest connection of a device', async () => {
    const ana = await createUser(server.url);
    let older = open();
    await older.hello(ana.accessToken);
    for (let i = 0; i < TRIES; i++) {
      const newer = open();
      void newer.hello(ana.accessToken);
      const closed = await Promise.race([older, newer].map((one) => one.ended.then(() => one)));
      assert.ok(closed === older, `round ${i} closed the newer connection`);
      older = newer;
    }
  });

  it('serves a long-polling session through every thread', async () => {
    const ana = await createUser(server.url);
    const opened = await call('POST /v1/session:open', ana, { hello: {} });
    const connectionId = /con_\w+/.exec(opened.body)?.[0];
    assert.ok(connectionId !== undefined, opened.body);
    for (let i = 0; i < TRIES; i++) {
      const polled = await call('POST /v1/session:poll', ana, { connectionId, waitMs: 1 });
      assert.equal(polled.status, 200, polled.body);
    }
    await waitFor(
      async () => (await fetchMetric(server.url, 'parley_gateway_passed_on_total')) > 0,
    );
  });

  it('does not let a second server share its port', async () => {
    const second = new ServerUnderTest({
      env: { ...env, PARLEY_HTTP_PORT: new URL(server.url).port },
    });
    try {
      await assert.rejects(second.start(), /HTTP cannot listen on .*the port is in use/);
    } finally {
      await second.remove();
    }
  });

  it('drains every thread when it stops', async () => {
    const connected: TestClient[] = [];
    for (const thread of [0, 1, 2])
      connected.push(await connectTo(thread, await createUser(server.url)));
    assert.equal(await server.stop(), 0, server.log);
    for (const { ended } of connected) assert.match((await ended).reason, /DRAINING/);
  });
});
