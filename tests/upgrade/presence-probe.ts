/** Checks presence and conversation lists between the gateways and stores of two versions. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import type { Account } from '../harness/users/accounts.ts';
import { fetchMetric } from '../harness/metrics-page.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { TestClient } from '../../gateways/testing/test-client.ts';
import type { ServerUnderTest } from '../harness/server-under-test.ts';
import { WAIT_MS } from './upgrade-steps.ts';

/** User IDs are random, so it takes several users to reach the stores of both versions. */
export const PROBE_USERS = 12;

export async function connect(
  { url }: ServerUnderTest,
  { accessToken }: Account,
  hello?: Record<string, unknown>,
): Promise<TestClient> {
  const client = new TestClient({ url: `${url.replace('http', 'ws')}/v1/ws`, format: 'json' });
  assert.equal((await client.hello(accessToken, hello)).error, undefined);
  return client;
}

export async function checkPresenceAndLists(
  upgraded: ServerUnderTest,
  old: ServerUnderTest,
  accounts: readonly Account[],
): Promise<void> {
  await waitFor(
    async () => (await fetchMetric(upgraded.url, 'parley_store_shards_led')) > 0,
    'the upgraded node to lead a shard',
    { timeoutMs: WAIT_MS, intervalMs: 200 },
  );
  const [ann = assert.fail(), bob = assert.fail(), ...others] = accounts.slice(0, PROBE_USERS);
  const watchers = [await connect(upgraded, ann), await connect(old, bob)];
  for (const [i, account] of others.entries()) {
    const { userId } = account;
    const own = await connect(i % 2 === 0 ? upgraded : old, account);
    const waitForStatus = (status: string): Promise<unknown> =>
      Promise.all(
        watchers.map((client) =>
          client.waitFor(({ presence }) =>
            (presence?.users ?? []).some((one) => one.userId === userId && one.status === status),
          ),
        ),
      );
    for (const client of watchers) {
      const body = { message: { text: { body: 'hello' } } };
      const send = { to: `direct:${userId}`, clientMessageId: randomUUID(), body };
      const { commit, error } = await client.request({ send });
      const { conversationId } = commit ?? assert.fail(JSON.stringify(error));
      const list = await client.call('Sync.ListConversations', {});
      assert.ok(JSON.stringify(list).includes(conversationId));
      await own.waitFor(
        ({ gap, rows }) => (gap ?? rows?.items[0])?.conversationId === conversationId,
      );
      await client.request({ focus: { conversations: [], users: [userId] } });
    }
    await waitForStatus('online');
    own.sendFrame({ bye: {} });
    await waitForStatus('offline');
  }
  for (const client of watchers) client.close();
}
