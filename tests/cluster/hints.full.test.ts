// @group cluster
// @covers server/accounts services/accounts/access
/** Change hints between a user's devices on different nodes. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { createAuth } from '@parley/sdk/auth';
import type { ClusterProcess } from '../harness/cluster-process.ts';
import { TestClient } from '../../gateways/testing/test-client.ts';
import { useSharedCluster } from './shared-cluster.ts';

const ACCOUNT = { username: 'hinted', password: 'correct horse battery' };

describe('change hints across cluster nodes', () => {
  let cluster: ClusterProcess;
  useSharedCluster((started) => (cluster = started));

  async function connect(
    node: number,
    how: 'signUp' | 'logIn',
    features: string[],
  ): Promise<TestClient> {
    const url = cluster.nodes[node]?.url ?? '';
    const auth = createAuth({ url });
    await auth[how](ACCOUNT);
    const client = new TestClient({ url: `${url.replace('http', 'ws')}/v1/ws`, format: 'json' });
    await client.hello((await auth.credential('start')).token, { features });
    return client;
  }

  it('reach only the other devices that requested them', async () => {
    const writer = await connect(0, 'signUp', ['hints']);
    const [reader, unsubscribed] = [
      await connect(1, 'logIn', ['hints']),
      await connect(1, 'logIn', []),
    ];
    await writer.call('UserData.Put', { kind: 'draft', key: 'k', value: 'x' });
    await reader.waitFor(({ hint }) => hint?.topic === 'userData');
    for (const client of [writer, unsubscribed]) {
      await client.call('UserData.List', {});
      assert.ok(client.frames.every(({ hint }) => hint === undefined));
    }
    for (const client of [writer, reader, unsubscribed]) client.sendFrame({ bye: {} });
  });
});
