// @group cluster
// @covers api/runtime/presence
/** Presence between users on different nodes. */
import { describe, it } from 'mocha';
import { call } from '../harness/users/accounts.ts';
import type { ClusterProcess } from '../harness/cluster-process.ts';
import { TestClient, type ReceivedFrame } from '../../gateways/testing/test-client.ts';
import { useSharedCluster } from './shared-cluster.ts';

interface TestUser {
  readonly userId: string;
  readonly client: TestClient;
}

describe('presence across cluster nodes (R050, R053)', () => {
  let cluster: ClusterProcess;
  useSharedCluster((started) => (cluster = started));

  async function join(node: number, username: string): Promise<TestUser> {
    const url = cluster.nodes[node]?.url ?? '';
    const body = { username, password: 'correct horse battery' };
    const made = await call(url, 'POST', '/signup', { body });
    const client = new TestClient({ url: `${url.replace('http', 'ws')}/v1/ws`, format: 'json' });
    await client.hello(String(made.body['access_token']));
    return { userId: String(made.body['user_id']), client };
  }

  it('each change on one node is visible on the others', async () => {
    const [ann, bob, cyd] = [await join(0, 'ann'), await join(1, 'bob'), await join(2, 'cyd')];
    for (const { client } of [bob, cyd]) {
      await client.sendText(`direct:${ann.userId}`, 'hello');
      await client.request({ focus: { conversations: [], users: [ann.userId] } });
    }
    const seen = (status: string) => (frame: ReceivedFrame) =>
      frame.presence?.users.some((one) => one.userId === ann.userId && one.status === status) ===
      true;
    const all = (status: string): Promise<unknown> =>
      Promise.all([bob, cyd].map(({ client }) => client.waitFor(seen(status))));
    await all('online');
    const changes = [
      ['busy', () => ann.client.call('Presence.Set', { status: 'busy' })],
      ['away', () => ann.client.call('Presence.Set', { status: 'away' })],
      ['offline', () => ann.client.sendFrame({ bye: {} })],
    ] as const;
    for (const [status, change] of changes) {
      await change();
      await all(status);
    }
  });
});
