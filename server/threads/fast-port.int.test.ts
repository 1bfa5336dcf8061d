import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { findFreePort } from '../../core/testing/free-port.ts';
import { DEFAULT_LIMITS } from '../../gateways/testing/default-limits.ts';
import { runGateway, type RunningGateway } from '../../gateways/testing/running-gateway.ts';
import { TestClient } from '../../gateways/testing/test-client.ts';
import type { LoadedUws, UwsApp } from '../../gateways/websocket/uws-library.ts';
import { WsTransport } from '../../gateways/websocket/ws-socket.ts';
import { openFastPort, type FastPort } from './fast-port.ts';

const OFFER = { path: '/v1/ws/offered', proof: 'b2' };
const NOT_INSTALLED: LoadedUws = {
  library: undefined,
  isInstalled: false,
  isBundled: false,
  whyNot: 'not installed',
};

describe('the WebSocket port', () => {
  const logged: string[] = [];
  const record = (level: string) => (message: string) => void logged.push(`${level}: ${message}`);
  const log = { ...NOOP_LOGGER, warn: record('warn'), info: record('info') };
  const ends: (() => unknown)[] = [];
  let running: RunningGateway;
  let webSockets: WsTransport;

  async function open(
    port: number,
    uws = NOT_INSTALLED,
    isOffered = true,
    webSocketUrl = '',
  ): Promise<FastPort> {
    running = runGateway();
    const { gateway, addresses } = running;
    const transport = new WsTransport(gateway, addresses);
    webSockets = transport;
    ends.push(
      () => gateway.stop(),
      () => transport.stop(),
    );
    const opened = await openFastPort({
      uws,
      isOpened: true,
      defaultPort: 0,
      isOffered,
      offer: OFFER,
      acceptor: gateway,
      webSockets,
      host: '127.0.0.1',
      port,
      addresses,
      limits: DEFAULT_LIMITS,
      tls: undefined,
      idleTimeoutMs: 65_000,
      webSocketUrl,
      log,
    });
    ends.push(() => opened.stop());
    return opened;
  }

  afterEach(async () => {
    for (const end of ends.splice(0)) await end();
  });

  it('warns about a configured WebSocket URL only if an installed library cannot be used', async () => {
    const url = 'ws://127.0.0.1:8080/v1/ws';
    await open(0, NOT_INSTALLED, false, url);
    assert.match(logged.pop() ?? '', /^info: .*PARLEY_WEB_SOCKET_URL must point/);
    await open(0, { ...NOT_INSTALLED, isInstalled: true }, false, url);
    assert.match(logged.pop() ?? '', /^warn: .*PARLEY_WEB_SOCKET_URL must point/);
  });

  it('is served without uWebSockets.js if it was configured, so that its address keeps working', async () => {
    const free = await open(0);
    assert.equal(free.port, 0, 'else there is none');
    assert.match(logged.join(), /info: serving WebSockets with the ws library on the HTTP port/);
    const port = await findFreePort();
    assert.equal((await open(port)).port, port);
    assert.match(logged.join(), /info: serving WebSockets with the ws library on PARLEY_WS_PORT/);
    const client = new TestClient({ url: `ws://127.0.0.1:${port}/v1/ws`, format: 'json' });
    const ready = await client.hello(running.identity.person('ann').token);
    assert.notEqual(ready.ready, undefined);
    client.close();
    assert.equal((await fetch(`http://127.0.0.1:${port}/v1/meta`)).status, 404);
    assert.equal((await fetch(`http://127.0.0.1:${port}/`)).status, 200, 'a health check');
    await assert.rejects(open(port), {
      reason: 'BACKEND_UNAVAILABLE',
      message: /another PARLEY_WS_PORT$/,
    });
  });

  it('serves the offered path only while it is offered', async () => {
    const paths: string[] = [];
    const app: UwsApp = {
      ws: (path) => {
        paths.push(path);
        return app;
      },
      listen: (_host, _port, done) => {
        done({});
        return app;
      },
      filter: () => app,
      any: () => app,
      close: () => app,
    };
    const library = {
      App: () => app,
      SSLApp: () => app,
      us_listen_socket_close: () => undefined,
      us_socket_local_port: () => 8082,
    };
    await open(0, { library, isBundled: true }, false);
    assert.deepEqual([paths.splice(0), webSockets.offer], [['/v1/ws'], undefined]);
    await open(0, { library, isBundled: true }, true);
    assert.deepEqual([paths, webSockets.offer], [['/v1/ws', OFFER.path], { port: 8082, ...OFFER }]);
  });

  it('logs a warning when the library is installed but cannot be loaded', async () => {
    const unusable = {
      library: undefined,
      isInstalled: true,
      whyNot: 'no binary for this machine',
    };
    await open(0, { ...unusable, isBundled: false });
    assert.match(logged.at(-1) ?? '', /^warn: serving WebSockets with the ws library/);
    await open(0, { ...unusable, isBundled: true });
    assert.match(logged.at(-1) ?? '', /^info: /, 'unless it came with the package');
  });
});
