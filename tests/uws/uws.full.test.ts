// @requires openssl uws
// @covers gateways/websocket server/threads/fast-port tools/release/uws
/**
 * Tests the real uWebSockets.js, both against the WebSocket transport contract and in a server process. The tests' copy is
 * older than the release in the packages, and runs on an older Node.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, before, describe, it } from 'mocha';
import { WebSocket } from 'ws';
import { createClient, memoryStore, webSocketTransport } from '@parley/sdk';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { parseLocation } from '../../gateways/live/gateway-location.ts';
import { TestClient } from '../../gateways/testing/test-client.ts';
import { createUser } from '../system/conformance/accounts.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { setUpTls } from '../../bench/load/tls.ts';
import { fetchUws, fetchUwsNode, UWS_COPY_VERSION } from '../harness/uws-library.ts';
import { addUws, UWS_RELEASE } from '../../tools/release/uws.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const TIMEOUT_MS = 180_000;

describe('uWebSockets.js', () => {
  let node = '';
  let server: ServerUnderTest | undefined;

  before(() => {
    node = fetchUwsNode();
  });
  afterEach(async () => {
    await server?.remove();
    server = undefined;
  });

  it('passes the WebSocket contract and renews TLS certificates', () => {
    // Avoid bin/mocha.js, which would respawn Node without the loader.
    const mocha = 'node_modules/mocha/lib/cli/cli.js';
    const { status, stdout, stderr } = spawnSync(
      node,
      [mocha, '--exit', '--timeout', '60000', 'tests/uws/uws-contract.ts'],
      { cwd: ROOT, encoding: 'utf8', timeout: TIMEOUT_MS },
    );
    assert.equal(status, 0, stdout + stderr);
    assert.match(stdout, /WebSocket over uWebSockets\.js[^]* [1-9]\d* passing/);
  });

  it('serves the port that /v1/meta announces, and the server stops cleanly', async () => {
    server = new ServerUnderTest({ node });
    const url = await startAndChat(server, 'serving WebSockets with uWebSockets.js');
    assert.notEqual(url.port, new URL(server.url).port);
    assert.equal(await server.stop(), 0, server.log);
  });

  it('shares a free port among three gateway threads, and the server stops cleanly', async () => {
    server = new ServerUnderTest({ node, env: { PARLEY_GATEWAY_THREADS: '3' } });
    await reachThreeThreads(server, await startAndChat(server, 'with uWebSockets.js'));
    assert.equal(await server.stop(), 0, server.log);
  });

  it('needs no setting with TLS, where the SDK moves to it and other clients keep the HTTP port', async () => {
    const tls = { ...setUpTls(), PARLEY_GATEWAY_THREADS: '2' };
    server = new ServerUnderTest({ node, env: tls });
    const release = { ...UWS_RELEASE, version: UWS_COPY_VERSION };
    addUws(server.root, { source: join(fetchUws(), 'uWebSockets.js'), node, release });
    await server.start({ UWS_NODE_PATH: join(server.root, 'node_modules') });
    const httpUrl = `${server.url.replace('http', 'ws')}/v1/ws`;
    assert.equal(await fetchWebSocketUrl(server), httpUrl);

    const sockets: WebSocket[] = [];
    class RecordedSocket extends WebSocket {
      constructor(url: string, protocols: string[]) {
        // Browsers send a host's cookies to all of its ports.
        super(url, protocols, { headers: { cookie: `a=${'b'.repeat(20_000)}` } });
        sockets.push(this);
      }
    }
    const { accessToken, userId } = await createUser(server.url);
    const client = createClient({
      url: server.url,
      credential: () => Promise.resolve({ token: accessToken, userId }),
      store: memoryStore(),
      transports: [webSocketTransport(RecordedSocket)],
    });
    try {
      await client.start();
      await waitFor(() => sockets[1]?.readyState === WebSocket.CLOSED, 'the test of the port');
      sockets[0]?.terminate();
      await waitFor(
        () => sockets.length > 2 && client.connection.get().phase === 'live',
        'a reconnect',
      );
      assert.deepEqual(
        sockets.map(({ url }) => url === httpUrl),
        [true, false, false],
      );
      const { port } = new URL(sockets[2]?.url ?? '');
      assert.match(
        runDoctor(server),
        new RegExp(`uWebSockets.js serves WebSockets on port ${port}`),
      );
    } finally {
      await client.stop();
    }
    assert.equal(await server.stop(), 0, server.log);
  });

  it('is optional: without it, ws serves PARLEY_WS_PORT', async () => {
    const port = String(await findFreePort());
    server = new ServerUnderTest({
      env: { PARLEY_WS_PORT: port, NODE_PATH: '', PARLEY_GATEWAY_THREADS: '3' },
    });
    const url = await startAndChat(server, 'with the ws library on PARLEY_WS_PORT');
    assert.equal(url.port, port);
    await reachThreeThreads(server, url);
    assert.match(runDoctor(server), /The ws library serves WebSockets: .* is not installed/);
  });
});

function runDoctor({ dataDir }: ServerUnderTest): string {
  const args = ['tools/parley.ts', 'doctor', '--data-dir', dataDir];
  return spawnSync(process.execPath, args, { cwd: ROOT, encoding: 'utf8' }).stderr;
}

async function fetchWebSocketUrl({ url }: ServerUnderTest): Promise<string> {
  const meta = await fetch(`${url}/v1/meta`);
  return ((await meta.json()) as { webSocketUrl: string }).webSocketUrl;
}

async function reachThreeThreads(server: ServerUnderTest, url: URL): Promise<void> {
  const threads = new Set<number | undefined>();
  await waitFor(async () => {
    const { accessToken } = await createUser(server.url);
    const client = new TestClient({ url: url.href, format: 'json' });
    const { ready } = await client.hello(accessToken);
    client.close();
    return threads.add(parseLocation(ready?.connectionId ?? '')?.gateway).size === 3;
  }, 'a connection to each thread');
}

/** Delivers a message through the WebSocket URL that the server advertises, and returns that URL. */
async function startAndChat(server: ServerUnderTest, logLine: string): Promise<URL> {
  await server.start();
  await waitFor(
    () => server.log.includes(logLine),
    () => `"${logLine}" in:\n${server.log}`,
  );
  const url = await fetchWebSocketUrl(server);
  const [ana, bob] = [await createUser(server.url, 'ana'), await createUser(server.url, 'bob')];
  const sender = new TestClient({ url, format: 'json' });
  const receiver = new TestClient({ url, format: 'proto' });
  await sender.hello(ana.accessToken);
  await receiver.hello(bob.accessToken);
  const { commit } = await sender.sendText(`direct:${bob.userId}`, 'Hello Bob');
  assert.ok(commit !== undefined);
  await receiver.waitForRow(commit.conversationId, commit.sequence);
  assert.ok(receiver.rows(commit.conversationId).some(({ body }) => body === 'Hello Bob'));
  sender.close();
  receiver.close();
  return new URL(url);
}
