// @covers api/store-client/route gateways/live/routes broker/fanout
// @no-rerun
/** Three real nodes with the routing that large clusters use. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, describe, it } from 'mocha';
import { call } from '../harness/users/accounts.ts';
import { ClusterProcess } from '../harness/cluster-process.ts';
import { TestClient } from '../../gateways/testing/test-client.ts';

describe('a cluster with scoped routes (R191)', () => {
  let cluster: ClusterProcess;
  before(async () => {
    cluster = await ClusterProcess.start({ PARLEY_SCOPED_ROUTES_NODES_MIN: '2' });
  });
  after(() => cluster.remove());

  async function join(
    node: number,
    username: string,
  ): Promise<{ userId: string; client: TestClient }> {
    const url = cluster.nodes[node]?.url ?? '';
    const body = { username, password: 'correct horse battery' };
    const account = await call(url, 'POST', '/signup', { body });
    const client = new TestClient({ url: `${url.replace('http', 'ws')}/v1/ws`, format: 'json' });
    await client.hello(String(account.body['access_token']));
    // The first list may begin before the gateway knows the leader of the user's shard.
    for (let i = 0; i < 2; i++) await client.call('Sync.ListConversations', {});
    return { userId: String(account.body['user_id']), client };
  }

  it('delivers new conversations, later messages and presence across nodes', async () => {
    const ann = await join(0, 'ann');
    for (const [i, name] of ['bob', 'cyd', 'dee', 'eve'].entries()) {
      const { userId, client } = await join(1 + (i % 2), name);
      const { commit } = await ann.client.request({
        send: {
          to: `direct:${userId}`,
          clientMessageId: randomUUID(),
          body: { message: { text: { body: 'first' } } },
        },
      });
      const id = commit?.conversationId ?? assert.fail('the message was rejected');
      // Only a scoped route causes a gap or makes a connected recipient count as queued.
      await (commit?.queued === 1
        ? client.waitFor(({ gap, rows }) => (gap ?? rows?.items[0])?.conversationId === id)
        : client.waitFor(({ gap }) => gap?.conversationId === id));
      await client.sendText(id, 'second');
      await client.waitForRow(id, 2);
      await ann.client.request({ focus: { conversations: [], users: [userId] } });
      const waitForStatus = (status: string): Promise<unknown> =>
        ann.client.waitFor(({ presence }) =>
          (presence?.users ?? []).some((one) => one.userId === userId && one.status === status),
        );
      await waitForStatus('online');
      client.sendFrame({ bye: {} });
      await waitForStatus('offline');
    }
    ann.client.close();
  });
});
