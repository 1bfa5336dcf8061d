/**
 * The WebSocket-only port. It uses uWebSockets.js if it can. Otherwise `ws` serves a configured port, since operators,
 * proxies or clients may depend on it.
 */
import { toErrorMessage, ParleyError } from '../../core/errors.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import { HttpPort, type PortTls } from '../../gateways/http/http-port.ts';
import type { HttpHandler } from '../../gateways/http/exchange.ts';
import { findFreePorts, WEBSOCKET_LISTENER } from '../../gateways/http/listen.ts';
import type { PortSockets } from '../../gateways/live/capacity.ts';
import type { SocketAcceptor } from '../../gateways/live/socket.ts';
import { HandshakeBacklog } from '../../gateways/websocket/handshake-backlog.ts';
import type { LoadedUws, UwsLibrary } from '../../gateways/websocket/uws-library.ts';
import { HEALTH_PATH, UwsTransport, type UwsOptions } from '../../gateways/websocket/uws-socket.ts';
import type { WsTransport } from '../../gateways/websocket/ws-socket.ts';
import { keepIfFree } from './fast-port-plan.ts';
import { getRestedMs } from './thread-loop.ts';

export interface FastPort {
  /** 0 if there is no dedicated port and WebSockets use only the HTTP port. */
  readonly port: number;
  /** Why uWebSockets.js does not serve the port, or '' if it does. */
  readonly whyNot: string;
  countNodeTlsConnections(): number;
  stop(): void;
}

interface FastPortOptions extends Omit<UwsOptions, 'tls' | 'handshakes'> {
  readonly uws: LoadedUws;
  /** False if uWebSockets.js must not open a port, even though it has loaded. */
  readonly isOpened: boolean;
  /** False if clients must not use `offer`, even those that remember it from an earlier run. */
  readonly isOffered: boolean;
  /** The port that uWebSockets.js prefers if `port` is 0. */
  readonly defaultPort: number;
  readonly acceptor: SocketAcceptor;
  readonly webSockets: WsTransport;
  readonly idleTimeoutMs: number;
  readonly tls: PortTls | undefined;
  /** The WebSocket URL advertised to clients, or '' for none. */
  readonly webSocketUrl: string;
  readonly log: Logger;
  /** If several threads share the port, its number, which is known even if `port` is 0. */
  readonly sharedPort?: number | undefined;
}

export async function openFastPort(options: FastPortOptions): Promise<FastPort> {
  const { uws } = options;
  // An operator who has installed the library expects it to be used.
  if (uws.library === undefined)
    return serveWithWs(options, uws.whyNot, uws.isInstalled && !uws.isBundled ? 'warn' : 'info');
  if (!options.isOpened)
    return serveWithWs(
      options,
      'uWebSockets.js needs PARLEY_WS_PORT, or TLS without a proxy',
      'info',
    );
  try {
    return await serveWithUws(uws.library, options);
  } catch (error) {
    if (error instanceof ParleyError || options.tls === undefined) throw error;
    // The library has its own TLS implementation, which accepts fewer key types and file encodings than Node's.
    const whyNot = `uWebSockets.js cannot load the certificate (${toErrorMessage(error)}): use an RSA or NIST-curve key, in ASCII PEM files`;
    return serveWithWs(options, whyNot, 'warn');
  }
}

async function serveWithUws(library: UwsLibrary, options: FastPortOptions): Promise<FastPort> {
  const { log, tls } = options;
  const certificate = tls?.certificate;
  const offer = options.isOffered ? options.offer : undefined;
  const transport = new UwsTransport(library, options.acceptor, {
    ...options,
    offer,
    port: options.sharedPort ?? (await findOwnPort(options)),
    tls: certificate?.files,
    handshakes: tls && new HandshakeBacklog({ monotonicMs: () => performance.now() }, getRestedMs),
  });
  const port = await transport.start();
  options.webSockets.offer = offer && { port, ...offer };
  certificate?.onChange(() => {
    transport.reloadCertificate().catch((error: unknown) => {
      log.error('the WebSocket port is still using its old certificate: restart the server', {
        cause: String(error),
      });
    });
  });
  log.info('serving WebSockets with uWebSockets.js, and with the ws library on the HTTP port', {
    port,
  });
  return {
    port,
    whyNot: '',
    countNodeTlsConnections: () => 0,
    stop: () => transport.stop(),
  };
}

/** The library sets SO_REUSEPORT, so it would silently share a port with another server that uses it. */
async function findOwnPort({ host, port, defaultPort }: FastPortOptions): Promise<number> {
  const wanted = port === 0 ? await keepIfFree(host, defaultPort) : port;
  const [free = 0] = await findFreePorts([{ ...WEBSOCKET_LISTENER, host, port: wanted }]);
  return free;
}

async function serveWithWs(
  options: FastPortOptions,
  whyNot: string,
  level: 'info' | 'warn',
): Promise<FastPort> {
  const { host, port, log, webSockets, idleTimeoutMs, tls, sharedPort } = options;
  if (port === 0) {
    const words = 'serving WebSockets with the ws library on the HTTP port';
    const hint =
      options.webSocketUrl === '' ? '' : ': PARLEY_WEB_SOCKET_URL must point to that port';
    log[level](words + hint, { whyNot });
    return { whyNot, port: 0, countNodeTlsConnections: () => 0, stop: () => undefined };
  }
  const admitSocket = (port: PortSockets): boolean => options.acceptor.admitSocket(port);
  const listener = new HttpPort({ handle: respond, webSockets, admitSocket, idleTimeoutMs, tls });
  const reusePort = sharedPort !== undefined;
  const bound = await listener.listen({ ...WEBSOCKET_LISTENER, host, port, reusePort });
  log[level]('serving WebSockets with the ws library on PARLEY_WS_PORT and the HTTP port', {
    port: bound,
    whyNot,
  });
  return {
    whyNot,
    port: bound,
    countNodeTlsConnections: () => listener.tlsConnectionCount,
    stop: () => void listener.stop(),
  };
}

const respond: HttpHandler = ({ path }) =>
  Promise.resolve({ status: path === HEALTH_PATH ? 200 : 404, headers: { connection: 'close' } });
