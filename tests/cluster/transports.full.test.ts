// @no-rerun
// @covers gateways/long-poll gateways/connect clients/sdk/src/connection
/**
 * Tests clients that do not use WebSockets against a multi-node cluster. Any request may reach a node other than the
 * one that holds the session, and any node may die.
 */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { ClusterProcess } from '../harness/cluster-process.ts';
import { fetchMetric } from '../harness/metrics-page.ts';
import { IS_SOAK } from '../../core/testing/soak.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { ChatTraffic } from './chat-traffic.ts';

describe('three nodes and clients without WebSockets', () => {
  let cluster: ClusterProcess | undefined;
  let traffic: ChatTraffic | undefined;
  before(async () => {
    cluster = await ClusterProcess.start();
  });
  after(async () => {
    await traffic?.stop();
    await cluster?.remove();
  });

  async function overAll(name: string): Promise<number> {
    const nodes = cluster?.nodes ?? [];
    const each = nodes.map(({ url }) => fetchMetric(url, `parley_gateway_${name}`));
    return (await Promise.all(each)).reduce((sum, value) => sum + value, 0);
  }

  for (const transport of ['long-poll', 'connect'] as const)
    it(`deliver each message once and in the same order over ${transport} while nodes are killed (case 25)`, async () => {
      assert.ok(cluster);
      // The gateway detects the disconnect shortly after the client has finished.
      const isEmpty = async (): Promise<boolean> => (await overAll('connections')) === 0;
      await waitFor(isEmpty, 'earlier sessions to end', { timeoutMs: 90_000 });
      const closes = await overAll('closes_total');
      traffic = await ChatTraffic.create(
        cluster.url,
        `ana-${transport}`,
        `bob-${transport}`,
        transport,
      );
      traffic.startSending(100);
      await traffic.waitForAcks(20);
      assert.ok((await overAll('passed_on_total')) > 0, 'requests came to other nodes');
      assert.equal(await overAll('closes_total'), closes, 'and no session was lost by that');
      for (const node of cluster.nodes.slice(0, IS_SOAK ? 3 : 1)) {
        await cluster.kill(node);
        await cluster.waitForRestart(node);
        await traffic.waitForAcks(5);
      }
      await traffic.finish();
      const [ana, bob] = traffic.sides;
      assert.deepEqual([...ana.wrong, ...bob.wrong], []);
      const accepted = new Map([...ana.accepted, ...bob.accepted]);
      assert.equal(accepted.size, ana.sent.length + bob.sent.length);
      for (const { seen } of traffic.sides)
        for (const [sequence, text] of accepted) assert.equal(seen.get(sequence), text);
      await traffic.stop();
    });
});
