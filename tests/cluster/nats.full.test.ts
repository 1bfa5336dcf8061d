// @requires nats
// @covers cluster/links/nats
/** Users chat on three real nodes whose Links use three real NATS servers, while those servers are killed. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { ClusterProcess } from '../harness/cluster-process.ts';
import { fetchMetric } from '../harness/metrics-page.ts';
import { NatsCluster } from '../../cluster/links/testing/nats-cluster.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { REAL_RANDOM } from '../../platform/system/real-time.ts';
import { openKeyFile } from '../../storage-engine/key-file.ts';
import { ChatTraffic } from './chat-traffic.ts';

/** Each of three stores has Links from a gateway thread and the main thread of two other nodes. */
const LINKS = 12;

describe('three nodes with Links over NATS', () => {
  let nats: NatsCluster;
  let cluster: ClusterProcess | undefined;
  let traffic: ChatTraffic | undefined;
  before(async () => {
    nats = await NatsCluster.create();
    const settings = { PARLEY_SCOPED_ROUTES_NODES_MIN: '2', PARLEY_GATEWAY_THREADS: '1' };
    cluster = await ClusterProcess.start({ ...nats.settings, ...settings });
    const key = openKeyFile(`${cluster.dataDir}.key`, {
      isDataDirectoryNew: false,
      random: REAL_RANDOM,
    });
    await nats.start(key.secret);
  });
  after(async () => {
    await traffic?.stop();
    await cluster?.remove();
    await nats.stop();
  });

  async function sumMetric(name: string): Promise<number> {
    const each = (cluster?.nodes ?? []).map(({ url }) =>
      fetchMetric(url, `parley_node_nats_${name}`),
    );
    return (await Promise.all(each)).reduce((sum, value) => sum + value, 0);
  }

  async function chatOverNats(): Promise<void> {
    await waitFor(async () => (await sumMetric('links')) >= LINKS, 'all Links to use NATS', {
      timeoutMs: 90_000,
    });
    await waitFor(async () => (await sumMetric('links_down')) === 0, 'no Link to be direct');
    const frames = await sumMetric('frames_total');
    await traffic?.waitForAcks(20);
    assert.ok((await sumMetric('frames_total')) > frames);
  }

  it('deliver each message once and in order while one server and then all are killed', async () => {
    assert.ok(cluster);
    traffic = await ChatTraffic.create(cluster.url, 'ana', 'bob');
    traffic.startSending(100);
    await chatOverNats();
    await nats.kill(0);
    await chatOverNats();
    // Frozen servers swallow frames before their clients notice.
    for (const server of [1, 2]) nats.freeze(server);
    await waitFor(async () => (await sumMetric('links')) === 0, 'all Links to be direct');
    await waitFor(
      async () => (await sumMetric('links_down')) >= LINKS,
      'the direct Links to be reported',
    );
    for (const server of [1, 2]) await nats.kill(server);
    await traffic.waitForAcks(20);
    for (const server of [0, 1, 2]) await nats.restart(server);
    await chatOverNats();
    await traffic.finish();
    const [ana, bob] = traffic.sides;
    assert.deepEqual([...ana.wrong, ...bob.wrong], []);
    const accepted = new Map([...ana.accepted, ...bob.accepted]);
    assert.equal(accepted.size, ana.sent.length + bob.sent.length);
    for (const { seen } of traffic.sides)
      for (const [sequence, text] of accepted) assert.equal(seen.get(sequence), text);
  });
});
