// @covers cluster/membership/connection-balancer gateways/live/connection-mover
/** Tests that SDK clients spread over three real nodes again after one of them returns. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, it } from 'mocha';
import { ClusterProcess } from '../harness/cluster-process.ts';
import { fetchMetric } from '../harness/metrics-page.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { ChatTraffic } from './chat-traffic.ts';

const PAIRS = 18;
const AVERAGE = (2 * PAIRS) / 3;
const WAIT = { timeoutMs: 120_000 };

describe('connections after a node returns', () => {
  let cluster: ClusterProcess;
  const chats: ChatTraffic[] = [];

  afterEach(async () => {
    await Promise.all(chats.splice(0).map((chat) => chat.stop()));
    await cluster.remove();
  });

  const readGauge = (name: string): Promise<number[]> =>
    Promise.all(cluster.nodes.map(({ url }) => fetchMetric(url, `parley_gateway_${name}`)));
  const readLog = (node: number): string =>
    readFileSync(join(cluster.dataDir, `node-${node}.log`), 'utf8');

  async function startChats(getUrl: () => string): Promise<void> {
    cluster = await ClusterProcess.start({
      PARLEY_SHARDS: '4',
      PARLEY_RATE_LIMITS: 'off',
      PARLEY_CLUSTER_REBALANCE_INTERVAL_MS: '1500',
    });
    for (let i = 0; i < PAIRS; i++)
      chats.push(await ChatTraffic.create(getUrl(), `ana${i}`, `bob${i}`));
    for (const chat of chats) chat.startSending(1000);
  }

  async function restartThirdNode(): Promise<void> {
    const node = cluster.nodes[2] ?? assert.fail();
    await cluster.kill(node);
    await cluster.waitForRestart(node);
  }

  async function assertNoMessageLost(): Promise<void> {
    await Promise.all(chats.map((chat) => chat.waitForAcks(2).then(() => chat.finish())));
    for (const { sides } of chats) {
      const [ana, bob] = sides;
      assert.deepEqual([...ana.wrong, ...bob.wrong], []);
      const accepted = new Map([...ana.accepted, ...bob.accepted]);
      assert.equal(accepted.size, ana.sent.length + bob.sent.length);
      for (const { seen } of sides) assert.deepEqual(seen, accepted);
    }
  }

  it('spread out through the load balancer without a lost message (R182)', async () => {
    await startChats(() => cluster.url);
    await restartThirdNode();
    let counts: number[] = [];
    const isEven = async (): Promise<boolean> => {
      counts = await readGauge('connections');
      const total = counts.reduce((sum, count) => sum + count);
      return total === 2 * PAIRS && Math.max(...counts) <= AVERAGE + 2;
    };
    await waitFor(isEven, () => `even connections, not ${counts.join()}`, WAIT);
    await assertNoMessageLost();
    const [one = 0, two = 0, three] = await readGauge('rebalanced_connections_total');
    assert.ok(one + two > 0 && one + two <= 2 * AVERAGE, `${one} and ${two} moves`);
    assert.equal(three, 0);
  });

  it('stay where they are after three moves if the clients use one node’s address (R182)', async () => {
    await startChats(() => cluster.nodes[0]?.url ?? assert.fail());
    await restartThirdNode();
    await waitFor(() => readLog(1).includes('rebalancing stopped'), 'the warning', WAIT);
    await assertNoMessageLost();
    assert.deepEqual(await readGauge('connections'), [2 * PAIRS, 0, 0]);
    assert.deepEqual(await readGauge('rebalanced_connections_total'), [3, 0, 0]);
  });
});
