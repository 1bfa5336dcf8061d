/**
 * The WebSocket-only port. It uses uWebSockets.js if it is installed and falls back to `ws` otherwise, so the port
 * works on every machine, since operators, proxies or clients may depend on it.
 */
import type { Logger } from '../../core/observe.ts';
import { HttpPort, type PortTls } from '../../gateways/http/http-port.ts';
import type { HttpHandler } from '../../gateways/http/exchange.ts';
import { WEBSOCKET_LISTENER } from '../../gateways/http/listen.ts';
import type { SocketAcceptor } from '../../gateways/live/socket.ts';
import type { LoadedUws } from '../../gateways/websocket/uws-library.ts';
import { UwsTransport, type UwsOptions } from '../../gateways/websocket/uws-socket.ts';
import type { WsTransport } from '../../gateways/websocket/ws-socket.ts';

export interface FastPort {
  /** 0 if there is no dedicated port and WebSockets use only the HTTP port. */
  readonly port: number;
  stop(): void;
}

interface FastPortOptions extends Omit<UwsOptions, 'tls'> {
  readonly uws: LoadedUws;
  readonly acceptor: SocketAcceptor;
  readonly webSockets: WsTransport;
  readonly idleTimeoutMs: number;
  /** With TLS, the port is only opened if it has a fixed port number, because firewalls have to be configured for it. */
  readonly tls: PortTls | undefined;
  /** The WebSocket URL advertised to clients, or '' for none. */
  readonly webSocketUrl: string;
  readonly log: Logger;
  /** If several threads share the port, its number, which is known even if `port` is 0. */
  readonly sharedPort?: number | undefined;
}

export async function openFastPort(options: FastPortOptions): Promise<FastPort> {
  const { host, port, log, webSockets, idleTimeoutMs, tls, uws, sharedPort } = options;
  if (uws.library !== undefined && (tls === undefined || port !== 0)) {
    const certificate = tls?.certificate;
    const transport = new UwsTransport(uws.library, options.acceptor, {
      ...options,
      // The library shares every port other than 0.
      port: sharedPort ?? port,
      tls: certificate?.files,
    });
    certificate?.onChange(() => {
      transport.reloadCertificate().catch((error: unknown) => {
        log.error('the WebSocket port is still using its old certificate: restart the server', {
          cause: String(error),
        });
      });
    });
    const bound = await transport.start();
    log.info('serving WebSockets with uWebSockets.js, and with the ws library on the HTTP port', {
      port: bound,
    });
    return { port: bound, stop: () => transport.stop() };
  }
  const whyNot =
    uws.library === undefined
      ? uws.whyNot
      : 'with TLS, uWebSockets.js needs a fixed PARLEY_WS_PORT';
  // It is normal to run without the library. If it is installed, though, log a warning, because the operator expects it
  // to be used.
  const level = uws.library === undefined && !uws.isInstalled ? 'info' : 'warn';
  if (port === 0) {
    const words = 'serving WebSockets with the ws library on the HTTP port';
    if (options.webSocketUrl === '') log[level](words, { whyNot });
    else log.warn(`${words}: PARLEY_WEB_SOCKET_URL must point to that port`, { whyNot });
    return { port: 0, stop: () => undefined };
  }
  const listener = new HttpPort({ handle: notFound, webSockets, idleTimeoutMs, tls });
  const reusePort = sharedPort !== undefined;
  const bound = await listener.listen({ ...WEBSOCKET_LISTENER, host, port, reusePort });
  log[level]('serving WebSockets with the ws library on PARLEY_WS_PORT and the HTTP port', {
    port: bound,
    whyNot,
  });
  return { port: bound, stop: () => void listener.stop() };
}

const notFound: HttpHandler = () =>
  Promise.resolve({ status: 404, headers: { connection: 'close' } });
