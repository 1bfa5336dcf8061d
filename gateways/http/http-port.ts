/**
 * Serves all HTTP protocols on one port: HTTP/1.1 with WebSockets, and HTTP/2, with or without TLS. The protocol is
 * detected from a connection's first bytes.
 */
import type { IncomingMessage, Server } from 'node:http';
import {
  createServer as createHttp2Server,
  type Http2Server,
  type ServerHttp2Session,
} from 'node:http2';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { createServer as createTlsServer, type Server as TlsServer } from 'node:tls';
import { listenOn } from './listen.ts';
import type { WsTransport } from '../websocket/ws-socket.ts';
import { WEBSOCKET_PATH } from './websocket-endpoint.ts';
import type { HttpHandler } from './exchange.ts';
import { HandshakeQueue } from './handshake-queue.ts';
import { createHttp1Server } from './http1-server.ts';
import { peekFirstBytes, detectProtocol } from './protocol-detection.ts';
import { createListener, getRequestTarget, type NodeListener } from './node-http.ts';
import { SocketUsage } from './socket-usage.ts';
import type { TlsCertificate } from './tls-certificate.ts';

interface HttpPortOptions {
  readonly handle: HttpHandler;
  readonly webSockets: Pick<WsTransport, 'upgrade'>;
  /** Called for each accepted socket, which is closed if this returns false. */
  readonly admitSocket?: (usage: SocketUsage) => boolean;
  /** How long a connection may be idle between two requests. */
  readonly idleTimeoutMs: number;
  /** If set, the port uses TLS. */
  readonly tls?: PortTls | undefined;
}

export interface PortTls {
  readonly certificate: TlsCertificate;
  /** Handles plaintext requests to the TLS port. */
  readonly handlePlaintext: HttpHandler;
}

type ListenAddress = Parameters<typeof listenOn>[1];

/** The maximum number of concurrent requests per HTTP/2 connection. The client queues any additional requests. */
const STREAMS_MAX = 256;
const TLS_HANDSHAKE_MS = 20_000;
/** How long shutdown waits for in-flight requests. */
export const STOP_MS = 500;

export class HttpPort {
  readonly #options: HttpPortOptions;
  readonly #http: Server;
  readonly #http2: Http2Server;
  readonly #tls: TlsServer | undefined;
  readonly #handshakes: HandshakeQueue | undefined;
  readonly #usage = new SocketUsage({ monotonicMs: () => performance.now() });
  readonly #sessions = new Set<ServerHttp2Session>();
  /** Connections whose protocol has not been detected yet. */
  readonly #undetected = new Set<Socket>();
  /** The raw sockets of TLS connections, including those still in the handshake. */
  readonly #rawTlsSockets = new Set<Socket>();
  readonly #http1Listeners: readonly ((socket: Duplex) => void)[];

  constructor(options: HttpPortOptions) {
    this.#options = options;
    this.#http = this.#buildHttp1Server();
    // Node enforces the request header timeout only on a server that is listening. The HTTP/1.1 server therefore owns
    // the listening socket, and accepted connections that turn out to use HTTP/1.1 are handed back to it.
    this.#http1Listeners = this.#http.listeners('connection') as ((socket: Duplex) => void)[];
    this.#http.removeAllListeners('connection');
    this.#http.on('connection', (socket: Socket) => void this.#acceptSocket(socket));
    this.#http2 = this.#buildHttp2Server();
    if (options.tls === undefined) return;
    this.#tls = this.#buildTlsServer(options.tls.certificate);
    this.#handshakes = new HandshakeQueue({
      clock: { monotonicMs: () => performance.now() },
      timers: { soon: (fire) => void setImmediate(fire) },
    });
  }

  get tlsConnectionCount(): number {
    return this.#rawTlsSockets.size;
  }

  /** Returns the listening port. Rejects with BACKEND_UNAVAILABLE. */
  listen(where: ListenAddress): Promise<number> {
    return listenOn(this.#http, where);
  }

  /** Sends GOAWAY, so that clients finish their requests and use a new connection for the next. */
  closeHttp2Sessions(): void {
    for (const session of this.#sessions) session.close();
  }

  /** Stops accepting connections and gives in-flight requests a short time to finish. */
  async stop(): Promise<void> {
    const closed = new Promise<void>((done) => this.#http.close(() => done()));
    this.#http.closeIdleConnections();
    for (const socket of this.#undetected) socket.destroy();
    this.closeHttp2Sessions();
    const late = setTimeout(() => {
      this.#http.closeAllConnections();
      for (const session of this.#sessions) session.destroy();
      for (const socket of this.#rawTlsSockets) socket.destroy();
    }, STOP_MS);
    await closed;
    clearTimeout(late);
  }

  async #acceptSocket(socket: Socket): Promise<void> {
    if (this.#options.admitSocket?.(this.#usage) === false) return void socket.destroy();
    this.#usage.recordAccept(socket);
    this.#handshakes?.recordArrival();
    this.#undetected.add(socket);
    const first = await peekFirstBytes(socket, this.#http.headersTimeout, this.#handshakes);
    this.#undetected.delete(socket);
    if (first === undefined) return;
    const protocol = detectProtocol(first);
    // Node's HTTP/1.1 server closes its half of a connection itself. The TLS and HTTP/2 servers rely on the socket to
    // do that, and would not notice a client disconnect if the socket stayed half-open.
    socket.allowHalfOpen = protocol === 'http1';
    if (protocol === 'tls' && this.#tls !== undefined) {
      this.#rawTlsSockets.add(socket);
      socket.on('close', () => this.#rawTlsSockets.delete(socket));
      this.#tls.emit('connection', socket);
    } else if (protocol === 'http2') this.#http2.emit('connection', socket);
    // The HTTP/1.1 server responds with 400 to anything that is not HTTP, including TLS.
    else this.#serveHttp1(socket);
  }

  #serveHttp1(socket: Duplex): void {
    for (const listener of this.#http1Listeners) listener.call(this.#http, socket);
  }

  #buildHttp1Server(): Server {
    const { webSockets, idleTimeoutMs } = this.#options;
    const beginsWebSocket = (request: IncomingMessage): boolean =>
      isWebSocket(request) && !this.#isPlaintext(request.socket);
    // Other offers, such as h2c from Java's HTTP client, are served as ordinary requests (RFC 9110 §7.8).
    const options = { shouldUpgradeCallback: beginsWebSocket, keepAliveTimeout: idleTimeoutMs };
    const listener = this.#buildListener();
    const http = createHttp1Server((incoming, outgoing) => {
      const { socket } = incoming;
      this.#usage.recordRequest(socket, outgoing, () => void socket.destroy());
      listener(incoming, outgoing);
    }, options);
    http.on('upgrade', (request: IncomingMessage, stream: Duplex, head: Buffer) => {
      this.#usage.recordUpgrade(stream);
      webSockets.upgrade(request, stream, head);
    });
    return http;
  }

  #buildHttp2Server(): Http2Server {
    const settings = { maxConcurrentStreams: STREAMS_MAX };
    const http2 = createHttp2Server({ settings }, this.#buildListener());
    http2.on('session', (session) => {
      let streams = 0;
      const close = (): void => session.close();
      this.#sessions.add(session);
      session.on('close', () => this.#sessions.delete(session));
      session.on('stream', (stream) => {
        streams++;
        this.#usage.recordRequest(session, stream, close);
        stream.on('close', () => streams--);
      });
      session.setTimeout(this.#options.idleTimeoutMs, () => {
        if (streams === 0) session.close();
      });
    });
    return http2;
  }

  #buildTlsServer(certificate: TlsCertificate): TlsServer {
    const server = createTlsServer(
      {
        ...certificate.current,
        minVersion: 'TLSv1.2',
        ALPNProtocols: ['h2', 'http/1.1'],
        handshakeTimeout: TLS_HANDSHAKE_MS,
      },
      (socket) => {
        if (socket.alpnProtocol === 'h2') this.#http2.emit('connection', socket);
        else this.#serveHttp1(socket);
      },
    );
    // Open connections keep the certificate that they started with.
    certificate.onChange((changed) => server.setSecureContext(changed));
    return server;
  }

  #buildListener(): NodeListener {
    const { handle, tls } = this.#options;
    const listener = createListener(handle);
    if (tls === undefined) return listener;
    const inClear = createListener(tls.handlePlaintext);
    return (incoming, outgoing) =>
      (this.#isPlaintext(incoming.socket) ? inClear : listener)(incoming, outgoing);
  }

  /** True for a plaintext connection to a TLS port. */
  #isPlaintext(socket: object): boolean {
    return this.#options.tls !== undefined && !('encrypted' in socket);
  }
}

function isWebSocket(request: IncomingMessage): boolean {
  const isOurs = getRequestTarget(request).split('?')[0] === WEBSOCKET_PATH;
  return isOurs && request.headers.upgrade?.toLowerCase() === 'websocket';
}
