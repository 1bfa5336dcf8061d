/** A host vanishes behind a load balancer: its open connections go silent, while new ones work. Only TLS offers HTTP/2. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import * as http from 'node:http';
import { createSecureServer, type Http2SecureServer } from 'node:http2';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { createParley } from '@parley/server';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { getGlobalDispatcher, setGlobalDispatcher, type Dispatcher } from 'undici';
import { webSocketTransport } from '../../clients/sdk/src/connection/websocket.ts';
import { platformHost } from '../../clients/sdk/src/host.ts';
import { requestJson } from '../../clients/sdk/src/protocol/rest-request.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { outboundFetch } from '../../platform/outbound/outbound-fetch.ts';
import { createCertificate } from '../harness/peers/self-signed-certificate.ts';

type Call = (url: string, timeoutMs: number) => Promise<unknown>;

const viaFetch =
  (send: (url: string, init: RequestInit) => Promise<Response>): Call =>
  async (url, timeoutMs) =>
    (await send(url, { signal: AbortSignal.timeout(timeoutMs) })).text();

const CALLERS: Readonly<Record<string, Call>> = {
  'the server, for SSO, S3 probes, the assistant and key sets': viaFetch(outboundFetch),
  'the server library': (url, timeoutMs) =>
    createParley({ url, token: 'token', timeoutMs }).getUser({ user: 'ana' }),
  'the SDK’s sign-in': (url, timeoutMs) => requestJson('GET', '/', { url, timeoutMs }),
  'the SDK’s host': viaFetch(platformHost().fetch!),
};

describe('a dead TLS connection', () => {
  const trusted = getCACertificates();
  let server: Http2SecureServer;
  let balancer: Server;
  let links: (readonly [client: Socket, host: Socket])[];
  let url: string;

  const listen = async (listener: Server): Promise<number> => {
    await once(listener.listen(0, '127.0.0.1'), 'listening');
    return (listener.address() as AddressInfo).port;
  };
  const relay = (client: Socket, port: number): void => {
    const host = connect(port, '127.0.0.1');
    for (const socket of [client, host]) socket.on('error', () => undefined);
    client.pipe(host).pipe(client);
    links.push([client, host]);
  };
  const silenceConnections = (): void => {
    for (const [client, host] of links) client.unpipe(host);
  };

  beforeEach(async () => {
    const pair = await createCertificate();
    setDefaultCACertificates([pair.cert]);
    links = [];
    server = createSecureServer(
      { ...pair, allowHTTP1: true, settings: { enableConnectProtocol: true } },
      (_, response) => void response.writeHead(200, { 'content-type': 'application/proto' }).end(),
    );
    const port = await listen(server);
    balancer = createServer((client) => relay(client, port));
    url = `https://127.0.0.1:${await listen(balancer)}`;
  });
  afterEach(() => {
    setDefaultCACertificates(trusted);
    for (const socket of links.flat()) socket.destroy();
    balancer.close();
    server.close();
  });

  async function checkRecovery(call: Call): Promise<void> {
    await call(url, 5000);
    // A connection returns to its pool just after the response.
    await new Promise(setImmediate);
    silenceConnections();
    await assert.rejects(call(url, 200), /timeout|in time|cannot be reached/);
    await call(url, 3000);
  }

  for (const [name, call] of Object.entries(CALLERS))
    it(`fails only one call of ${name}`, () => checkRecovery(call));

  it('fails only one call through the proxy that Node takes from the environment', async () => {
    let tunnels = 0;
    const proxy = http.createServer().on('connect', (request, client: Socket) => {
      tunnels++;
      client.write('HTTP/1.1 200 OK\r\n\r\n');
      relay(client, Number(request.url?.split(':')[1]));
    });
    const restore = http.setGlobalProxyFromEnv({
      https_proxy: `http://127.0.0.1:${await listen(proxy)}`,
      no_proxy: '',
    });
    try {
      await checkRecovery(viaFetch(outboundFetch));
      assert.ok(tunnels >= 2, `${tunnels} tunnels`);
    } finally {
      restore();
      proxy.close();
    }
  });

  it('fails only one call through a program’s own dispatcher, which has only `dispatch`', async () => {
    const original = getGlobalDispatcher();
    const dispatch: Dispatcher['dispatch'] = (...args) => original.dispatch(...args);
    setGlobalDispatcher({ dispatch } as Dispatcher);
    try {
      await checkRecovery(viaFetch(platformHost().fetch!));
    } finally {
      setGlobalDispatcher(original);
    }
  });

  it('is not shared by the SDK’s WebSockets, although the server offers them over HTTP/2', async () => {
    const handshakes: string[] = [];
    const record = ({ httpVersion, headers }: http.IncomingMessage): void =>
      void handshakes.push(`${httpVersion} ${headers['sec-websocket-protocol']}`);
    server.on('upgrade', record).on('connect', record);
    const ignore = (): void => undefined;
    const events = { opened: ignore, frames: ignore, closed: ignore };
    const connection = webSocketTransport().open(url, events);
    await waitFor(() => handshakes.length > 0);
    connection.close(1000, '');
    assert.deepEqual(handshakes, ['1.1 parley.v1.json']);
  });
});
