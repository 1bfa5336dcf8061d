// @covers gateways/live/capacity platform/system/process-resources
/** Connects users to a server with a small JavaScript heap until it is full. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { TestClient } from '../../../gateways/testing/test-client.ts';
import { createUser, createUsers, type Account } from '../conformance/accounts.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const USERS_MAX = 15_000;

describe('a server at its heap limit', () => {
  const server = new ServerUnderTest({
    env: { PARLEY_RATE_LIMITS: 'off', NODE_OPTIONS: '--max-old-space-size=80' },
  });
  const clients: TestClient[] = [];
  before(() => server.start());
  after(async () => {
    for (const client of clients) client.close();
    await server.remove();
  });

  async function connect({ accessToken }: Account) {
    const client = new TestClient({ url: `${server.url}/v1/ws`, format: 'json' });
    clients.push(client);
    void client.hello(accessToken);
    return (await client.waitFor(() => true)).error;
  }

  it('rejects connections with a delay instead of crashing, and still serves its users', async () => {
    // Garbage also counts as used, so the server accepts more users after a collection.
    for (let rejectedRounds = 0; rejectedRounds < 10;) {
      assert.ok(clients.length < USERS_MAX, 'the server keeps accepting connections');
      const errors = await Promise.all((await createUsers(server.url, 48)).map(connect));
      const full = errors.filter((error) => error?.metadata['limit'] === 'memory');
      for (const error of full) assert.ok((error?.retryAfterMs ?? 0) >= 1000);
      rejectedRounds = full.length === errors.length ? rejectedRounds + 1 : 0;
    }
    const { userId } = await createUser(server.url);
    assert.ok((await clients[0]?.sendText(`direct:${userId}`, 'hi'))?.commit);
  });
});
