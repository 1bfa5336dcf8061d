// @covers gateways/edge gateways/live/sessions server/edge examples/go-gateway
// @no-rerun
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { ClusterProcess, type ClusterNode } from '../harness/cluster-process.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { RestUser } from '../harness/users/rest-user.ts';
import { connect, createEdge, readMetric } from './edge-fixture.ts';

describe('an edge in front of a cluster', () => {
  const edge = createEdge();
  let cluster: ClusterProcess;
  const waitForUpstreams = (count: number): Promise<unknown> =>
    waitFor(async () => (await readMetric(edge.url, 'parley_edge_upstreams_ready')) === count);
  const findServingNode = (): Promise<ClusterNode> =>
    waitFor(async () => {
      for (const node of cluster.nodes)
        if ((await readMetric(node.url, 'parley_gateway_connections')) > 0) return node;
      return undefined;
    });

  before(async () => {
    cluster = await ClusterProcess.start();
    const upstreams = cluster.nodes.map(async (node) => {
      const status = await cluster.runCommand(node, ['status', '--json']);
      return `grpc://${(JSON.parse(status) as { grpc: string }).grpc}`;
    });
    const create = ['token', 'create', '--name', 'edge', '--scope', 'edge'];
    await edge.start({
      PARLEY_EDGE_UPSTREAMS: (await Promise.all(upstreams)).join(),
      PARLEY_EDGE_TOKEN: (await cluster.runCommand(cluster.nodes[0] as ClusterNode, create)).trim(),
    });
    await waitForUpstreams(3);
  });
  after(() => Promise.all([edge.remove(), cluster.remove()]));

  it('avoids a draining node, and continues on another node after a kill', async () => {
    const ana = await new RestUser(edge.url, 'ana').signUp();
    const to = `direct:${(await new RestUser(edge.url, 'bob').signUp()).userId}`;
    let client = await connect(edge.url, ana.token);
    const drained = await findServingNode();
    await cluster.runCommand(drained, ['node', 'drain', String(drained.id)]);
    await client.waitFor((frame) => frame.drain !== undefined);
    // One of three new connections would reach the draining node if the edge still selected it.
    for (let i = 0; i < 3; i++) {
      const replaced = client;
      client = await connect(edge.url, ana.token);
      await replaced.ended;
    }
    assert.equal((await client.sendText(to, 'before')).commit?.sequence, 1);
    await cluster.runCommand(drained, ['node', 'undrain', String(drained.id)]);
    await waitForUpstreams(3);

    await cluster.kill(await findServingNode());
    assert.equal((await client.ended).code, 1013);
    client = await connect(edge.url, ana.token);
    assert.equal((await client.sendText(to, 'after')).commit?.sequence, 2);
    client.close();
  });
});
