/**
 * A load balancer that puts several nodes on this machine behind one HTTP address and one gRPC address. Each connection
 * is proxied byte for byte to a healthy node, and is closed if that node goes down. When the client reconnects, it is
 * routed to another node.
 */
import { get } from 'node:http';
import { createServer, Socket, type Server } from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { listenOn } from '../../gateways/http/listen.ts';
import { LOOPBACK, type NodePorts } from './node-ports.ts';
import { CUT_OFF } from '../links/cut-off.ts';

type Protocol = 'http' | 'grpc';
type TargetPorts = Pick<NodePorts, Protocol>;

export interface LoadBalancerOptions {
  readonly host: string;
  /** Pass 0 to use any free port. */
  readonly port: number;
  /** The ports of the nodes on 127.0.0.1. */
  readonly nodePorts: readonly TargetPorts[];
}

interface GrpcOptions {
  readonly host: string;
  readonly port: number;
  /** If false, any free port is used when `port` is unavailable. */
  readonly isPortRequired: boolean;
}

interface Target {
  readonly ports: TargetPorts;
  readonly connections: Set<Socket>;
  /**
   * Clients are only routed to a partitioned node if there are no healthy nodes, since it can at least tell them why
   * they have to wait.
   */
  state: 'serves' | 'cut-off' | 'away';
  answeredMs: number;
}

const LISTENERS = {
  http: { what: 'HTTP', hostSetting: 'PARLEY_HOST', portSetting: 'PARLEY_HTTP_PORT' },
  grpc: { what: 'gRPC', hostSetting: 'PARLEY_GRPC_HOST', portSetting: 'PARLEY_GRPC_PORT' },
} as const;
const PROBE_PERIOD_MS = 250;
const ANSWER_MS_MAX = 1_000;
/**
 * A suspended process accepts connections but never responds. If a node is silent for this long, its existing
 * connections are closed.
 */
const SILENCE_MS_MAX = 3_000;
/** How long a new connection waits for a healthy node. This is long enough to cover an election and a restart. */
const WAIT_MS_MAX = 10_000;
const WAIT_STEP_MS = 25;
const CONNECTIONS_MAX = 50_000;

export class LoadBalancer {
  readonly #options: LoadBalancerOptions;
  readonly #targets: readonly Target[];
  readonly #servers: Server[] = [];
  readonly #clients = new Set<Socket>();
  readonly #probeTimers: NodeJS.Timeout[] = [];
  #isStopping = false;

  constructor(options: LoadBalancerOptions) {
    this.#options = options;
    this.#targets = options.nodePorts.map((ports) => ({
      ports,
      connections: new Set(),
      state: 'away',
      answeredMs: 0,
    }));
  }

  /** Returns the HTTP port. Incoming connections are held until a node is ready. */
  async start(): Promise<number> {
    const { host, port } = this.#options;
    const bound = await this.#listen('http', host, port);
    for (const target of this.#targets)
      this.#probeTimers.push(setInterval(() => this.#probe(target), PROBE_PERIOD_MS));
    return bound;
  }

  /** Call after `start`. Returns the gRPC port. */
  async startGrpc({ host, port, isPortRequired }: GrpcOptions): Promise<number> {
    try {
      return await this.#listen('grpc', host, port);
    } catch (error) {
      if (isPortRequired) throw error;
      return this.#listen('grpc', host, 0);
    }
  }

  /** Stops accepting new connections. Existing connections stay open until `stop` is called. */
  close(): void {
    this.#isStopping = true;
    for (const server of this.#servers) server.close();
  }

  stop(): void {
    this.close();
    for (const timer of this.#probeTimers.splice(0)) clearInterval(timer);
    for (const client of this.#clients) client.destroy();
  }

  #listen(protocol: Protocol, host: string, port: number): Promise<number> {
    // Allow half-open connections, so that a client that has closed its side still receives the response.
    const server = createServer({ pauseOnConnect: true, allowHalfOpen: true, noDelay: true });
    server.maxConnections = CONNECTIONS_MAX;
    server.on('connection', (client) => void this.#acceptClient(client, protocol));
    this.#servers.push(server);
    return listenOn(server, { ...LISTENERS[protocol], host, port });
  }

  #probe(target: Target): void {
    const url = `http://${LOOPBACK}:${target.ports.http}/readyz`;
    const request = get(url, { agent: false, timeout: ANSWER_MS_MAX }, (answer) => {
      target.answeredMs = performance.now();
      void text(answer)
        .catch(() => '')
        .then((body) => {
          const notServing = body.includes(CUT_OFF) ? 'cut-off' : 'away';
          target.state = answer.statusCode === 200 ? 'serves' : notServing;
        });
    });
    request.on('timeout', () => request.destroy(new Error('timed out')));
    request.on('error', () => {
      target.state = 'away';
      if (performance.now() - target.answeredMs < SILENCE_MS_MAX) return;
      for (const connection of target.connections) connection.destroy();
    });
  }

  async #acceptClient(client: Socket, protocol: Protocol): Promise<void> {
    this.#clients.add(client);
    client.on('error', () => undefined);
    client.once('close', () => this.#clients.delete(client));
    const deadline = performance.now() + WAIT_MS_MAX;
    while (!client.destroyed && !this.#isStopping && performance.now() < deadline) {
      const target = this.#findLeastBusy('serves') ?? this.#findLeastBusy('cut-off');
      const node = target === undefined ? undefined : await connect(target.ports[protocol]);
      if (target !== undefined && node !== undefined) return pipeSockets(client, node, target);
      if (target !== undefined) target.state = 'away';
      await sleep(WAIT_STEP_MS);
    }
    client.destroy();
  }

  #findLeastBusy(wanted: Target['state']): Target | undefined {
    return this.#targets
      .filter(({ state }) => state === wanted)
      .reduce<Target | undefined>(
        (best, one) =>
          best === undefined || one.connections.size < best.connections.size ? one : best,
        undefined,
      );
  }
}

function pipeSockets(client: Socket, node: Socket, target: Target): void {
  target.connections.add(node);
  node.once('close', () => {
    target.connections.delete(node);
    client.destroySoon();
  });
  client.once('close', () => node.destroy());
  if (client.destroyed) node.destroy();
  client.pipe(node);
  node.pipe(client);
}

/** Returns undefined if nothing is listening on the port. */
function connect(port: number): Promise<Socket | undefined> {
  return new Promise((done) => {
    const socket = new Socket({ allowHalfOpen: true });
    socket.setNoDelay(true);
    socket.setTimeout(ANSWER_MS_MAX, () => socket.destroy());
    socket.on('error', () => undefined);
    socket.once('close', () => done(undefined));
    socket.connect(port, LOOPBACK, () => {
      socket.setTimeout(0);
      done(socket);
    });
  });
}
