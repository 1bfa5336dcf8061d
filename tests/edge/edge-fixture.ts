/** Starts real edges, and connects clients through them. */
import assert from 'node:assert/strict';
import { TestClient } from '../../gateways/testing/test-client.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { PARLEY } from '../harness/cli.ts';

export function createEdge(env: Readonly<Record<string, string>> = {}): ServerUnderTest {
  return new ServerUnderTest({ program: [PARLEY, 'start'], env: { PARLEY_ROLES: 'edge', ...env } });
}

export function getGrpcAddress(node: ServerUnderTest): string {
  return /gRPC (\S+:\d+)/.exec(node.readyLine)?.[1] ?? assert.fail(node.readyLine);
}

export function openSocket(url: string, headers: Record<string, string> = {}): TestClient {
  return new TestClient({ url: `${url.replace('http', 'ws')}/v1/ws`, format: 'proto', headers });
}

export async function connect(url: string, token: string): Promise<TestClient> {
  const client = openSocket(url);
  const reply = await Promise.race([client.hello(token), client.ended]);
  assert.ok('ready' in reply && reply.ready !== undefined, JSON.stringify(reply));
  return client;
}

export async function readMetric(url: string, name: string): Promise<number> {
  const page = await (await fetch(`${url}/metrics`)).text();
  return Number(new RegExp(`^${name} (\\S+)$`, 'm').exec(page)?.[1]);
}
