// @group cluster
// @covers gateways/grpc/subscribe gateways/grpc/read-rows cluster/links/main-stores docs/examples/subscriber docs/build/grpc-services
/** Runs the reconnect loop of the gRPC guide behind the cluster's load balancer, while each node is killed. */
import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { createParley } from '@parley/server';
import { after, describe, it } from 'mocha';
import type { ClusterProcess } from '../harness/cluster-process.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { ROOT } from '../manual/blocks.ts';
import { useSharedCluster } from './shared-cluster.ts';

const CONVERSATIONS = 300;
const WAIT = { timeoutMs: 60_000 };
const SERVICE = `
  import { connect, subscribe } from './docs/examples/subscriber.mjs';
  const [address, token, ...ids] = process.argv.slice(1);
  const cursors = new Map(ids.map((id) => [id, undefined]));
  const timer = setInterval(() => {
    if ([...cursors.values()].includes(undefined)) return;
    clearInterval(timer);
    console.log('ready');
  }, 20);
  for await (const { conversationId, row } of subscribe(connect(address, token), cursors))
    console.log(conversationId, row.body.message?.text.body);`;

describe('a service written from the gRPC guide', () => {
  let cluster: ClusterProcess;
  let service: ChildProcess | undefined;
  after(() => service?.kill());
  useSharedCluster((shared) => (cluster = shared));

  it('is the program that the guide shows', () => {
    const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
    assert.ok(read('docs/build/grpc-services.md').includes(read('docs/examples/subscriber.mjs')));
  });

  it('follows 300 quiet conversations through the kill of each node, and misses nothing', async () => {
    const create = ['token', 'create', '--name', 'follower', '--scope', 'server,broker'];
    const token = (await cluster.runCommand(cluster.nodes[0] ?? assert.fail(), create)).trim();
    const parley = createParley({ url: cluster.url, token, ...WAIT });
    await parley.upsertUser({ id: 'follower', name: 'Follower' });
    const ids: string[] = [];
    while (ids.length < CONVERSATIONS) {
      const keys = Array.from({ length: 20 }, (_, i) => `quiet-${ids.length + i}`);
      const members = [{ user: 'follower' }];
      const created = keys.map((key) => parley.upsertConversation({ key, name: key, members }));
      for (const { conversationId } of await Promise.all(created)) ids.push(conversationId);
    }

    const address = /gRPC at (\S+)/.exec(cluster.said)?.[1] ?? assert.fail(cluster.said);
    const args = ['--input-type=module', '--eval', SERVICE, address, token, ...ids];
    const child = spawn(process.execPath, args, { cwd: ROOT });
    service = child;
    const received: string[] = [];
    let errors = '';
    createInterface(child.stdout).on('line', (line) => received.push(line));
    child.stderr.on('data', (bytes: Buffer) => (errors += bytes.toString()));
    await waitFor(
      () => received.shift() === 'ready',
      () => `all positions: ${errors}`,
      WAIT,
    );

    const sent: string[] = [];
    /** Returns the time from the last acknowledgment to the last delivery. */
    const deliver = async (targets: readonly string[], text: string): Promise<number> => {
      sent.push(...targets.map((id) => `${id} ${text}`));
      await Promise.all(
        targets.map((id) => parley.sendMessage({ conversation: `parley:${id}`, text })),
      );
      const sentMs = performance.now();
      const describeMissing = (): string => `${sent.length - received.length} rows: ${errors}`;
      await waitFor(() => received.length >= sent.length, describeMissing, WAIT);
      return Math.round(performance.now() - sentMs);
    };
    // Each conversation gets its first message just after a kill, which may have disconnected the service.
    for (const [round, node] of cluster.nodes.entries()) {
      await cluster.kill(node);
      const quiet = ids.filter((_, i) => i % cluster.nodes.length === round);
      const lagMs = await deliver(quiet, 'first');
      await cluster.waitForRestart(node);
      process.stdout.write(`NOTE node ${node.id}: delivery ended ${lagMs} ms after sending\n`);
    }
    await deliver(ids, 'second');

    assert.match(errors, /^Reconnecting/);
    const listRows = (lines: readonly string[]): string[][] =>
      ids.map((id) => lines.filter((line) => line.startsWith(id)));
    assert.deepEqual(listRows(received), listRows(sent));
  });
});
