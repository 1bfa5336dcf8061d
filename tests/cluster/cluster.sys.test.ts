// @no-rerun
/** Tests the guarantee of `npm run cluster`: if any node is killed, no data is lost and the conversation continues. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, credentials } from '@grpc/grpc-js';
import { after, before, describe, it } from 'mocha';
import { ClusterProcess } from '../harness/cluster-process.ts';
import { IS_SOAK } from '../../core/testing/soak.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { ChatTraffic } from './chat-traffic.ts';

/** The encoded HealthCheckResponse with the status SERVING. */
const SERVING = Buffer.of(8, 1);

function checkGrpcHealth(address: string): Promise<Buffer | undefined> {
  const client = new Client(address, credentials.createInsecure());
  const same = (bytes: Buffer): Buffer => bytes;
  return new Promise((done, fail) => {
    client.makeUnaryRequest(
      '/grpc.health.v1.Health/Check',
      same,
      same,
      Buffer.alloc(0),
      (error, answer) => {
        client.close();
        if (error === null) done(answer);
        else fail(error);
      },
    );
  });
}

describe('three nodes on one machine', () => {
  let cluster: ClusterProcess;
  let started: ClusterProcess | undefined;
  let traffic: ChatTraffic | undefined;

  before(async () => {
    started = await ClusterProcess.start();
    cluster = started;
  });
  after(async () => {
    await traffic?.stop();
    await started?.remove();
  });

  it('each node advertises the gateways of all nodes', async () => {
    const urls = cluster.nodes.map(({ url }) => url).sort();
    const named = async (url: string): Promise<string[]> => {
      const answer = await fetch(`${url}/v1/gateways`);
      return ((await answer.json()) as { url: string }[]).map((gateway) => gateway.url).sort();
    };
    for (const url of urls) {
      // Each node only polls the other nodes every few seconds.
      await waitFor(async () => (await named(url)).length >= urls.length);
      assert.deepEqual(await named(url), urls);
    }
  });

  it('a client whose node is killed continues on another node, and the gRPC address keeps working', async () => {
    const [node] = cluster.nodes;
    assert.ok(node);
    traffic = await ChatTraffic.create(node.url);
    traffic.startSending(100);
    await traffic.waitForAcks();
    process.kill(node.pid, 'SIGKILL');
    await sleep(50);
    traffic.sides[0].startSending();
    await traffic.finish();
    assert.equal(cluster.nodes[0]?.pid, node.pid, 'it is not back yet');
    assert.deepEqual(traffic.sides[0].wrong, []);
    const [, grpc] = /^Internal services use gRPC at (\S+)$/m.exec(cluster.said) ?? [];
    assert.ok(grpc !== undefined, cluster.said);
    assert.deepEqual(await checkGrpcHealth(grpc), SERVING);
    await traffic.stop();
    await cluster.waitForRestart(node);
  });

  it('two users receive each message once and in the same order while nodes are killed (R016)', async () => {
    traffic = await ChatTraffic.create(cluster.url, 'cyn', 'dora');
    traffic.startSending(50);
    for (const node of cluster.nodes.slice(IS_SOAK ? 0 : 2)) {
      await traffic.waitForAcks();
      process.kill(node.pid, 'SIGKILL');
      await cluster.waitForRestart(node);
    }
    await traffic.waitForAcks();
    await traffic.finish();
    const [ana, bob] = traffic.sides;
    assert.deepEqual([...ana.wrong, ...bob.wrong], []);
    const accepted = new Map([...ana.accepted, ...bob.accepted]);
    const count = ana.sent.length + bob.sent.length;
    assert.equal(accepted.size, count, 'each message has a place of its own');
    assert.equal(Math.max(...accepted.keys()), count, 'and nothing else has one');
    for (const { seen } of traffic.sides)
      for (const [sequence, text] of accepted) assert.equal(seen.get(sequence), text);
  });
});
