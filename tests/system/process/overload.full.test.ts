// @covers gateways/live/capacity gateways/live/overload gateways/http/http-port api/runtime/connect-queue platform/system/process-resources
/** Fills a server that may open only a few hundred files, and checks it with this SDK and the last released one. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import * as currentSdk from '@parley/sdk';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { TestClient } from '../../../gateways/testing/test-client.ts';
import { getReleasedTarball, installSdk } from '../../compat/packed-sdk.ts';
import { createUser } from '../conformance/accounts.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const FILES_MAX = 256;

describe('a server at its open-file limit', () => {
  const server = new ServerUnderTest({
    within: ['sh', '-c', `ulimit -n ${FILES_MAX} && exec "$@"`, 'sh'],
    env: { PARLEY_RATE_LIMITS: 'off' },
  });
  const held: TestClient[] = [];
  const sdkClients: currentSdk.Client[] = [];
  before(() => server.start());
  after(async () => {
    for (const client of held) client.close();
    await Promise.all(sdkClients.map((client) => client.stop()));
    await server.remove();
  });

  function open(): TestClient {
    return new TestClient({ url: `${server.url}/v1/ws`, format: 'json' });
  }

  /** Returns the error of the first connection that is rejected. */
  async function fill() {
    for (;;) {
      const { accessToken } = await createUser(server.url);
      const client = open();
      void client.hello(accessToken);
      const { error } = await client.waitFor(() => true);
      if (error !== undefined) return error;
      held.push(client);
    }
  }

  it('rejects connections with a delay, and still serves HTTP requests and messages', async () => {
    const { reason, metadata, retryAfterMs } = await fill();
    assert.deepEqual([reason, metadata['limit']], ['TOO_MANY_CONNECTIONS', 'files']);
    assert.ok(retryAfterMs >= 1000);
    await waitFor(() => /ulimit -n.*new connections are rejected/.test(server.log));
    const page = await (await fetch(`${server.url}/metrics`)).text();
    assert.match(
      page,
      /parley_gateway_rejected_connections_total\{[^}]*limit="files"[^}]*\} [1-9]/,
    );
    const { userId } = await createUser(server.url);
    assert.ok((await held[0]?.sendText(`direct:${userId}`, 'hi'))?.commit);
  });

  it('closes idle TCP sockets before they use the last files', async () => {
    const { userId } = await createUser(server.url);
    const port = Number(new URL(server.url).port);
    const sockets = Array.from({ length: FILES_MAX }, () => connect(port, '127.0.0.1').resume());
    await once(sockets.at(-1) ?? assert.fail(), 'close');
    assert.ok(readdirSync(`/proc/${server.pid}/fd`).length < FILES_MAX - 4);
    assert.ok((await held[1]?.sendText(`direct:${userId}`, 'hi'))?.commit);
    const idle = sockets.filter(({ closed }) => !closed);
    await Promise.all(idle.map((socket) => once(socket.end(), 'close')));
  });

  /** Starts a client on a full server, and returns the states that it goes through. */
  async function startRejected(sdk: typeof currentSdk): Promise<Set<string | undefined>> {
    // The server may close one of its own files at any time, which lets the client in.
    for (let tries = 0; tries < 10; tries++) {
      const { accessToken: token, userId, deviceId } = await createUser(server.url);
      await fill();
      const credential = () => Promise.resolve({ token, userId, deviceId });
      const client = sdk.createClient({ url: server.url, credential });
      sdkClients.push(client);
      const seen = new Set<string | undefined>();
      const startMs = Date.now();
      client.connection.subscribe(() => {
        const { phase, reason, transport, nextTryAt = Infinity } = client.connection.get();
        seen.add(phase).add(reason).add(transport);
        // Without the server's delay, the first retry is planned within half a second.
        if (nextTryAt < startMs + 1000) seen.add('early retry');
      });
      await client.start();
      await waitFor(() => seen.has('TOO_MANY_CONNECTIONS') || seen.has('live'));
      if (!seen.has('live')) return seen;
    }
    return assert.fail('the server rejects no client');
  }

  for (const version of ['current', 'released'])
    it(`lets the ${version} SDK retry and connect with a WebSocket`, async () => {
      const sdk = version === 'current' ? currentSdk : await importReleasedSdk();
      const seen = await startRejected(sdk);
      for (const client of held.splice(0)) client.close();
      await waitFor(() => seen.has('live'));
      assert.ok(seen.has('websocket'));
      for (const state of ['early retry', 'long-poll', 'stopped'])
        assert.ok(!seen.has(state), state);
    });

  async function importReleasedSdk(): Promise<typeof currentSdk> {
    const app = await installSdk(getReleasedTarball(), server.root);
    return (await import(
      join(app, 'node_modules/@parley/sdk/dist/clients/sdk/src/index.js')
    )) as typeof currentSdk;
  }
});
