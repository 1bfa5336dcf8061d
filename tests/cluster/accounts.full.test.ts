// @group cluster
// @covers server/accounts services/accounts/access
// @no-rerun
/** Tests accounts that several nodes share through a single PostgreSQL database. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ClusterProcess } from '../harness/cluster-process.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { useSharedCluster } from './shared-cluster.ts';

interface Tokens {
  readonly accessToken: string;
}

describe('accounts in a cluster', () => {
  let cluster: ClusterProcess;

  useSharedCluster((started) => (cluster = started));

  async function call(
    node: number,
    path: string,
    { method = 'GET', token = '', body }: { method?: string; token?: string; body?: object } = {},
  ): Promise<Response> {
    return fetch(new URL(path, cluster.nodes[node]?.url), {
      method,
      headers: {
        'content-type': 'application/json',
        ...(token === '' ? {} : { authorization: `Bearer ${token}` }),
      },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
  }

  async function signUp(node: number, username: string): Promise<string> {
    const body = { username, password: 'correct horse battery' };
    const answer = await call(node, '/v1/auth/signup', { method: 'POST', body });
    assert.ok(answer.ok, await answer.clone().text());
    const { tokens } = (await answer.json()) as { tokens: Tokens };
    return tokens.accessToken;
  }

  it('a session that ended on one node is rejected by all nodes (case 32)', async () => {
    const token = await signUp(0, 'revoked');
    for (const node of [0, 1, 2])
      assert.equal((await call(node, '/v1/conversations', { token })).status, 200);
    const ended = await call(1, '/v1/auth/sessions/current', { method: 'DELETE', token });
    assert.ok(ended.ok, await ended.text());
    for (const node of [0, 1, 2]) {
      await waitFor(
        async () => (await call(node, '/v1/conversations', { token })).status === 401,
        `node ${node + 1} to reject the token`,
      );
    }
  });
});
