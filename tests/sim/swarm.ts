/**
 * The configuration generated from a seed, covering sizes, speeds and faults. Each kind of fault is enabled
 * independently, so some runs have only one kind and others have nearly all of them ("swarm" testing).
 */
import { FEATURE_LEVEL_MAX } from '../../broker/conversation/features.ts';
import { LAN_TICKS } from '../../broker/runtime/store-options.ts';
import { DEFAULT_LIMITS } from '../../gateways/testing/default-limits.ts';
import { CLUSTER_FAULTS, MAP_FAULTS, type ClusterFaultKind } from './cluster-faults.ts';
import { SimRandom } from './sim-random.ts';
import { ENGINE_FAULTS, type EngineFaultKind } from './engine-faults.ts';
import type { EngineSettings } from './virtual-engine.ts';
import type { NodeSettings } from './virtual-node.ts';

export const FAULTS = [
  'kill',
  'power-cut',
  'restart',
  'gateway-kill',
  'link-cut',
  'link-stall',
  'socket-cut',
  'socket-silent',
  'slow-reader',
  'device-sleep',
  'disk-stall',
  'sync-error',
  'state-error',
  'disk-full',
  'clock-jump',
] as const;
export type FaultKind = (typeof FAULTS)[number] | ClusterFaultKind | EngineFaultKind;

export interface Fault {
  readonly kind: FaultKind;
  readonly atMs: number;
  /** Determines the fault's target and size. */
  readonly seed: number;
}

export interface Swarm {
  readonly seed: number;
  readonly users: number;
  readonly devicesEach: number;
  /** The fraction of users who also have a device that runs the SDK. */
  readonly sdkShare: number;
  /** If true, nearly all activity happens on SDK devices, which are subjected to crashes, network loss and restores. */
  readonly isAboutPhones: boolean;
  /** The number of nodes at the start. */
  readonly nodes: number;
  /** The number of spare machines that may be added as nodes. */
  readonly spares: number;
  readonly gateways: number;
  /** The number of user actions. */
  readonly acts: number;
  /** The number of bursts that a service publishes through `broker.v1`. */
  readonly publishBursts: number;
  readonly chaosMs: number;
  readonly socketDelayMaxMs: number;
  /** If true, the gateways and the store share one process and die together, as on a single node. */
  readonly isOneProcess: boolean;
  readonly faults: readonly Fault[];
  readonly node: NodeSettings;
  /** If absent, the nodes store their logs themselves instead of using an engine. */
  readonly engine?: EngineSettings;
}

export const EPOCH = 1_800_000_000;

/** The fraction of runs that use several nodes when the node count is not specified. */
const CLUSTERS = 1 / 3;
/** The fraction of those runs that use five to nine nodes instead of three. */
const LARGE_CLUSTERS = 0.25;
/** The fraction of clusters that have a cluster map. */
const MAPS = 0.8;

export function createSwarm(seed: number, random: SimRandom, acts: number, nodes?: number): Swarm {
  const count = nodes ?? drawNodeCount(random.fork('nodes'));
  const swarm = createSingleNodeSwarm(seed, random, acts);
  return count === 1 ? swarm : toClusterSwarm(swarm, count, random.fork('cluster'));
}

function drawNodeCount(random: SimRandom): number {
  if (!random.chance(CLUSTERS)) return 1;
  return random.chance(LARGE_CLUSTERS) ? random.between(5, 9) : 3;
}

/**
 * Returns the same configuration with an engine added, along with engine faults. Each kind of fault occurs about once
 * every `pauseMs`.
 */
export function withEngine(swarm: Swarm, pauseMs = 4000): Swarm {
  const random = new SimRandom(swarm.seed).fork('engine');
  const { chaosMs } = swarm;
  const beginsOnEngine = random.chance(0.6);
  const kinds = ENGINE_FAULTS.filter(
    (kind) => random.chance(0.5) || (kind === 'move' && !beginsOnEngine),
  );
  const faults = kinds.flatMap((kind) =>
    Array.from({ length: Math.ceil(chaosMs / pauseMs) }, () => ({
      kind,
      atMs: random.unit() * chaosMs,
      seed: random.between(1, 2 ** 30),
    })),
  );
  const { limits } = swarm.node;
  return {
    ...swarm,
    faults: [...swarm.faults, ...faults].sort((a, b) => a.atMs - b.atMs),
    node: { ...swarm.node, limits: { ...limits, shards: Math.min(limits.shards, 4) } },
    engine: {
      beginsOnEngine,
      storageMaxMs: random.pick([1, 20, 200]),
      snapshots: {
        bytesMin: random.pick([500, 5000, 1 << 20]),
        ageMs: random.pick([5000, 60_000, 12 * 3_600_000]),
        keptMs: random.pick([0, 1000, 60_000]),
        lookMs: random.pick([100, 1000]),
        partBytes: random.pick([4096, 1 << 20]),
      },
    },
  };
}

export function withScopedRoutes(swarm: Swarm): Swarm {
  const connection = { ...swarm.node.connection, scopedRoutesNodesMin: 2 };
  return { ...swarm, node: { ...swarm.node, connection } };
}

/** The command-line switches that apply to both short and long runs. */
const VARIANTS = {
  scoped: withScopedRoutes,
  deferred: (swarm: Swarm): Swarm => {
    const connection = { ...swarm.node.connection, deferredRecordsNodesMin: 1 };
    return { ...swarm, node: { ...swarm.node, connection } };
  },
  wide: (swarm: Swarm): Swarm => {
    const limits = { ...swarm.node.limits, hasSmallFirstShard: true };
    return { ...swarm, node: { ...swarm.node, limits, hasWideIds: true } };
  },
  'no-audit': (swarm: Swarm): Swarm => ({ ...swarm, node: { ...swarm.node, auditShare: 0 } }),
} satisfies Record<Variant, (swarm: Swarm) => Swarm>;
export const VARIANT_NAMES = ['scoped', 'deferred', 'wide', 'no-audit'] as const;
export type Variant = (typeof VARIANT_NAMES)[number];

export function withVariants(swarm: Swarm, variants: readonly Variant[] = []): Swarm {
  return variants.reduce((changed, name) => VARIANTS[name](changed), swarm);
}

export function formatVariants(variants: readonly Variant[] = []): string {
  return variants.map((name) => ` --${name}`).join('');
}

/** Returns a configuration with the same users and phones, but with several nodes. */
function toClusterSwarm(swarm: Swarm, nodes: number, random: SimRandom): Swarm {
  const { chaosMs, node } = swarm;
  const layout = random.fork('layout');
  const usesMap = layout.chance(MAPS);
  const kinds = [
    ...CLUSTER_FAULTS.filter(() => random.chance(0.5)),
    ...MAP_FAULTS.filter(() => usesMap && layout.chance(0.6)),
  ];
  const faults = kinds.flatMap((kind) =>
    Array.from({ length: Math.ceil(chaosMs / 4000) }, () => ({
      kind,
      atMs: random.unit() * chaosMs,
      seed: random.between(1, 2 ** 30),
    })),
  );
  return {
    ...swarm,
    nodes,
    spares: kinds.includes('node-add') ? 2 : Number(kinds.includes('list-edit')),
    gateways: random.between(1, nodes),
    faults: [...swarm.faults, ...faults].sort((a, b) => a.atMs - b.atMs),
    node: {
      ...node,
      usesMap,
      latencyMaxMs: layout.pick([0.5, 5, 20]),
      limits: {
        ...node.limits,
        // Limit the number of shards, because each one adds heartbeat traffic.
        shards: nodes > 3 ? layout.pick([4, 8]) : Math.min(node.limits.shards, 4),
        keptLogBytes: random.pick([4096, 32_768, 4 << 20]),
      },
    },
  };
}

function createSingleNodeSwarm(seed: number, random: SimRandom, acts: number): Swarm {
  const kinds = FAULTS.filter(() => random.chance(0.35));
  const chaosMs = Math.max(2000, acts * random.between(20, 120));
  const count = kinds.length === 0 ? 0 : Math.ceil((chaosMs / 1000) * random.between(1, 3) * 0.4);
  const faults = Array.from({ length: count }, () => ({
    kind: random.pick(kinds),
    atMs: random.unit() * chaosMs,
    seed: random.between(1, 2 ** 30),
  })).sort((a, b) => a.atMs - b.atMs);
  const isAboutPhones = random.fork('phones').chance(0.25);
  return {
    seed,
    users: random.between(2, 5),
    devicesEach: random.between(1, 2),
    sdkShare: isAboutPhones ? 1 : random.pick([0, 0.5, 1]),
    isAboutPhones,
    nodes: 1,
    spares: 0,
    gateways: random.between(1, 2),
    acts,
    publishBursts: random.fork('service').pick([0, 0, 0, 1]),
    chaosMs,
    socketDelayMaxMs: random.pick([2, 30, 200]),
    isOneProcess: random.chance(0.5),
    faults,
    node: generateNodeSettings(random),
  };
}

function generateNodeSettings(random: SimRandom): NodeSettings {
  const small = (size: number, often = 0.3): number => (random.chance(often) ? size : 64 << 20);
  return {
    limits: {
      shards: random.pick([1, 2, 4, 16]),
      replicas: 3,
      flushIntervalMs: random.pick([40, 250, 1000]),
      flushBytesMax: small(4096),
      residentBytesMax: small(2048),
      hotTailBytesMax: small(2048),
      blockCacheBytesMax: small(2048),
      uncommittedShardBytesMax: random.chance(0.2) ? 32_768 : 16 << 20,
      uncommittedStoreBytesMax: 256 << 20,
      keptLogBytes: 4 << 20,
      groupHeadsMembersMin: random.pick([3, 100]),
      historyMs: 0,
      undeliveredMs: 0,
      ...LAN_TICKS,
    },
    wal: {
      segmentBytes: random.pick([8192, 65_536, 1 << 20]),
      rollMs: random.pick([2000, 3_600_000]),
      retentionBytes: random.pick([0, 65_536, 1 << 30]),
      retentionMs: 24 * 3_600_000,
      reserveBytes: random.pick([0, 16_384]),
      freeShareMin: 0.05,
    },
    settings: {
      clusterId: new Uint8Array(16).fill(3),
      epoch: EPOCH,
      hashKey: new Uint8Array(32).fill(7),
      membersMax: 500,
      editWindowMs: 48 * 3_600_000,
      editsMax: 100,
      featureLevel: FEATURE_LEVEL_MAX,
    },
    connection: {
      ...DEFAULT_LIMITS,
      socketBufferSoftBytes: random.chance(0.3) ? 2048 : DEFAULT_LIMITS.socketBufferSoftBytes,
      socketBufferHardBytes: random.chance(0.3) ? 65_536 : DEFAULT_LIMITS.socketBufferHardBytes,
    },
    usesMap: false,
    diskBytes: 2 ** 40,
    linkWindowBytes: random.chance(0.2) ? 32_768 : 16 << 20,
    linkDelayMaxMs: random.pick([0.5, 10, 60]),
    latencyMaxMs: 0,
    syncMaxMs: random.pick([1, 5, 30]),
    stateMaxMs: random.pick([0.2, 3, 20]),
  };
}
