/** A gateway process. It outlives its sockets and Links, and may share a process with its node's store. */
import { FEATURE_LEVEL_MAX } from '../../broker/conversation/features.ts';
import { isNewerMap, type ClusterMap } from '../../broker/placement/cluster-map.ts';
import { decodeClusterMap } from '../../broker/runtime/map-codec.ts';
import { FEATURES } from '../../api/methods/features.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { Gateway } from '../../gateways/live/gateway.ts';
import { Origins } from '../../gateways/http/origins.ts';
import type { SocketEvents } from '../../gateways/live/socket.ts';
import { createCounters, type Counters } from './counters.ts';
import type { VirtualCluster } from './virtual-cluster.ts';
import type { VirtualLink } from './virtual-link.ts';
import type { VirtualNodeOptions, VirtualNode } from './virtual-node.ts';
import type { VirtualSocket } from './virtual-socket.ts';
import type { Scope } from './virtual-time.ts';

export class VirtualGateway {
  readonly #options: VirtualNodeOptions;
  readonly #cluster: VirtualCluster;
  /** The gateway may share a process with this node's store. */
  readonly home: VirtualNode;
  /** The resyncs and closed connections on this gateway, across restarts. */
  readonly counters: Counters = createCounters();
  readonly #number: number;
  readonly #name: string;
  readonly #sockets = new Set<VirtualSocket>();
  #scope: Scope;
  #gateway: Gateway | undefined;
  /** Indexed by node. */
  readonly #links: (VirtualLink | undefined)[] = [];
  #lives = 0;
  /** The newest cluster map that this gateway has received. */
  #map: ClusterMap | undefined;
  #isDrained = false;

  constructor(
    options: VirtualNodeOptions,
    cluster: VirtualCluster,
    number: number,
    home: VirtualNode,
  ) {
    this.#options = options;
    this.#cluster = cluster;
    this.home = home;
    this.#number = number;
    this.#name = `gateway-${number}`;
    this.#scope = options.time.createScope(this.#name);
    this.#scope.kill();
  }

  get scope(): Scope {
    return this.#scope;
  }

  get isAlive(): boolean {
    return !this.#scope.isDead;
  }

  get gateway(): Gateway | undefined {
    return this.isAlive ? this.#gateway : undefined;
  }

  get isDrained(): boolean {
    return this.#isDrained;
  }

  set isDrained(isDrained: boolean) {
    this.#isDrained = isDrained;
    if (isDrained) this.gateway?.drain();
    else this.gateway?.undrain();
  }

  /** Returns the Link to a node's store. Defaults to the first node. */
  getLink(node = 0): VirtualLink | undefined {
    return this.#links[node];
  }

  get sockets(): ReadonlySet<VirtualSocket> {
    return this.#sockets;
  }

  start(): void {
    const { time, random, accounts, settings, log } = this.#options;
    const scope = time.createScope(`${this.#name}-${++this.#lives}`);
    scope.wallOffsetMs = this.home.wallOffsetMs;
    this.#scope = scope;
    const identity = accounts.createPort(scope);
    const { epoch, hashKey } = settings.settings;
    const getMembers = (): readonly number[] =>
      settings.usesMap
        ? this.home.resolveBrokers(this.#map)
        : this.#cluster.nodes.map(({ replica }) => replica);
    const caller = { scope, node: this.home, role: 'gateway', getMembers } as const;
    const connectNode = (node: number): VirtualLink =>
      (this.#links[node - 1] = this.#cluster.network.dial(caller, node));
    const onMap = (bytes: Uint8Array): void => {
      const map = decodeClusterMap(bytes);
      if (isNewerMap(map, this.#map)) this.#map = map;
    };
    this.#isDrained = false;
    this.#gateway = new Gateway({
      connectStores: getMembers().map((node) => () => connectNode(node)),
      ...(settings.usesMap && { storeNodes: getMembers(), cluster: { connectNode, onMap } }),
      place: { node: this.home.replica, gateway: this.#number },
      identity,
      verifier: identity,
      clock: scope,
      timers: scope,
      random: random.fork(scope.name),
      log,
      epoch,
      shardCount: settings.limits.shards,
      hashKey,
      limits: settings.connection,
      auditShare: settings.auditShare,
      featureLevel: FEATURE_LEVEL_MAX,
      features: FEATURES,
      origins: new Origins({ allowed: [], httpPort: () => 8080, log: NOOP_LOGGER }),
    });
    this.#gateway.start();
  }

  /** Ends the process, breaking its sockets and Links. */
  kill(): void {
    if (!this.isAlive) return;
    this.#scope.kill();
    for (const link of Object.values(this.#links.splice(0))) link?.cut();
    for (const socket of this.#sockets) socket.onPeerExit();
    this.#sockets.clear();
  }

  /** Simulates a machine that dies without closing its connections. Returns the Links that the stores still consider open. */
  failSilently(): readonly (VirtualLink | undefined)[] {
    if (!this.isAlive) return [];
    this.#scope.kill();
    for (const socket of this.#sockets) socket.cut(true);
    this.#sockets.clear();
    return Object.values(this.#links.splice(0));
  }

  accept(socket: VirtualSocket): SocketEvents {
    if (this.gateway === undefined) throw new TypeError('the gateway is gone');
    for (const known of this.#sockets) if (known.isOver) this.#sockets.delete(known);
    this.#sockets.add(socket);
    const connection = this.gateway.accept(socket, undefined);
    const { protocol } = connection;
    const resync = protocol.resync.bind(protocol);
    protocol.resync = (...args) => {
      if (protocol.isLive) this.counters.resyncs++;
      return resync(...args);
    };
    return connection;
  }
}
