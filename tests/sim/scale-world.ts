/**
 * Measures how the work of a node depends on the size of the cluster. Every node runs a real store and a real gateway,
 * and has the same number of users and messages. Users are all online and choose their contacts uniformly from the whole
 * cluster. The load is light, so few Raft records and slabs are batched.
 */
import type { ClusterMap } from '../../broker/placement/cluster-map.ts';
import { encodeMapCommand } from '../../broker/runtime/peers/map-replica.ts';
import { rebalance } from '../../broker/placement/rebalance.ts';
import { encodeId, encodeUuid, groupConversationRaw } from '../../core/ids.ts';
import { SLAB_BYTES, SlabWriter, type Slab } from '../../core/wire/record.ts';
import { CONFIG_TABLE } from '../../platform/config/config-table.ts';
import { createCaseSwarm, spreadLeaders } from './case-world.ts';
import { ScaleDevice } from './scale-device.ts';
import { averageCost, countSlab, createCost, formatCost, type Cost } from './scale-meter.ts';
import { SimRandom } from './sim-random.ts';
import { Simulation } from './simulation.ts';

interface ScaleOptions {
  readonly nodes: number;
  readonly shards: number;
  readonly usersPerNode: number;
  readonly directsPerUser: number;
  readonly groupsPerUser: number;
  readonly groupMembers: number;
  /** The share of messages that are sent to groups. */
  readonly groupShare: number;
  /** The number of markers that a recipient sends per message, from 0 to 2. */
  readonly marks: number;
  /** These messages are sent within `sendSeconds`, which defaults to 1. */
  readonly messagesPerNode: number;
  readonly sendSeconds?: number;
  readonly deferredRecordsNodesMin?: number;
  /** Whether to end with a map change and a drain. */
  readonly changesCluster?: boolean;
  readonly seed: number;
}

/** The cost of an operation covers the whole cluster and excludes idle traffic. */
export interface ScaleResult {
  readonly options: ScaleOptions;
  /** Outbound Links to other nodes. */
  readonly linksPerNode: number;
  readonly routesPerNode: number;
  readonly routesPerNodeMax: number;
  readonly shardsLedMax: number;
  readonly shardsHeldMax: number;
  readonly deliveriesPerMessage: number;
  /** The mean virtual time from a send to the arrival of its row. */
  readonly deliveryMs: number;
  /** Per node and second. */
  readonly idle: Cost;
  /** A message with its markers and receipts. */
  readonly message: Cost;
  /** A hello and a full conversation list. */
  readonly connect: Cost;
  /** A hello with a sync token. */
  readonly resume: Cost;
  /** A user disconnects and is shown as offline. */
  readonly presence: Cost;
  /** The number of times that a watcher saw one of those users go offline. */
  readonly offlineNotices: number;
  readonly mapChange?: Cost;
  /** One node hands over its shards under load. */
  readonly drain?: { readonly connections: number; readonly resyncs: number };
}

/** The message mix is that of `parley capacity`. */
const DEFAULTS = {
  usersPerNode: 4,
  directsPerUser: 16,
  groupsPerUser: 4,
  groupMembers: 10,
  groupShare: 0.3,
  marks: 2,
  messagesPerNode: 20,
  seed: 1,
};
const TEXT = 'x'.repeat(200);
/** The number of contacts whose presence each user watches. */
const WATCHED = 8;
/** The number of users who disconnect and reconnect. */
const MOVERS_MAX = 32;
const SETTLE_MS_MAX = 20_000;

/** Rejects if a request fails or if a message or an offline notice misses a recipient. */
export function simulateScale(
  options: Pick<ScaleOptions, 'nodes'> & Partial<ScaleOptions>,
): Promise<ScaleResult> {
  const shards = 2 ** Math.ceil(Math.log2(options.nodes));
  return new ScaleWorld({ ...DEFAULTS, shards, ...options }).run();
}

export function formatScaleResult(result: ScaleResult): string {
  const { nodes, shards, usersPerNode } = result.options;
  const { mapChange, drain } = result;
  return [
    `${nodes} nodes, ${shards} shards, ${usersPerNode} users per node`,
    `per node: ${result.linksPerNode} Links, ${result.routesPerNode.toFixed(1)} routes (at most ${result.routesPerNodeMax})`,
    `idle, per node and second: ${formatCost(result.idle)}`,
    `message: ${formatCost(result.message)}`,
    `connect and list: ${formatCost(result.connect)}`,
    `resume: ${formatCost(result.resume)}`,
    `go offline: ${formatCost(result.presence)}`,
    `offline notices within two seconds: ${result.offlineNotices}`,
    ...(mapChange ? [`map change: ${formatCost(mapChange)}`] : []),
    ...(drain ? [`drain: ${drain.resyncs} resyncs on ${drain.connections} connections`] : []),
  ].join('\n    ');
}

class ScaleWorld {
  readonly #options: ScaleOptions;
  readonly #world: Simulation;
  readonly #random: SimRandom;
  readonly #devices: ScaleDevice[] = [];
  readonly #freeSlabs: Slab[] = [];
  #cost = createCost();
  /** The sum of the send times of all deliveries. */
  #departuresMs = 0;

  constructor(options: ScaleOptions) {
    this.#options = options;
    this.#random = new SimRandom(options.seed).fork('scale');
    const swarm = createCaseSwarm({ ...options, trace: undefined });
    const limits = { ...swarm.node.limits, flushIntervalMs: 15_000, groupHeadsMembersMin: 100 };
    const copySlab = (slab: Slab): ArrayBuffer => {
      countSlab(this.#cost, slab);
      if (slab.buffer.byteLength === SLAB_BYTES) this.#freeSlabs.push(slab);
      return slab.buffer.slice(0, slab.used);
    };
    const { deferredRecordsNodesMin = swarm.node.connection.deferredRecordsNodesMin } = options;
    const connection = { ...swarm.node.connection, deferredRecordsNodesMin };
    const node = { ...swarm.node, limits, connection, copySlab };
    this.#world = new Simulation({ ...swarm, users: 0, node });
  }

  run(): Promise<ScaleResult> {
    const { allocate } = SlabWriter;
    SlabWriter.allocate = () => this.#freeSlabs.pop() ?? allocate();
    return this.#runPhases().finally(() => {
      SlabWriter.allocate = allocate;
    });
  }

  async #runPhases(): Promise<ScaleResult> {
    const { nodes } = this.#options;
    await this.#start();
    const idle = await this.#measure(1, []);
    const measureEach = async (
      seconds: number,
      operations: readonly (() => void)[],
    ): Promise<Cost> =>
      averageCost(await this.#measure(seconds, operations), operations.length, idle, seconds);
    // These users watch nobody, so the presence polls stay the same when they leave.
    const movers = this.#devices.slice(0, Math.min(MOVERS_MAX, nodes * 2));
    const half = movers.length / 2;
    const presence = await measureEach(
      2,
      movers.map((device) => () => device.disconnect()),
    );
    const offlineNotices = this.#checkOfflineNotices(movers);
    await this.#addDeferredUnroutes(presence, movers.length);
    const resume = await measureEach(
      1,
      movers.slice(0, half).map((device) => () => device.connect('resume')),
    );
    const connect = await measureEach(
      1,
      movers.slice(half).map((device) => () => device.connect('list')),
    );
    // A connection holds no delivery markers in its first five seconds.
    await this.#measure(4, []);
    const { sends, deliveries } = this.#planMessages();
    const message = await measureEach(4 * (this.#options.sendSeconds ?? 1), sends);
    const received = this.#checkRows(deliveries);
    const result = {
      options: this.#options,
      ...this.#inspectNodes(),
      deliveriesPerMessage: received / sends.length,
      deliveryMs: (sum(this.#devices.map((one) => one.arrivalsMs)) - this.#departuresMs) / received,
      idle: averageCost(idle, nodes),
      message,
      connect,
      resume,
      presence,
      offlineNotices,
    };
    if (this.#options.changesCluster !== true) return result;
    return { ...result, mapChange: await this.#changeMap(idle), drain: await this.#drainNode() };
  }

  /** These records wait for the next record on their Link. Under load, they need no slab of their own. */
  async #addDeferredUnroutes(cost: Cost, disconnects: number): Promise<void> {
    const { nodes, deferredRecordsNodesMin = CONFIG_TABLE.deferredRecordsNodesMin.default } =
      this.#options;
    if (nodes < deferredRecordsNodesMin) return;
    const links = this.#world.gateways.flatMap(({ gateway }) => gateway?.stores.links ?? []);
    const probes = links.map((link) => () => link.probe());
    const { unroutes = 0 } = averageCost(await this.#measure(1, probes), disconnects).byKind;
    const add = (count = 0): number => Number((count + unroutes).toFixed(2));
    cost.records = add(cost.records);
    cost.byKind['unroutes'] = add(cost.byKind['unroutes']);
  }

  #checkRows(deliveries: number): number {
    const received = sum(this.#devices.map(({ rows }) => rows));
    if (received !== deliveries) throw new Error(`${received} of ${deliveries} rows arrived`);
    return received;
  }

  #checkOfflineNotices(offline: readonly ScaleDevice[]): number {
    const statuses = this.#devices.flatMap(({ watched }) =>
      offline.flatMap(({ account }) => watched.get(account.userId) ?? []),
    );
    const notices = statuses.filter((status) => status === 'offline').length;
    if (notices !== statuses.length)
      throw new Error(`${notices} of ${statuses.length} offline notices arrived`);
    return notices;
  }

  /** The new version moves no shard, so the cost is that of distributing the map. */
  async #changeMap(idle: Cost): Promise<Cost> {
    const { cluster } = this.#world;
    const map = cluster.map as ClusterMap;
    const { id, address } = cluster.first.listing;
    const change = { kind: 'update', id, address, region: '', zone: '' } as const;
    const cost = await this.#measure(2, [() => void cluster.first.store?.changeClusterMap(change)]);
    if (!cluster.nodes.every(({ store }) => store?.clusterMap?.version === map.version + 1))
      throw new Error('the new map did not reach every store');
    return averageCost(cost, 1, idle, 2);
  }

  async #drainNode(): Promise<NonNullable<ScaleResult['drain']>> {
    const { cluster, gateways, time } = this.#world;
    const countResyncs = (): number => sum(gateways.map(({ counters }) => counters.resyncs));
    const before = countResyncs();
    const node = cluster.getLeader(this.#options.shards - 1);
    const { sends, deliveries } = this.#planMessages();
    time.createScope('drain').after(450, () => node?.store?.drain(true));
    await this.#measure(2, sends);
    if (cluster.shards.some((shard) => cluster.getLeader(shard) === node))
      throw new Error('the drained node still leads a shard');
    const resyncs = countResyncs() - before;
    // A resync replaces rows with gaps.
    if (resyncs === 0) this.#checkRows(deliveries);
    return { connections: this.#devices.length, resyncs };
  }

  async #start(): Promise<void> {
    const { nodes, usersPerNode, groupMembers } = this.#options;
    const [world, devices] = [this.#world, this.#devices];
    world.start();
    await this.#waitFor(() => world.cluster.isUp);
    await spreadLeaders(world);
    await this.#finishRebalancing();
    while (devices.length < Math.max(nodes * usersPerNode, groupMembers))
      for (const gateway of world.gateways)
        devices.push(new ScaleDevice(world, gateway, `user${devices.length}`));
    for (const device of devices) device.connect('wait');
    await this.#waitForDevices();
    this.#createDirects();
    this.#createGroups();
    await this.#waitForDevices();
    for (const device of devices) device.list();
    for (const device of devices.slice(nodes * 2)) {
      const users = device.directs.slice(0, WATCHED).map((to) => to.replace('direct:', ''));
      device.watch(users);
    }
    await this.#measure(3, []);
  }

  /** A new cluster takes the first shard off one node at a time. Committing the final map saves minutes of idle time. */
  async #finishRebalancing(): Promise<void> {
    const { cluster } = this.#world;
    await this.#waitFor(() => cluster.map !== undefined);
    let map = cluster.map as ClusterMap;
    const shards = cluster.shards.map(() => 'settled' as const);
    const health = { shards, isUp: () => true, canReceive: () => true };
    for (let next = rebalance(map, health); next !== map; next = rebalance(map, health)) map = next;
    this.#proposeMap(map);
    await this.#waitFor(() => cluster.map?.version === map.version + 1 && cluster.isSettled);
  }

  #proposeMap(map: ClusterMap): void {
    const { cluster } = this.#world;
    const version = map.version + 1;
    cluster.getLeader(0)?.store?.units[0]?.shard.propose(encodeMapCommand({ ...map, version }), {
      onCommit: () => undefined,
      refused: () => this.#world.reportViolation('the map was rejected'),
    });
  }

  #createDirects(): void {
    for (const device of this.#devices)
      for (let i = 0; i < this.#options.directsPerUser / 2; i++) {
        const strangers = this.#devices.filter(
          (other) => other !== device && !device.directs.includes(getAddress(other)),
        );
        if (strangers.length === 0) break;
        const peer = this.#random.pick(strangers);
        device.directs.push(getAddress(peer));
        peer.directs.push(getAddress(device));
        device.send(getAddress(peer), encodeUuid(this.#random.uuid()), 'hello');
      }
  }

  #createGroups(): void {
    const { groupsPerUser, groupMembers } = this.#options;
    for (let i = 0; i < (this.#devices.length * groupsPerUser) / groupMembers; i++) {
      const owner = this.#random.pick(this.#devices);
      const devices = new Set([owner]);
      while (devices.size < groupMembers) devices.add(this.#random.pick(this.#devices));
      const requestId = this.#random.uuid();
      const id = encodeId('cnv', groupConversationRaw(owner.account.user, requestId));
      for (const device of devices) device.groups.push(id);
      const members = [...devices].map(({ account }) => account.userId);
      const request = { requestId: encodeUuid(requestId), name: `group${i}`, members };
      owner.request({ call: { method: 'Conversations.Create', request } });
    }
  }

  #planMessages(): { sends: (() => void)[]; deliveries: number } {
    const { nodes, messagesPerNode, groupShare, groupMembers, marks } = this.#options;
    const random = this.#random;
    for (const device of this.#devices) Object.assign(device, { marks, rows: 0, arrivalsMs: 0 });
    const inGroups = this.#devices.filter(({ groups }) => groups.length > 0);
    let deliveries = 0;
    const sends = Array.from({ length: nodes * messagesPerNode }, (_, i) => {
      const isGroup = Math.floor((i + 1) * groupShare) > Math.floor(i * groupShare);
      const sender = random.pick(isGroup ? inGroups : this.#devices);
      const to = random.pick(isGroup ? sender.groups : sender.directs);
      const members = isGroup ? groupMembers : 2;
      deliveries += members;
      return () => {
        this.#departuresMs += members * this.#world.time.nowMs;
        sender.send(to, encodeUuid(random.uuid()), TEXT);
      };
    });
    return { sends, deliveries };
  }

  /** Starts the operations in the first quarter of the time, and leaves the rest for their effects. */
  async #measure(seconds: number, operations: readonly (() => void)[]): Promise<Cost> {
    const { time, cluster } = this.#world;
    const countEntries = (): number => sum(cluster.applied.map((all) => Math.max(...all)));
    const before = countEntries();
    const cost = (this.#cost = createCost());
    const scope = time.createScope('load');
    for (const operation of operations) scope.after(this.#random.unit() * seconds * 250, operation);
    await time.runUntil(time.nowMs + seconds * 1000);
    this.#cost = createCost();
    cost.entries = countEntries() - before;
    await this.#waitForDevices();
    return cost;
  }

  #inspectNodes(): Pick<
    ScaleResult,
    'linksPerNode' | 'routesPerNode' | 'routesPerNodeMax' | 'shardsLedMax' | 'shardsHeldMax'
  > {
    const { nodes, network, placement } = this.#world.cluster;
    const routes = nodes.map(({ store }) => store?.gateways.routes.userCount ?? 0);
    const countMax = (replicas: readonly (number | undefined)[]): number =>
      Math.max(...nodes.map(({ replica }) => replicas.filter((one) => one === replica).length));
    return {
      linksPerNode: network.linkCount / nodes.length,
      routesPerNode: sum(routes) / nodes.length,
      routesPerNodeMax: Math.max(...routes),
      shardsLedMax: countMax(placement.map(([leader]) => leader)),
      shardsHeldMax: countMax(placement.flat()),
    };
  }

  #waitForDevices(): Promise<void> {
    return this.#waitFor(() => this.#devices.every(({ isSettled }) => isSettled));
  }

  async #waitFor(isDone: () => boolean): Promise<void> {
    const { time, violations } = this.#world;
    const untilMs = time.nowMs + SETTLE_MS_MAX;
    while (violations.length === 0 && !isDone()) {
      if (time.nowMs > untilMs) throw new Error(`timed out waiting for ${String(isDone)}`);
      await time.runUntil(time.nowMs + 100);
    }
    if (violations.length > 0) throw new Error(violations.slice(0, 3).join('\n'));
  }
}

function getAddress({ account }: ScaleDevice): string {
  return `direct:${account.userId}`;
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
