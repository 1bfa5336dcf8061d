/**
 * Injects faults until the world is healed, and remembers them: a store that ends or a row out of turn is
 * excused only by an injected fault.
 */
import { DiskFault } from '../../storage-engine/memory-disk.ts';
import { Chance } from './chance.ts';
import { ClusterFaults, type ClusterFaultKind } from './cluster-faults.ts';
import { ENGINE_FAULTS, EngineFaults, type EngineFaultKind } from './engine-faults.ts';
import type { ScriptedDevice } from './scripted-device.ts';
import type { VirtualSocket } from './virtual-socket.ts';
import type { SdkDevice } from './sdk-device.ts';
import type { Fault, FaultKind, Swarm } from './swarm.ts';
import type { VirtualCluster } from './virtual-cluster.ts';
import type { VirtualEngine } from './virtual-engine.ts';
import type { VirtualGateway } from './virtual-gateway.ts';
import type { VirtualNode } from './virtual-node.ts';
import type { Scope } from './virtual-time.ts';

export interface FaultsParts {
  readonly swarm: Swarm;
  readonly here: Scope;
  readonly cluster: VirtualCluster;
  readonly engine: VirtualEngine | undefined;
  readonly gateways: readonly VirtualGateway[];
  readonly devices: readonly ScriptedDevice<VirtualSocket>[];
  readonly sdks: readonly SdkDevice[];
  readonly trace: ((line: string) => void) | undefined;
  broken(what: string): void;
}

const RESTART_MS = 400;
/** A store that ended this often will not come up; the run is given up. */
const STORE_ENDS_MAX = 100;
const DAY_MS = 86_400_000;
/** A send window that was idle for 90 days is forgotten: what is sent again after that is sent twice. */
const JUMPED_MS_MAX = 80 * DAY_MS;

export class Faults {
  readonly #parts: FaultsParts;
  #isDiskGuilty = false;
  #isHealed = false;
  #haveLinksBroken: boolean;
  #storeEnds = 0;
  #renewals = 0;
  readonly #cluster: ClusterFaults;
  readonly engine: EngineFaults | undefined;
  /** How many of each kind there were. */
  readonly inflicted: Map<FaultKind, number> = new Map();

  constructor(parts: FaultsParts) {
    this.#parts = parts;
    // A new leader pushes what it applies from then on, as a new Link does.
    this.#haveLinksBroken =
      parts.swarm.node.linkWindowBytes < 1 << 20 ||
      parts.cluster.nodes.length > 1 ||
      parts.engine !== undefined;
    this.#cluster = new ClusterFaults({
      ...parts,
      crash: (how, restartMs, node) => this.crash(how, restartMs, node),
      restart: (node, restartMs) => this.#restart(restartMs, node),
      startLater: (restartMs, node) => this.#restartLater(restartMs, node),
    });
    const { engine } = parts;
    this.engine =
      engine &&
      new EngineFaults({
        ...parts,
        engine,
        isQuiet: () => this.#cluster.isQuiet,
        crash: (how, restartMs, node) => this.crash(how, restartMs, node),
      });
  }

  /** The disk was made to fail: the store may end for it. */
  get isDiskGuilty(): boolean {
    return this.#isDiskGuilty;
  }

  /** Some gateway lost its Link or fell behind, and lived on: rows come before the gap is announced. */
  get haveLinksBroken(): boolean {
    return this.#haveLinksBroken;
  }

  /** How often the store ended by itself. */
  get storeEnds(): number {
    return this.#storeEnds;
  }

  /** How often a store started anew with the state of another. */
  get renewals(): number {
    return this.#renewals;
  }

  get isStoreHopeless(): boolean {
    return this.#storeEnds >= STORE_ENDS_MAX;
  }

  inflict(fault: Fault): void {
    if (this.#isHealed) return;
    const chance = new Chance(fault.seed);
    const { cluster, swarm, here, gateways, devices, sdks } = this.#parts;
    const isAlone = cluster.nodes.length === 1;
    // A choice of one takes no chance: worlds of one node stay as they were.
    const node = isAlone ? cluster.first : chance.pick(cluster.members);
    const store = node.replica - 1;
    this.#parts.trace?.(`-- ${fault.kind}${isAlone ? '' : ` at node ${node.replica}`}`);
    this.inflicted.set(fault.kind, (this.inflicted.get(fault.kind) ?? 0) + 1);
    switch (fault.kind) {
      case 'kill':
        return this.crash('kill', chance.delay(50, 3000), node);
      case 'power-cut':
        return this.crash('power', chance.delay(50, 3000), node);
      case 'restart':
        return this.#restart(chance.delay(10, 1000), node);
      case 'gateway-kill': {
        const gateway = chance.pick(gateways);
        gateway.end();
        here.after(chance.delay(10, 2000), () => !gateway.isAlive && gateway.start());
        return;
      }
      case 'link-cut':
        this.#haveLinksBroken = true;
        return chance.pick(gateways).link(store)?.cut();
      case 'link-stall': {
        const link = chance.pick(gateways).link(store);
        const ms = chance.between(50, 4000);
        if (!chance.is(0.5)) return link?.stall(ms);
        this.#haveLinksBroken = true;
        return link?.stallBack(ms);
      }
      case 'socket-cut':
      case 'socket-silent':
        return chance.pick([...devices, ...sdks]).socket?.cut(fault.kind === 'socket-silent');
      case 'slow-reader': {
        const { socket } = chance.pick([...devices, ...sdks]);
        socket?.stall(chance.between(200, 8000));
        here.after(chance.between(500, 10_000), () => socket?.stall(0));
        return;
      }
      case 'device-sleep':
        return chance.pick(devices).sleep(chance.between(100, 20_000));
      case 'disk-stall':
        node.stallMs = chance.between(20, 4000);
        here.after(chance.between(100, 5000), () => (node.stallMs = 0));
        return;
      case 'sync-error':
        return this.#failSync(node);
      case 'state-error':
        return this.#failState(chance.is(0.5), node);
      case 'disk-full': {
        this.#isDiskGuilty = true;
        const { freeBytes, totalBytes } = node.disk.space();
        node.disk.capacityBytes = totalBytes - freeBytes + chance.between(0, 20_000);
        const room = (): void => {
          node.disk.capacityBytes = swarm.node.diskBytes;
        };
        here.after(chance.between(100, 4000), room);
        return;
      }
      case 'clock-jump':
        return this.#jump(
          chance.pick([-3_600_000, -1000, 400, 60_000, 86_400_000, 31 * DAY_MS]),
          node,
        );
      default:
        return this.#inflictBeyond(fault.kind, chance, node);
    }
  }

  /** What concerns more than one node. What could not be done now is not counted. */
  #inflictBeyond(
    kind: ClusterFaultKind | EngineFaultKind,
    chance: Chance,
    node: VirtualNode,
  ): void {
    const isDone = isOfEngine(kind)
      ? this.engine?.inflict(kind, chance, node) === true
      : this.#cluster.inflict(kind, chance, node);
    if (!isDone) this.inflicted.set(kind, (this.inflicted.get(kind) ?? 1) - 1);
  }

  #jump(ms: number, node: VirtualNode): void {
    if (node.wallOffsetMs + ms <= JUMPED_MS_MAX) node.jump(ms);
  }

  /** Where no two clocks agree, the leader's counts: if that is an hour behind, messages end an hour late. */
  alignClocks(): void {
    const { nodes } = this.#parts.cluster;
    const latestMs = Math.max(...nodes.map(({ wallOffsetMs }) => wallOffsetMs));
    for (const node of nodes) node.jump(latestMs - node.wallOffsetMs);
  }

  /** The store's process ends, with the gateways' if they are one. */
  crash(
    how: 'kill' | 'power',
    restartMs: number,
    node: VirtualNode = this.#parts.cluster.first,
  ): void {
    if (node.isAlive) node.end(how);
    this.#nodeDown(node);
    this.#restartLater(restartMs, node);
  }

  /** The store ended by itself: allowed only where its disk was made to fail. */
  storeEnded(node: VirtualNode, error: Error): void {
    this.#storeEnds++;
    this.#parts.trace?.(`-- the store of node ${node.replica} ended by itself: ${error.message}`);
    if (!this.#isDiskGuilty) this.#parts.broken(`the store ended by itself: ${error.message}`);
    this.#nodeDown(node);
    if (this.#storeEnds < STORE_ENDS_MAX) this.#restartLater(RESTART_MS, node);
  }

  /** The store took state from others: it starts anew, and its process goes on. */
  renew(node: VirtualNode): void {
    this.#renewals++;
    this.#haveLinksBroken = true;
    node.stop(() => node.start());
  }

  /** Ends all faults. */
  heal(): void {
    const { cluster, swarm, gateways, devices, sdks } = this.#parts;
    this.#isHealed = true;
    for (const node of cluster.nodes) {
      node.stallMs = 0;
      node.disk.capacityBytes = swarm.node.diskBytes;
      node.disk.faults = {};
      node.medium.faults = {};
    }
    cluster.heal();
    this.#parts.engine?.heal();
    this.#cluster.heal();
    for (const gateway of gateways) {
      for (const { replica } of cluster.nodes) {
        gateway.link(replica - 1)?.stall(0);
        gateway.link(replica - 1)?.stallBack(0);
      }
      for (const socket of gateway.sockets) socket.stall(0);
      if (!gateway.isAlive) gateway.start();
    }
    for (const node of cluster.members) if (!node.isAlive) node.start();
    for (const device of devices) device.wake();
    for (const sdk of sdks) {
      if (!sdk.isAlive) sdk.start();
      sdk.hear('online');
    }
  }

  /** In good order, as by SIGTERM. */
  #restart(ms: number, node: VirtualNode): void {
    this.#haveLinksBroken = true;
    node.stop(() => {
      this.#nodeDown(node);
      this.#restartLater(ms, node);
    });
  }

  #restartLater(ms: number, node: VirtualNode): void {
    const { gateways, here, cluster } = this.#parts;
    here.after(ms, () => {
      if (!node.isAlive && cluster.isMember(node)) node.start();
      for (const gateway of gateways)
        if (gateway.home === node && !gateway.isAlive) gateway.start();
    });
  }

  #nodeDown(node: VirtualNode): void {
    const { swarm, gateways, cluster } = this.#parts;
    if (!swarm.isOneProcess || cluster.nodes.length > 1) this.#haveLinksBroken = true;
    if (swarm.isOneProcess)
      for (const gateway of gateways) if (gateway.home === node) gateway.end();
    this.#cutLinks(node);
  }

  /** Others hear that it is gone. */
  #cutLinks(node: VirtualNode): void {
    const { gateways, cluster } = this.#parts;
    for (const gateway of gateways) gateway.link(node.replica - 1)?.cut();
    cluster.cut(node);
  }

  #failSync({ disk }: VirtualNode): void {
    this.#isDiskGuilty = true;
    disk.faults = {
      beforeSync: () => {
        disk.faults = {};
        throw new DiskFault('EIO');
      },
    };
  }

  #failState(isRead: boolean, { medium }: VirtualNode): void {
    this.#isDiskGuilty = true;
    const fail = (): void => {
      medium.faults = {};
      throw new DiskFault('EIO');
    };
    medium.faults = isRead ? { beforeRead: fail } : { beforeWrite: fail };
  }
}

function isOfEngine(kind: FaultKind): kind is EngineFaultKind {
  return ENGINE_FAULTS.some((one) => one === kind);
}
