/**
 * Handles node-to-node communication on a single port with mutual TLS. The port carries both Links (tls-link.ts) and
 * gRPC, which is used for one-off requests. A connecting node sends its cluster, its own identity and the purpose of
 * the Link. Nodes that have been removed or belong to another cluster are rejected with a reason.
 */
import { createServer, type Server as TlsServer, type TLSSocket } from 'node:tls';
import type { MessagePort } from 'node:worker_threads';
import {
  Client,
  Server,
  ServerCredentials,
  credentials,
  type ChannelCredentials,
  type sendUnaryData,
  type ServiceDefinition,
  type ServiceError,
} from '@grpc/grpc-js';
import { tryParseJson } from '../../core/bytes.ts';
import type { UserHint } from '../../core/wire/user-hint.ts';
import { fromBinary, type DescMethod } from '@bufbuild/protobuf';
import { FEATURE_LEVEL_MAX } from '../../broker/conversation/features.ts';
import { AdminService } from '../../proto/gen/parley/admin/v1/admin_pb.ts';
import { ParleyError } from '../../core/errors.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import type { PemBundle } from '../../gateways/http/tls-certificate.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';
import { addMethods, type CallHandler } from './admin-wire.ts';
import { NODE_METHODS } from './node-methods.ts';
import { JOIN_PROTOCOL, handleJoin } from './join-protocol.ts';
import type { RelayLink } from './credit-window.ts';
import { KnownRuns, encodeRun, parseRun, type Run } from './known-runs.ts';
import { LinkDialer } from './link-dialer.ts';
import { challengeNode, type LinkKeepalive, type NodeActivity } from './link-keepalive.ts';
import { LinkTicker } from './link-ticker.ts';
import { DIRECT, LinkRouter, type Route } from './link-router.ts';
import { parseHost, parsePort } from '../../platform/config/node-address.ts';
import type { NatsAccess } from './nats/nats-access.ts';
import { NatsBus } from './nats/nats-bus.ts';
import type { NatsRoute } from './nats/nats-transport.ts';
import { NodeCaller } from './node-caller.ts';
import { NoticeSender, serveNotices, type Notice } from './node-notices.ts';
import { OUTDATED, OutdatedNodes } from './outdated-nodes.ts';
import { RunCheckpoints } from './run-checkpoints.ts';
import {
  getIssuerFingerprint,
  explainTlsError,
  checkNodeName,
  checkServerName,
} from './node-trust.ts';
import type { DialSettings } from './store-dialer.ts';
import {
  LINK_PROTOCOL,
  acceptTlsLink,
  dialTlsLink,
  probeSocket,
  rejectTlsLink,
  type Greeting,
} from './tls-link.ts';
import { TUNNEL_PROTOCOL, TunnelRelay } from './tunnel.ts';

/**
 * What a Link is used for: gateway requests to the store, Raft messages, state transfer to a lagging replica, or client
 * requests for one of the node's gateways, identified by number.
 */
export type NodeLane = 'gateway' | 'raft' | 'state' | `sessions-${number}`;

interface NodeLinksOptions {
  readonly node: number;
  /** The listen address of each cluster node, keyed by node ID. */
  readonly addresses: ReadonlyMap<number, string>;
  /** The information that this node sends to a node that has not joined a cluster yet. */
  readonly getIntroduction: () => Introduction;
  /** Handles operator requests forwarded by another node. */
  readonly handleCall: CallHandler;
  /** Returns the data that a new machine receives after proving that it has a join code. */
  readonly redeem: (proof: string) => Promise<Uint8Array>;
  /** Called when another node is drained or undrained, or shuts down. */
  readonly onGatewayChange?: (node: number) => Promise<void>;
  readonly onHint?: (hint: UserHint) => Promise<void>;
  readonly certificates: PemBundle;
  readonly nats?: NatsAccess | undefined;
  /** The directory where information about the other nodes is stored. */
  readonly dataDir: string;
  /** The current run of this node. */
  readonly run: Run;
  readonly log: Logger;
  readonly accept: (link: RelayLink, lane: NodeLane, from: number) => void;
}

interface InboundLink {
  readonly link: RelayLink;
  readonly greeting: Greeting;
  /** The connection dedicated to this Link. */
  readonly socket: TLSSocket;
  readonly keepalive: LinkKeepalive;
}

/** Sent as JSON on the wire. */
export interface Introduction {
  /** The content of the node's cluster file. Empty if that node has not joined a cluster either. */
  readonly clusterFile: string;
  /**
   * True if none of this cluster's shards has ever had a leader. A node that joins at this point is one of the initial
   * members.
   */
  readonly isFounding: boolean;
}

const INTRODUCE_PATH = '/parley.broker.v1.LinkService/Introduce';
const INTRODUCE_MS = 2000;
const MESSAGE_BYTES_MAX = 32 * 1024 * 1024;
const GRPC_OPTIONS = {
  'grpc.max_receive_message_length': MESSAGE_BYTES_MAX,
  'grpc.max_send_message_length': MESSAGE_BYTES_MAX,
  // A machine that loses power does not close its connections. Pings detect this within two seconds.
  'grpc.keepalive_time_ms': 1000,
  'grpc.keepalive_timeout_ms': 1000,
  'grpc.keepalive_permit_without_calls': 1,
  // Nodes connect to each other directly, even if https_proxy is set for outbound requests.
  'grpc.enable_http_proxy': 0,
  // The name in the certificates. TLS does not allow IP addresses as server names.
  'grpc.ssl_target_name_override': 'parley-node',
};
/** No caller waits for the server's pings, which only free the connections of dead nodes. */
const GRPC_SERVER_OPTIONS = { ...GRPC_OPTIONS, 'grpc.keepalive_time_ms': 30_000 };
/** A 0.7.0 node sends checkpoint notices to any node whose greeting lacks this feature. */
const CLOCK_CHECKPOINTS = 'clock-checkpoints';
/** The maximum number of untrusted peers to log per minute. */
const STRANGERS_MAX = 20;
const STRANGERS_MS = 60_000;
const SUBJECT_CHARS_MAX = 100;
/** The maximum number of concurrent join requests. */
const NEWCOMERS_MAX = 16;
const REMOVED =
  'it was removed from the cluster: stop it, or empty its data directory and add it again with parley node add';
const LANE = /^(gateway|raft|state|sessions-\d{1,3})$/;

const NOTHING = Buffer.alloc(0);
const passThrough = (bytes: Buffer): Buffer => bytes;
const INTRODUCTIONS: ServiceDefinition = {
  Introduce: {
    path: INTRODUCE_PATH,
    requestStream: false,
    responseStream: false,
    requestSerialize: passThrough,
    requestDeserialize: passThrough,
    responseSerialize: passThrough,
    responseDeserialize: passThrough,
  },
};

export class NodeLinks {
  #options: NodeLinksOptions;
  readonly #server = new Server(GRPC_SERVER_OPTIONS);
  #certificates: PemBundle;
  readonly #dialer: LinkDialer;
  /** The ports of the threads that dial stores themselves. */
  readonly #dialPorts: MessagePort[] = [];
  readonly #activity = new Map<number, NodeActivity>();
  #distantPeers: ReadonlySet<number> = new Set();
  #credentials: ChannelCredentials;
  #clusterId = '';
  #listener: TlsServer | undefined;
  readonly #sockets = new Set<TLSSocket>();
  /** Connections from new machines that are asking to join. */
  readonly #joiningSockets = new Set<TLSSocket>();
  readonly #open = new Set<RelayLink>();
  readonly #untrusted = new Set<string>();
  #untrustedSinceMs = 0;
  readonly #runs: KnownRuns;
  readonly #router: LinkRouter;
  /** The other members. `addresses` also contains removed nodes. */
  #others: readonly number[];
  readonly #relay = new TunnelRelay((node) =>
    this.#others.includes(node) ? this.#options.addresses.get(node) : undefined,
  );
  readonly #caller = new NodeCaller(GRPC_OPTIONS);
  readonly #outdated = new OutdatedNodes(async (node) => {
    const method = AdminService.method.getFeatureLevel;
    return fromBinary(method.output, await this.call(node, method, NOTHING)).level;
  });
  readonly #notices = new NoticeSender(GRPC_OPTIONS);
  readonly checkpoints: RunCheckpoints;
  readonly bus: NatsBus | undefined;
  /** The number of gRPC calls to other nodes, by method or kind of notice. */
  readonly calls: Map<string, number> = new Map();
  /**
   * Removed nodes that have already been logged. They are tracked separately from `refusals`, because entries there are
   * only cleared when a Link is accepted.
   */
  readonly #removed = new Set<number>();
  /** The nodes whose last connection attempt was rejected, and the reason for each. */
  readonly refusals: Map<number, string> = new Map();
  /** The number of Links rejected because the node does not belong to this cluster. */
  refused = 0;
  /** The number of inbound and outbound connections whose peer certificate did not identify a node of this cluster. */
  distrusted = 0;

  constructor(options: NodeLinksOptions) {
    this.#options = options;
    this.#others = listOthers(options.addresses, options.node);
    this.#runs = new KnownRuns(options.dataDir, new Set(options.addresses.keys()));
    this.#router = new LinkRouter({
      getOthers: () => this.#others,
      probe: (route, timeoutMs, done) => probeSocket(this.#dialer.connect(route), timeoutMs, done),
      getDistantPeers: () => this.#distantPeers,
      onChange: () => this.#publishDialSettings(),
      clock: REAL_CLOCK,
      timers: REAL_TIMERS,
      log: options.log,
    });
    this.#certificates = options.certificates;
    this.bus = options.nats && new NatsBus(options.nats, options.certificates, options.log);
    this.#dialer = new LinkDialer(options.certificates, (node) =>
      this.#options.addresses.get(node),
    );
    this.#credentials = this.#createCredentials(options.certificates);
    this.#server.addService(INTRODUCTIONS, {
      Introduce: (_: unknown, answer: sendUnaryData<Buffer>) =>
        answer(null, Buffer.from(JSON.stringify(options.getIntroduction()))),
    });
    addMethods(this.#server, NODE_METHODS, options.handleCall);
    serveNotices(this.#server, (notice) => this.#handleNotice(notice));
    this.checkpoints = new RunCheckpoints({ ...options, run: options.run.name });
  }

  /** Listens on the port of this node's cluster address. */
  async start(): Promise<void> {
    const { addresses, node } = this.#options;
    const port = parsePort(addresses.get(node) ?? '');
    const calls = this.#server.createConnectionInjector(ServerCredentials.createInsecure());
    const listener = createServer(
      // Verify peers ourselves rather than during the TLS handshake, so that we can tell a rejected peer why.
      {
        ...this.#certificates,
        requestCert: true,
        rejectUnauthorized: false,
        ALPNProtocols: [LINK_PROTOCOL, 'h2', JOIN_PROTOCOL, TUNNEL_PROTOCOL],
      },
      (socket) => {
        if (socket.alpnProtocol === JOIN_PROTOCOL) return this.#acceptJoining(socket);
        const distrust = this.#getTrustError(socket);
        if (distrust !== undefined) return this.#rejectSocket(socket, distrust);
        this.#sockets.add(socket);
        socket.on('close', () => this.#sockets.delete(socket));
        if (socket.alpnProtocol === LINK_PROTOCOL)
          acceptTlsLink(
            socket,
            (link, greeting, keepalive) => this.#onGreeting({ link, greeting, socket, keepalive }),
            undefined,
            (greeting) => this.#getNatsRoute(greeting),
          );
        else if (socket.alpnProtocol === TUNNEL_PROTOCOL) this.#relay.accept(socket);
        else calls.injectConnection(socket);
      },
    );
    this.#listener = listener;
    await new Promise<void>((done, fail) => {
      listener.once('error', (error: Error) =>
        fail(
          new ParleyError(
            'BACKEND_UNAVAILABLE',
            `cannot listen on port ${port}, this node's port in PARLEY_CLUSTER_NODES: ${error.message}`,
          ),
        ),
      );
      listener.listen(port, '0.0.0.0', done);
    });
  }

  #getNatsRoute({ nats, node }: Greeting): NatsRoute | undefined {
    return nats === 'on' ? this.bus && { bus: this.bus, peer: Number(node) } : undefined;
  }

  /** A new machine does not have a certificate yet, so it authenticates with its join code. */
  #acceptJoining(socket: TLSSocket): void {
    if (this.#joiningSockets.size >= NEWCOMERS_MAX) return void socket.destroy();
    this.#joiningSockets.add(socket);
    socket.on('close', () => this.#joiningSockets.delete(socket));
    handleJoin(socket, this.#options.redeem);
  }

  /** The fingerprint of the CA that signed this node's certificate. */
  get authority(): Uint8Array {
    return getIssuerFingerprint(this.#certificates);
  }

  stop(): void {
    this.#router.stop();
    this.bus?.stop();
    this.#listener?.close();
    for (const socket of [...this.#sockets, ...this.#joiningSockets]) socket.destroy();
    this.#notices.disconnect();
    this.#caller.disconnect();
    this.#server.forceShutdown();
  }

  /**
   * Switches to the given certificates. Links that were established with other certificates are closed and reconnected
   * one at a time.
   */
  setCertificates(certificates: PemBundle): void {
    this.#certificates = certificates;
    if (this.bus !== undefined) this.bus.certificates = certificates;
    this.#credentials = this.#createCredentials(certificates);
    this.#notices.disconnect();
    this.#caller.disconnect();
    this.#listener?.setSecureContext(certificates);
    this.#dialer.renew(certificates, [...this.#open]);
    this.#publishDialSettings();
  }

  #createCredentials({ ca, cert, key }: PemBundle): ChannelCredentials {
    return credentials.createSsl(Buffer.from(ca), Buffer.from(key), Buffer.from(cert), {
      checkServerIdentity: (_, { raw }) => checkServerName(raw, this.#getHosts()),
    });
  }

  #getHosts(): readonly string[] {
    return [...this.#options.addresses.values()].map((address) => parseHost(address));
  }

  #getTrustError(socket: TLSSocket): string | undefined {
    const certificate = socket.getPeerX509Certificate();
    if (certificate === undefined) return 'it has no certificate';
    if (!socket.authorized) {
      const errorText = String(socket.authorizationError);
      return explainTlsError(errorText) ?? errorText;
    }
    return checkNodeName(certificate, this.#getHosts());
  }

  #rejectSocket(socket: TLSSocket, why: string): void {
    const subject = socket.getPeerX509Certificate()?.subject?.replaceAll('\n', ', ') ?? '';
    this.#logUntrusted(
      `${socket.remoteAddress} ${subject.slice(0, SUBJECT_CHARS_MAX)}`.trim(),
      why,
    );
    if (socket.alpnProtocol === LINK_PROTOCOL) rejectTlsLink(socket, rejectionError(why));
    else socket.destroy();
  }

  /** Rate-limit the logging, because anyone can keep reconnecting under different names. */
  #logUntrusted(who: string, why: string): void {
    this.distrusted++;
    const nowMs = performance.now();
    if (nowMs - this.#untrustedSinceMs > STRANGERS_MS) {
      this.#untrusted.clear();
      this.#untrustedSinceMs = nowMs;
    }
    const line = `${who}: ${why}`;
    if (this.#untrusted.size >= STRANGERS_MAX || this.#untrusted.has(line)) return;
    this.#untrusted.add(line);
    this.#options.log.warn('a certificate was rejected', { of: who, why });
  }

  /** Sets the cluster that this node belongs to. Other nodes cannot open a Link until this is called. */
  setCluster(clusterId: string): void {
    this.#clusterId = clusterId;
    this.#runs.setCluster(clusterId);
    this.checkpoints.setCluster(clusterId);
    this.#publishDialSettings();
  }

  /** Follows the cluster map. A removed node keeps its address and is still trusted, so that it can learn why it is rejected. */
  setMembers(members: ReadonlyMap<number, string>): void {
    const addresses = new Map([...this.#options.addresses, ...members]);
    this.#options = { ...this.#options, addresses };
    this.#others = listOthers(members, this.#options.node);
    this.#runs.setListed(new Set(members.keys()));
    for (const node of this.refusals.keys()) if (!members.has(node)) this.refusals.delete(node);
    this.#publishDialSettings();
  }

  /** Sets the nodes to which Links are quiet. */
  setDistantPeers(nodes: ReadonlySet<number>): void {
    this.#distantPeers = nodes;
    LinkTicker.get(REAL_TIMERS).wakeAll();
    this.#publishDialSettings();
  }

  /** Checks the route to the node and its inbound Links, which may be too quiet to notice the same failure. */
  #onLinkFailure(node: number): void {
    this.#router.suspect(node);
    this.#challenge(node);
  }

  #challenge(node: number): void {
    const activity = this.#activity.get(node);
    if (activity !== undefined) challengeNode(activity, REAL_CLOCK.monotonicMs());
  }

  /** Nodes that have a Link to this node, and are therefore in the same cluster and epoch. */
  get linked(): readonly number[] {
    return this.#runs.linked;
  }

  /** Returns undefined if no node responds at that address. */
  fetchIntroduction(node: number): Promise<Introduction | undefined> {
    const { addresses } = this.#options;
    const client = new Client(addresses.get(node) ?? '', this.#credentials, GRPC_OPTIONS);
    return new Promise((done) => {
      const settle = (error: ServiceError | null, answer?: Buffer): void => {
        client.close();
        const distrust = explainTlsError(error?.details ?? '');
        if (distrust !== undefined) this.#logUntrusted(`node ${node}`, distrust);
        done(error === null && answer !== undefined ? parseIntroduction(answer) : undefined);
      };
      const deadline = { deadline: Date.now() + INTRODUCE_MS };
      client.makeUnaryRequest(INTRODUCE_PATH, passThrough, passThrough, NOTHING, deadline, settle);
    });
  }

  /** Forwards an operator request to another node. Rejects with the error that the node returned, or with a connection error. */
  call(node: number, method: DescMethod, request: Uint8Array): Promise<Uint8Array> {
    const address = this.#options.addresses.get(node) ?? '';
    this.#countCall(method.name);
    return this.#caller.call({ address, credentials: this.#credentials, method, request });
  }

  /** Resolves to true if the node accepted the notice. Never rejects. */
  async notify(to: number, notice: Notice): Promise<boolean> {
    this.#countCall(notice.kind);
    const address = this.#options.addresses.get(to);
    return address !== undefined && this.#notices.send(address, this.#credentials, notice);
  }

  #countCall(method: string): void {
    this.calls.set(method, (this.calls.get(method) ?? 0) + 1);
  }

  async #handleNotice(notice: Notice): Promise<boolean> {
    if (notice.kind === 'gateway') await this.#options.onGatewayChange?.(notice.from);
    else await this.#options.onHint?.(notice);
    return true;
  }

  /** Records the checkpoint in a `clock` record, which can only arrive on an accepted Link. */
  recordCheckpoint(from: number, checkpoint: number): void {
    const run = this.#runs.getLinkedRun(from);
    if (run !== undefined) this.checkpoints.record(from, run, checkpoint);
  }

  /** Keeps a StoreDialer up to date. On a broker, call this after the first checkpoint, which completes the greeting. */
  shareDialSettings(port: MessagePort): void {
    this.#dialPorts.push(port);
    port.on('message', (node: number) => this.#onLinkFailure(node)).unref();
    this.#publishDialSettings([port]);
  }

  #publishDialSettings(ports = this.#dialPorts): void {
    const { node, addresses } = this.#options;
    const { relays } = this.#router;
    const identity = { node, certificates: this.#certificates, greeting: this.#greeting };
    const settings: DialSettings = {
      ...identity,
      addresses,
      relays,
      distantPeers: this.#distantPeers,
      nats: this.#options.nats,
    };
    for (const port of ports) port.postMessage(settings);
  }

  get #greeting(): Greeting {
    return {
      cluster: this.#clusterId,
      node: String(this.#options.node),
      ...encodeRun(this.#options.run),
      checkpoints: this.checkpoints.greeting,
      features: CLOCK_CHECKPOINTS,
      level: String(FEATURE_LEVEL_MAX),
    };
  }

  dial(to: number, lane: NodeLane): RelayLink {
    this.#dialer.assertKnown(to);
    const needsHeartbeats = (): boolean => !this.#distantPeers.has(to);
    return this.#router.dial(to, (via, { onData, onClose }) => {
      const socket = this.#dialer.connect({ to, via });
      socket.once('error', ({ message }) => {
        const distrust = explainTlsError(message);
        if (distrust !== undefined) this.#logUntrusted(`node ${to}`, distrust);
        this.#onLinkFailure(to);
      });
      const link = dialTlsLink(
        socket,
        { ...this.#greeting, lane },
        {
          needsHeartbeats,
          isQuiet: () => via === DIRECT,
          isBackground: () => lane === 'raft' || lane === 'state',
          getInboundActivity: () => this.#activity.get(to),
        },
      );
      socket.on('data', onData).once('close', onClose);
      this.#trackLink(link, socket);
      return link;
    });
  }

  /** The routes to nodes that this node can only reach through another node. */
  get relayed(): readonly Route[] {
    return this.#router.relayed;
  }

  #trackLink(link: RelayLink, socket: TLSSocket): void {
    this.#open.add(link);
    socket.once('close', () => this.#open.delete(link));
  }

  #onGreeting(inbound: InboundLink): void {
    const { greeting, socket } = inbound;
    const checked = this.#outdated.check(Number(greeting['node']), greeting);
    if (typeof checked === 'boolean') this.#accept(inbound, checked);
    else
      void checked.then((isOutdated) => {
        if (!socket.destroyed) this.#accept(inbound, isOutdated);
      });
  }

  #accept({ link, greeting, socket, keepalive }: InboundLink, isOutdated: boolean): void {
    const { node = '', lane = '' } = greeting;
    const from = Number(node);
    const run = parseRun(greeting);
    const isKnown = isLane(lane) && Number.isInteger(from);
    let rejection: string | undefined = OUTDATED;
    if (!isOutdated && run !== undefined)
      rejection = isKnown ? this.#getRejection(from, run, greeting) : 'it runs a different version';
    if (rejection === undefined && run !== undefined && isLane(lane)) {
      this.refusals.delete(from);
      const activity = this.#activity.get(from) ?? { heardMs: -Infinity };
      this.#activity.set(from, activity);
      keepalive.shareActivity(activity, { toleratesStalls: lane === 'gateway' });
      this.#trackLink(link, socket);
      if (!socket.closed) socket.once('close', this.#runs.trackLink(from, run));
      this.#options.accept(link, lane, from);
      return;
    }
    // After a power failure, the Links of the node's previous run keep its new run out.
    this.#challenge(from);
    link.listen({ onSlab: () => undefined, onWritable: () => undefined, closed: () => undefined });
    if (this.#clusterId !== '') this.#logRejection(from, rejection ?? '');
    link.close(rejectionError(rejection ?? ''));
  }

  #getRejection(from: number, run: Run, greeting: Greeting): string | undefined {
    const { cluster = '' } = greeting;
    if (this.#clusterId === '') return 'it is still starting';
    if (cluster !== this.#clusterId) {
      const [id] = this.#clusterId.split('.');
      return cluster.split('.')[0] === id
        ? 'its data is from before the cluster was recovered'
        : 'its data belongs to another cluster';
    }
    if (this.#runs.isRemoved(from, run)) return REMOVED;
    const rollback = this.checkpoints.getRejection(from, greeting['checkpoints']);
    return rollback ?? this.#runs.getRejection(from, run);
  }

  /** Logs once per reason, because a rejected node keeps retrying. */
  #logRejection(from: number, why: string): void {
    this.refused++;
    if (why === REMOVED ? this.#removed.has(from) : this.refusals.get(from) === why) return;
    if (why === REMOVED) this.#removed.add(from);
    else this.refusals.set(from, why);
    this.#options.log.warn('a node was rejected', { from, why });
  }
}

/** The list starts after the node, so that the nodes do not all probe a dead peer through the same relays. */
function listOthers(members: ReadonlyMap<number, string>, node: number): number[] {
  const ids = [...members.keys()];
  return [...ids.filter((id) => id > node), ...ids.filter((id) => id < node)];
}

function rejectionError(why: string): ParleyError {
  return new ParleyError('SHARD_UNAVAILABLE', `that node rejected this node: ${why}`);
}

function isLane(text: string): text is NodeLane {
  return LANE.test(text);
}

function parseIntroduction(bytes: Buffer): Introduction | undefined {
  const parsed = tryParseJson(bytes.toString());
  if (typeof parsed !== 'object' || parsed === null) return undefined;
  if (!('clusterFile' in parsed) || !('isFounding' in parsed)) return undefined;
  const { clusterFile, isFounding } = parsed;
  if (typeof clusterFile !== 'string' || typeof isFounding !== 'boolean') return undefined;
  return { clusterFile, isFounding };
}
