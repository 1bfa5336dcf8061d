// @covers services/push
/** R231: in a group of 50, online members receive a message over their connections, and the others get a push notification. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { createClient, type Client } from '@parley/sdk';
import { nodeWebSocket } from '@parley/sdk/node';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { TestClient } from '../../../gateways/testing/test-client.ts';
import { FakeWebPush } from '../../../services/push/testing/fake-web-push.ts';
import { RestUser } from '../../harness/users/rest-user.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const MEMBERS = 50;
const ONLINE = 30;

describe('a message to a group of 50 with 30 members online', () => {
  const service = new FakeWebPush();
  const server = new ServerUnderTest({ env: { PARLEY_PUSH_PRIVATE: 'on' } });
  const clients: Client[] = [];

  before(async () => {
    await service.start();
    await server.start();
  });
  after(async () => {
    await Promise.all(clients.map((client) => client.stop()));
    await server.remove();
    await service.stop();
  });

  it('reaches 30 members immediately and notifies the other 20', async () => {
    const users = await Promise.all(
      Array.from({ length: MEMBERS }, (_, i) => new RestUser(server.url, `member${i}`).signUp()),
    );
    const endpoints = await Promise.all(
      users.map(async (user) => {
        const subscription = service.subscribe();
        await user.registerPush(subscription);
        return subscription.endpoint;
      }),
    );
    const [ana] = users;
    assert.ok(ana !== undefined);
    const members = users.slice(1).map(({ userId }) => userId);
    const made = { requestId: randomUUID(), name: 'Fifty', members };
    const { conversationId } = await ana.request('POST', '/v1/conversations', made);
    const got = new Set<string>();
    for (const { token, userId, deviceId } of users.slice(0, ONLINE)) {
      const client = createClient({
        url: server.url,
        credential: async () => ({ token, userId, deviceId }),
        transports: [await nodeWebSocket()],
      });
      client.on('message', () => got.add(userId));
      clients.push(client);
      await client.start();
      await waitFor(() => client.connection.get().phase === 'live', `${userId} online`, {
        timeoutMs: 60_000,
      });
    }
    await ana.sendText(String(conversationId), 'land in sight');
    await waitFor(() => got.size >= ONLINE - 1, 'the message at all who are there');
    await waitFor(() => service.taken.length >= MEMBERS - ONLINE, 'the notifications');
    // If a connected device does not acknowledge a message, it receives a push notification after a grace period. Once
    // that has happened for a later message, we know that the grace period for the group message has also expired.
    const sleeper = await new RestUser(server.url, 'sleeper').signUp();
    const sentinel = service.subscribe();
    await sleeper.registerPush(sentinel);
    const socket = new TestClient({
      url: `${server.url.replace('http', 'ws')}/v1/ws`,
      format: 'json',
    });
    await socket.hello(sleeper.token);
    await ana.sendText(`direct:${sleeper.userId}`, 'wake up');
    await waitFor(
      () => service.taken.some(({ endpoint }) => endpoint === sentinel.endpoint),
      'the sentinel notification',
      { timeoutMs: 60_000 },
    );
    socket.close();
    const pushes = service.taken.filter(({ endpoint }) => endpoint !== sentinel.endpoint);
    const notified = new Set(pushes.map(({ endpoint }) => endpoint));
    assert.deepEqual([...notified].sort(), endpoints.slice(ONLINE).sort());
    assert.equal(pushes.length, MEMBERS - ONLINE);
  });
});
