/**
 * A server node, consisting of a disk and state storage that survive process restarts, and a store process that runs on
 * top of them. It is assembled like server/threads/store-host.ts, but from virtual components.
 */
import type { ReplicaId } from '../../core/ids.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import type { Slab } from '../../core/wire/record.ts';
import { toParleyError } from '../../core/errors.ts';
import { DirectoryMachine } from '../../broker/account/account-machine.ts';
import { PackedConversationMachine } from '../../broker/conversation/machine.ts';
import {
  getBrokers,
  type ClusterMap,
  type ListedNode,
  type NodeList,
} from '../../broker/placement/cluster-map.ts';
import { resolveMembers } from '../../broker/placement/node-list.ts';
import type { ShardSettings } from '../../broker/placement/shard-settings.ts';
import { Store } from '../../broker/runtime/store.ts';
import type {
  ClusterMapOptions,
  StoreLimits,
  StoreStorage,
} from '../../broker/runtime/store-options.ts';
import { createQueryHandler } from '../../broker/service/query-service.ts';
import { renderConversation } from '../../broker/service/render.ts';
import type { ConnectionLimits } from '../../api/validation/limits.ts';
import type { WalListener, WalRecovery } from '../../storage-engine/contract.ts';
import { KeyRing } from '../../storage-engine/key-ring.ts';
import { MemoryDisk } from '../../storage-engine/memory-disk.ts';
import { MemoryStateStore, StateMedium } from '../../storage-engine/memory-state-store.ts';
import { testKek } from '../../storage-engine/testing.ts';
import { DiskLog } from '../../storage-engine/wal/disk-log.ts';
import { LocalWal } from '../../storage-engine/wal/local-wal.ts';
import { recoverWal } from '../../storage-engine/wal/recovery.ts';
import { IDLE_MARK_MS } from '../../storage-engine/wal/sync-loop.ts';
import { WalWriter, type WalOptions } from '../../storage-engine/wal/wal-writer.ts';
import type { SimRandom } from './sim-random.ts';
import type { VirtualAccounts } from './virtual-accounts.ts';
import { publishRegion } from './regions.ts';
import type { VirtualCluster } from './virtual-cluster.ts';
import type { VirtualEngine } from './virtual-engine.ts';
import type { VirtualLink } from './virtual-link.ts';
import type { Scope, VirtualTime } from './virtual-time.ts';
import type { Mutant } from './mutants.ts';
import type { ArchiveOptions } from '../../broker/runtime/archive/archiver.ts';

export interface NodeSettings {
  readonly limits: StoreLimits;
  readonly wal: WalOptions;
  readonly settings: ShardSettings;
  readonly connection: ConnectionLimits;
  /** The share of connections that gateways audit for missed pushes. The default is that of a real gateway. */
  readonly auditShare?: number;
  /** If false, each node's list defines the cluster, as it does before the first map. */
  readonly usesMap: boolean;
  /** If true, node IDs are sparse and need 16 bits, so the map is compressed. */
  readonly hasWideIds?: boolean;
  readonly diskBytes: number;
  readonly linkWindowBytes: number;
  readonly linkDelayMaxMs: number;
  /** Each pair of nodes has its own one-way latency, between a quarter of this value and this value. */
  readonly latencyMaxMs: number;
  /** If true, nodes have region labels, and `latencyMaxMs` is the exact latency between regions. */
  readonly hasRegions?: boolean;
  readonly syncMaxMs: number;
  readonly stateMaxMs: number;
  /** Takes over each slab that is sent on any Link, and returns the bytes to deliver. */
  readonly copySlab?: (slab: Slab) => ArrayBuffer;
  /** Called for each new store process. If absent, no history is archived. */
  readonly createHistory?: (scope: Scope) => ArchiveOptions;
}

export interface VirtualNodeOptions {
  readonly time: VirtualTime;
  readonly random: SimRandom;
  readonly accounts: VirtualAccounts;
  readonly settings: NodeSettings;
  readonly log: Logger;
  /** The initial members. */
  readonly replicas: readonly ReplicaId[];
  /** Called when the store process exits by itself because of a disk failure. */
  readonly onExit: (node: VirtualNode, error: Error) => void;
  /** The components to replace with deliberately faulty versions. Empty in a normal run. */
  readonly weakness: Mutant;
  readonly engine: VirtualEngine | undefined;
}

export class VirtualNode {
  disk: MemoryDisk;
  medium: StateMedium = new StateMedium();
  readonly replica: ReplicaId;
  readonly #options: VirtualNodeOptions;
  readonly #cluster: VirtualCluster;
  readonly #random: SimRandom;
  #scope: Scope;
  #store: Store | undefined;
  #isUp = false;
  #lives = 0;
  #earlierTransfers = 0;
  /** The offset of this machine's wall clock from true time. */
  wallOffsetMs = 0;
  /** The replicas listed in the node's configuration. A running store keeps the list that it started with. */
  voters: readonly ReplicaId[];
  /** The newest cluster map that this node has seen. */
  map: ClusterMap | undefined;
  /** The cached map is written asynchronously, so a crash can leave this earlier version behind. */
  #previousMap: ClusterMap | undefined;
  /** True if the node's data directory is empty and other nodes have the data. */
  #isJoining = false;
  /** Syncs take at least this long. */
  stallMs = 0;
  /** True while the machine is off, so that it neither accepts nor refuses connections. */
  isSilent = false;
  onUp: () => void = () => undefined;

  constructor(options: VirtualNodeOptions, replica: ReplicaId, cluster: VirtualCluster) {
    this.#options = options;
    this.replica = replica;
    this.voters = options.replicas;
    this.#cluster = cluster;
    this.#random = options.random.fork(replica === 1 ? 'node' : `node-${replica}`);
    this.disk = this.#newDisk();
    this.#scope = options.time.createScope(this.#name);
    this.#scope.kill();
  }

  /** The running store, or undefined if none is running. */
  get store(): Store | undefined {
    return this.#isUp ? this.#store : undefined;
  }

  /** The most recent store, even if it is still starting. Useful for inspecting a store that fails to come up. */
  get newestStore(): Store | undefined {
    return this.#store;
  }

  get isAlive(): boolean {
    return !this.#scope.isDead;
  }

  get scope(): Scope {
    return this.#scope;
  }

  get lives(): number {
    return this.#lives;
  }

  /** The number of shards that this node has replaced with state from a peer or a snapshot. */
  get transfers(): number {
    return this.#earlierTransfers + (this.#store?.peerCounts.replaced ?? 0);
  }

  get listing(): ListedNode {
    return toListedNode(this.replica);
  }

  get isDiskImpaired(): boolean {
    return this.stallMs > 0 || this.disk.capacityBytes < this.#options.settings.diskBytes;
  }

  /** Returns the brokers that a process on this machine knows of, given its newest map. */
  resolveBrokers(map: ClusterMap | undefined): readonly number[] {
    return getBrokers(resolveMembers(map, this.#list));
  }

  get #list(): NodeList {
    const { replicas } = this.#options.settings.limits;
    return { nodes: this.voters.map(toListedNode), replicas };
  }

  #buildMapOptions(): ClusterMapOptions | undefined {
    if (!this.#options.settings.usesMap) return undefined;
    // A node with an empty data directory first requests the map from the nodes that are running.
    if (this.#isJoining)
      this.map ??= this.#cluster.members.find((node) => node.isAlive && node.map)?.map;
    return {
      list: this.#list,
      cached: this.map,
      onChange: (map) => {
        this.#previousMap = this.map;
        this.map = map;
      },
    };
  }

  jumpClock(ms: number): void {
    this.wallOffsetMs += ms;
    this.#scope.wallOffsetMs = this.wallOffsetMs;
  }

  start(): void {
    const { time } = this.#options;
    const scope = time.createScope(`${this.#name}-${++this.#lives}`);
    scope.wallOffsetMs = this.wallOffsetMs;
    this.#scope = scope;
    this.#isUp = false;
    this.isSilent = false;
    try {
      this.#begin(scope);
    } catch (error) {
      // Startup may fail immediately, for example on a full disk.
      this.#ended(scope, toParleyError(error));
    }
  }

  #begin(scope: Scope): void {
    const { log, settings } = this.#options;
    const weakness = this.#weakness;
    const getMembers = (): readonly number[] => this.resolveBrokers(this.map);
    const caller = { scope, node: this, role: 'peer', getMembers } as const;
    const store = new Store({
      ...(weakness.log === undefined ? {} : { wrapLog: weakness.log }),
      limits: {
        ...settings.limits,
        scopedRoutesNodesMin: settings.connection.scopedRoutesNodesMin,
      },
      settings: settings.settings,
      storage: this.#storage(scope),
      clock: scope,
      timers: scope,
      random: this.#random.fork(`random-${this.#lives}`),
      log,
      replica: this.replica,
      nodes: this.voters,
      cluster: this.#buildMapOptions(),
      isJoining: this.#isJoining,
      onShardCount: (shards) => this.#cluster.onShardCount(shards),
      engines: this.#options.engine?.buildOptions(this.replica, scope),
      history: settings.createHistory?.(scope),
      connectPeer: (to) => this.#cluster.network.dial(caller, to),
      createMachine:
        weakness.machine ?? ((): PackedConversationMachine => new PackedConversationMachine()),
      createAccounts: () => new DirectoryMachine(),
      render: renderConversation,
      createQueryHandler: (reads) => createQueryHandler(reads, log, scope),
      onFatal: (error) => this.#ended(scope, error),
    });
    this.#earlierTransfers = this.transfers;
    this.#store = store;
    if (settings.hasRegions === true) scope.every(1000, () => publishRegion(this));
    store.start().then(
      () => {
        if (scope.isDead) return;
        this.#isJoining = false;
        this.#isUp = true;
        this.onUp();
      },
      (error: unknown) => this.#ended(scope, toParleyError(error)),
    );
  }

  /** Ends the process with SIGKILL, or with a power failure in which any unsynced data may be lost. */
  crash(how: 'kill' | 'power'): void {
    this.#scope.kill();
    this.#isUp = false;
    if (how === 'kill') {
      this.disk.kill();
      this.medium.kill();
      return;
    }
    this.disk.crash();
    this.medium.crash(this.#random);
    if (this.map !== undefined && this.#random.chance(0.2)) this.map = this.#previousMap;
  }

  /** Gives the machine a new, empty disk. Call this only while the node is down. */
  replaceDisk(): void {
    this.disk = this.#newDisk();
    this.medium = new StateMedium();
    this.#isJoining = true;
    this.map = undefined;
    this.#previousMap = undefined;
  }

  /** True if the node believes that it still has all the data that it has acknowledged. */
  get isWhole(): boolean {
    return !this.#isJoining && this.store?.report().lacking === 0;
  }

  /** Simulates SIGTERM. Calls `then` once the process has exited. */
  stop(then: () => void): void {
    const scope = this.#scope;
    const store = this.#store;
    if (store === undefined || scope.isDead) return then();
    this.#isUp = false;
    const done = (): void => {
      if (scope.isDead) return;
      scope.kill();
      then();
    };
    store.stop().then(done, done);
  }

  /** Hands a dialled Link to the running store. Returns false if no store is running. */
  accept(link: VirtualLink, as: 'gateway' | 'peer'): boolean {
    const store = this.#store;
    if (store === undefined || this.#scope.isDead) return false;
    if (as === 'peer') store.acceptPeer(link.answer(this.#scope));
    else store.attach(link.answer(this.#scope));
    return true;
  }

  /** Returns the random stream for a Link from this process to the node. */
  forkLinkRandom(from: Scope): SimRandom {
    return this.#random.fork(`${from.name}-${this.#options.time.fired}`);
  }

  get #weakness(): Mutant {
    const { weakness } = this.#options;
    return weakness.at === undefined || weakness.at === this.replica ? weakness : {};
  }

  get #name(): string {
    return this.replica === 1 ? 'store' : `store${this.replica}`;
  }

  #newDisk(): MemoryDisk {
    return new MemoryDisk({
      random: this.#random.fork('disk'),
      capacityBytes: this.#options.settings.diskBytes,
    });
  }

  #ended(scope: Scope, error: Error): void {
    if (scope.isDead) return;
    this.crash('kill');
    this.#options.onExit(this, error);
  }

  #storage(scope: Scope): StoreStorage {
    const { settings } = this.#options;
    const { disk, medium } = this;
    const random = this.#random.fork(`storage-${this.#lives}`);
    const keys = new KeyRing(disk, testKek(), random);
    keys.open();
    keys.create('state', scope.nowMs());
    const state = new MemoryStateStore({
      medium,
      defer: (run) =>
        void scope.after(
          random.delay(0.02, settings.stateMaxMs) + this.stallMs * random.unit(),
          run,
        ),
    });
    return {
      state,
      recover: (applied, replaced) => {
        const recovery = recoverWal({ disk, keys, applied, replaced });
        return this.#weakness.recovery?.(recovery) ?? recovery;
      },
      openWal: (recovery, listener) => this.#openWal({ scope, keys, random }, recovery, listener),
      openLog: (after) => DiskLog.open({ disk, keys }, after),
    };
  }

  #openWal(
    life: { readonly scope: Scope; readonly keys: KeyRing; readonly random: SimRandom },
    recovery: WalRecovery,
    listener: WalListener,
  ): LocalWal {
    const { settings } = this.#options;
    const { scope, keys, random } = life;
    const { disk } = this;
    const key = keys.create('wal', scope.nowMs());
    keys.retain('wal', new Set([...recovery.keyNumbers, key.number]));
    const options = settings.wal;
    const writer = new WalWriter({
      disk: this.#weakness.disk?.(disk) ?? disk,
      key,
      tail: recovery.tail,
      clock: scope,
      options,
    });
    writer.start();
    const wal = new LocalWal({
      writer,
      listener,
      defer: (run) =>
        void scope.after(random.delay(0.1, settings.syncMaxMs) + this.stallMs * random.unit(), run),
    });
    scope.every(IDLE_MARK_MS, () => wal.tick());
    return wal;
  }
}

function toListedNode(id: number): ListedNode {
  return { id, address: `node-${id}:7000`, role: 'broker' };
}
