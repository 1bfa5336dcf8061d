// @no-rerun
// @covers core/wire/node-ids broker/placement broker/runtime/map-codec cluster/membership gateways/live/gateway-location
import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { after, afterEach, before, describe, it } from 'mocha';
import { fetchMetric } from '../harness/metrics-page.ts';
import { LoadBalancer } from '../../cluster/local/load-balancer.ts';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { readCachedMap } from '../../platform/data-directory/map-cache.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { BackedUpCluster, WAIT } from './backed-up-cluster.ts';
import { ChatTraffic } from './chat-traffic.ts';

const PARLEY = fileURLToPath(new URL('../../tools/parley.ts', import.meta.url));
const NODES = [1, 300, 40_000];

describe('nodes 1, 300 and 40000', function () {
  this.timeout(600_000);
  const cluster = new BackedUpCluster();
  const added = new ServerUnderTest();

  before(() => cluster.prepare(NODES));
  afterEach(function () {
    if (this.currentTest?.isFailed() === true)
      process.stderr.write(cluster.formatLogs() + added.log);
  });
  after(async () => {
    await added.remove();
    await cluster.remove();
  });

  it('join a running cluster by a node list and by an address', async () => {
    const seed = { ...cluster.storage, PARLEY_SHARDS: '2', PARLEY_CLUSTER_NODES: cluster.list(1) };
    cluster.create(1, seed);
    cluster.create(300, { ...seed, PARLEY_CLUSTER_NODES: cluster.list(1, 300) });
    cluster.create(40_000, {
      ...seed,
      PARLEY_NODE_ADDRESS: cluster.list(40_000).replace('40000=', ''),
    });
    await cluster.start([1]);
    await cluster.signUp(1);
    await cluster.send(1, 'alone');
    await waitFor(() => readCachedMap(cluster.node(1).dataDir), 'the cluster map', WAIT);
    await cluster.start([300]);
    await cluster.start([40_000]);
    await cluster.waitForReplicas(NODES);
    await cluster.send(40_000, 'grown');
    await cluster.assertTexts(300, ['alone', 'grown']);
  });

  it('forward long polls to each other', async () => {
    const urls = [300, 40_000].map((id) => cluster.node(id).url);
    const sum = async (name: string): Promise<number> =>
      (await Promise.all(urls.map((url) => fetchMetric(url, `parley_gateway_${name}`)))).reduce(
        (a, b) => a + b,
      );
    const nodePorts = urls.map((url) => ({ http: Number(new URL(url).port), grpc: 0, peers: 0 }));
    const balancer = new LoadBalancer({ host: '127.0.0.1', port: 0, nodePorts });
    let traffic: ChatTraffic | undefined;
    try {
      traffic = await ChatTraffic.create(
        `http://127.0.0.1:${await balancer.start()}`,
        'ana',
        'bob',
        'long-poll',
      );
      traffic.startSending(100);
      await waitFor(async () => (await sum('passed_on_total')) >= 10, 'forwarded requests', WAIT);
      assert.equal(await sum('closes_total'), 0);
      await traffic.finish();
      const accepted = traffic.sides.flatMap((side) => [...side.accepted]);
      assert.equal(accepted.length, traffic.sides.flatMap(({ sent }) => sent).length);
      for (const { seen, wrong } of traffic.sides) {
        assert.deepEqual(wrong, []);
        for (const [sequence, text] of accepted) assert.equal(seen.get(sequence), text);
      }
    } finally {
      await traffic?.stop();
      balancer.close();
      balancer.stop();
    }
  });

  it('restore all members and messages from a backup', async () => {
    await cluster.run(40_000, ['backup', 'to', cluster.place]);
    await cluster.loseEverything();
    const list = cluster.list(...NODES);
    for (const id of NODES)
      cluster.create(id, { ...cluster.storage, PARLEY_SHARDS: '2', PARLEY_CLUSTER_NODES: list });
    await cluster.run(300, ['restore', cluster.place, '--nodes', list]);
    await cluster.start(NODES);
    await cluster.waitForReplicas(NODES);
    await cluster.send(1, 'restored');
    await cluster.assertTexts(40_000, ['alone', 'grown', 'restored']);
  });

  it('admit node 40001 with a join code, and remove it', async () => {
    const output = await cluster.run(300, [
      'node',
      'add',
      `127.0.0.1:${await findFreePort()}`,
      '--gateway',
    ]);
    const code = /parley start --join (\S+)/.exec(output)?.[1] ?? assert.fail(output);
    added.command = [process.execPath, PARLEY, 'start', '--join', code];
    await added.start({}, WAIT.timeoutMs);
    assert.match(await cluster.run(1, ['node', 'remove', '40001']), /Node 40001 was removed/);
  });
});
