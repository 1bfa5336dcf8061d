/**
 * Estimates the utilization of a cluster for a given size and user count, and finds the smallest cluster that can
 * support that many users.
 */
import { SHARDS_MAX } from '../../broker/placement/shard-map.ts';
import { CONFIG_TABLE } from '../../server/config/config-table.ts';
import { coresFor, longestTurnMs, waitsOn, type Costs } from './costs.ts';
import { rounded } from './fit.ts';
import {
  LOG_BYTES,
  SIZES,
  USED_SHARE_MAX,
  peakRateEach,
  storedBytesEach,
  type Habits,
} from './habits.ts';
import { trafficOf, type Shape, type Traffic } from './traffic.ts';
import {
  PARTS,
  THREADS,
  byPart,
  searchWorkOf,
  sumOf,
  workOf,
  type Demand,
  type Part,
} from './work.ts';

/** The resources of each node. */
export interface Machine {
  readonly cores: number;
  readonly memoryBytes: number;
  /** Undefined means as large as needed. */
  readonly diskBytes: number | undefined;
  readonly connectionsMax: number;
  /** The round-trip time between two nodes. */
  readonly roundTripMs: number;
}

export interface Question {
  readonly users: number;
  readonly habits: Habits;
  readonly machine: Machine;
  readonly replicas: number;
  /** If undefined, the planner chooses the value. */
  readonly nodes: number | undefined;
  readonly shards: number | undefined;
  readonly costs: Costs;
}

export type Limit =
  | (typeof THREADS)[number]
  | 'cores'
  | 'connections'
  | 'memory'
  | 'routes'
  | 'disk';

export interface Plan extends Shape, Demand {
  /** True if a cluster of this size can be built and no limit is exceeded. */
  readonly fits: boolean;
  readonly canBeBuilt: boolean;
  /** The utilization of each limit, on the node where it is highest. A value above 1 means the limit is exceeded. */
  readonly used: Readonly<Record<Limit, number>>;
  /** The first limit reached as the number of users grows, and the user count at which it is reached. */
  readonly limit: Limit;
  readonly usersMax: number;
  /** The rate at which a thread or the CPU becomes saturated on any node, leaving no headroom. */
  readonly messagesPerSecondMax: number;
  /** Sender-to-receiver latency. Null if messages arrive faster than they can be processed. */
  readonly p99Ms: number | null;
  /** Average per node. */
  readonly nodeCores: number;
  readonly databaseCores: number;
  /** The amount to provision on each node. */
  readonly diskBytes: number;
  readonly memoryBytes: number;
  /** The number of nodes that do not lead any shard because there are too few shards. */
  readonly leadingNothing: number;
}

/** Settings and connection ids use one byte for the node number. */
export const NODES_MAX: number = CONFIG_TABLE.nodeId.max;
export const SIMULATED_NODES_MAX = 1000;
/** Two is skipped, because a two-node cluster is no more fault-tolerant than a single node. */
const SIZES_TRIED = [1, 3, 4, 5, 6, 8, 12, 16, 24, 32, 48, 64, 96, 128, 192, NODES_MAX];
/** With fewer shards per node, some nodes lead far more shards than others. */
const SHARDS_EACH = 4;
/** Gateway to leader, leader to follower and back, leader to gateway. */
const ROUND_TRIPS = 2;
/** The size of the largest cluster on which costs are measured. */
const MEASURED_NODES = 3;
const HALVINGS = 40;
const SEARCHED_MAX = 1e12;

/** If no cluster size can support all users, returns the size that supports the most. */
export function planFor(question: Question): Plan {
  if (question.nodes !== undefined) return planOf(question, question.nodes);
  const tooSmall: Plan[] = [];
  for (const nodes of SIZES_TRIED) {
    const plan = planOf(question, nodes);
    if (plan.fits) return smallestAbove(question, Math.max(2, tooSmall.at(-1)?.nodes ?? 0), plan);
    tooSmall.push(plan);
  }
  return tooSmall.reduce((best, plan) => (plan.usersMax > best.usersMax ? plan : best));
}

function smallestAbove(question: Question, tooFew: number, fitting: Plan): Plan {
  if (fitting.nodes - tooFew <= 1) return fitting;
  const between = planOf(question, (tooFew + fitting.nodes) >> 1);
  return between.fits
    ? smallestAbove(question, tooFew, between)
    : smallestAbove(question, between.nodes, fitting);
}

function planOf(question: Question, nodes: number): Plan {
  const { users, habits, machine, costs } = question;
  const even = 2 ** Math.ceil(Math.log2(nodes * SHARDS_EACH));
  const shards = Math.min(SHARDS_MAX, Math.max(CONFIG_TABLE.shards.default, even));
  const replicas = Math.min(nodes, question.replicas);
  const shape = { nodes, shards: question.shards ?? shards, replicas };
  const traffic = trafficOf(shape, habits);
  const loadWith = (count: number): Load => loadOf(question, traffic, count);
  const { demand, used, diskBytes, memoryBytes } = loadWith(users);
  const usersMax = Math.floor(mostWith((count) => mostUsed(loadWith(count).used)[1] <= 1));
  const gatherMsMax = longestTurnMs(costs, nodes);
  const isTaken = (messagesPerSecond: number): boolean =>
    coresOf(question, traffic, { ...demand, messagesPerSecond }, gatherMsMax).busyShare <= 1;
  const longerMs = longerTurnMs(question, traffic, demand);
  const cores = coresOf(question, traffic, demand, costs.gatherMs + longerMs);
  const canBeBuilt = nodes <= NODES_MAX;
  return {
    fits: canBeBuilt && mostUsed(used)[1] <= 1,
    canBeBuilt,
    ...shape,
    messagesPerSecond: rounded(demand.messagesPerSecond),
    connections: Math.round(demand.connections),
    p99Ms: isTaken(demand.messagesPerSecond)
      ? p99MsOf(question, nodes, { longerMs, ...cores })
      : null,
    diskBytes: Math.ceil(diskBytes),
    memoryBytes: Math.ceil(memoryBytes),
    nodeCores: rounded(Math.min(cores.mean, machine.cores)),
    databaseCores: rounded(cores.database),
    used: Object.fromEntries(
      Object.entries(used).map(([limit, share]) => [limit, rounded(share)]),
    ) as Plan['used'],
    limit: mostUsed(loadWith(usersMax + 1).used)[0],
    usersMax,
    messagesPerSecondMax: Math.floor(mostWith(isTaken)),
    leadingNothing: traffic.stores.filter(({ led }) => led.messages === 0).length,
  };
}

/** On a saturated node, event loop iterations get longer until the node keeps up. Returns the increase in iteration time. */
function longerTurnMs(question: Question, traffic: Traffic, demand: Demand): number {
  const { costs } = question;
  const mostMs = longestTurnMs(costs, traffic.shape.nodes) - costs.gatherMs;
  const isBehind = (us: number): boolean =>
    us <= mostMs * 1000 &&
    coresOf(question, traffic, demand, costs.gatherMs + us / 1000).busyShare > 1;
  return mostWith(isBehind) / 1000;
}

/** Latency grows exponentially with utilization until the node is saturated, and then grows with the length of an event loop iteration. */
function p99MsOf(
  { costs, machine }: Question,
  nodes: number,
  { busyShare, longerMs }: { readonly busyShare: number; readonly longerMs: number },
): number {
  const { calm, busy, full } = costs.p99Ms;
  const measuredLongerMs = longestTurnMs(costs, Math.min(nodes, MEASURED_NODES)) - costs.gatherMs;
  const fullShare = measuredLongerMs === 0 ? 0 : longerMs / measuredLongerMs;
  const share = Math.min(1, busyShare);
  const aloneMs = calm ** (1 - share) * busy ** share + fullShare * (full - busy);
  const wayMs = nodes === 1 ? 0 : ROUND_TRIPS * machine.roundTripMs;
  return rounded(aloneMs * waitsOn(nodes) + wayMs);
}

interface Load {
  readonly demand: Demand;
  readonly used: Plan['used'];
  readonly diskBytes: number;
  readonly memoryBytes: number;
}

function loadOf(question: Question, traffic: Traffic, users: number): Load {
  const { habits, machine } = question;
  const connections = users * habits.onlineShare;
  const demand = { messagesPerSecond: users * peakRateEach(habits), connections };
  // A node spends its spare capacity on small batches. That capacity is reclaimed under load, so it is not counted.
  const gatherMs = longestTurnMs(question.costs, traffic.shape.nodes);
  const cores = coresOf(question, traffic, demand, gatherMs);
  const connectionsEach = connections / traffic.stores.length;
  // Gateways announce all their users to all stores, so adding nodes does not reduce the number of routes.
  const routeBytes = connections * SIZES.routeBytes;
  const memoryBytes =
    SIZES.nodeBytes + (connectionsEach * SIZES.connectionBytes + routeBytes) / USED_SHARE_MAX;
  const heldShare = Math.max(...traffic.stores.map(({ held }) => held.messages));
  const diskBytes = LOG_BYTES + (users * storedBytesEach(habits) * heldShare) / USED_SHARE_MAX;
  const used = {
    gateway: cores.most.gateway / USED_SHARE_MAX,
    store: cores.most.store / USED_SHARE_MAX,
    nodes: cores.most.nodes / USED_SHARE_MAX,
    main: cores.most.main / USED_SHARE_MAX,
    cores: cores.busiest / machine.cores / USED_SHARE_MAX,
    // In a cluster, the remaining nodes take over the connections of a failed node.
    connections: connections / Math.max(1, traffic.shape.nodes - 1) / machine.connectionsMax,
    memory: memoryBytes / machine.memoryBytes,
    routes: routeBytes / SIZES.heapBytes / USED_SHARE_MAX,
    disk: diskBytes / (machine.diskBytes ?? Infinity),
  };
  return { demand, used, diskBytes, memoryBytes };
}

interface Cores {
  /** The usage of each component, on the node where it is highest. */
  readonly most: Readonly<Record<Part, number>>;
  /** Totals for a whole node. */
  readonly busiest: number;
  readonly mean: number;
  readonly database: number;
  /** The utilization of the busiest thread or of the CPU, whichever is higher. */
  readonly busyShare: number;
}

function coresOf(
  { costs, habits, machine }: Question,
  traffic: Traffic,
  demand: Demand,
  gatherMs: number,
): Cores {
  const search = habits.hasSearch ? searchWorkOf(traffic.shape, demand) : {};
  const nodes = workOf(traffic, demand, gatherMs).map((work) =>
    byPart(
      (part) => coresFor(work[part], costs.unitUs[part]) + coresFor(search, costs.searchUs[part]),
    ),
  );
  // In a single-node deployment, the database runs on the same machine.
  const own = PARTS.filter((part) => part !== 'database' || nodes.length === 1);
  const wholes = nodes.map((node) => sumOf(own, (part) => node[part]));
  const most = byPart((part) => Math.max(...nodes.map((node) => node[part])));
  const busiest = Math.max(...wholes);
  return {
    most,
    busiest,
    mean: sumOf(wholes, (whole) => whole) / nodes.length,
    database: sumOf(nodes, (node) => node.database),
    busyShare: Math.max(busiest / machine.cores, ...THREADS.map((thread) => most[thread])),
  };
}

function mostUsed(used: Plan['used']): readonly [Limit, number] {
  const all = Object.entries(used) as [Limit, number][];
  return all.reduce((most, one) => (one[1] > most[1] ? one : most));
}

/**
 * Returns the largest amount for which the predicate is true, or 0 if there is none. The predicate must also be true
 * for all smaller amounts.
 */
function mostWith(holds: (amount: number) => boolean): number {
  let [low, high] = [0, SEARCHED_MAX];
  for (let i = 0; i < HALVINGS; i++) {
    const middle = Math.floor((low + high) / 2);
    if (holds(middle)) low = middle;
    else high = middle;
  }
  return low;
}
