/** How full a cluster of some size is with so many users, and the smallest that has space for them. */
import { SHARDS_MAX } from '../../broker/placement/shard-map.ts';
import { CONFIG_TABLE } from '../config-table.ts';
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

/** What each node has. */
export interface Machine {
  readonly cores: number;
  readonly memoryBytes: number;
  /** Undefined = as large as is needed. */
  readonly diskBytes: number | undefined;
  readonly connectionsMax: number;
  /** Between two nodes. */
  readonly roundTripMs: number;
}

export interface Question {
  readonly users: number;
  readonly habits: Habits;
  readonly machine: Machine;
  readonly replicas: number;
  /** Undefined = to be found. */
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
  /** Such a cluster can be built, and no limit is passed. */
  readonly fits: boolean;
  readonly canBeBuilt: boolean;
  /** How much of each limit is used, on the node where that is most. Above 1 it is passed. */
  readonly used: Readonly<Record<Limit, number>>;
  /** The one that is met first as users become more, and with how many. */
  readonly limit: Limit;
  readonly usersMax: number;
  /** At which a thread or the processor of some node is full, with nothing to spare. */
  readonly messagesPerSecondMax: number;
  /** From sender to receiver. Null = messages come faster than they are taken. */
  readonly p99Ms: number | null;
  /** Of a node, on average. */
  readonly nodeCores: number;
  readonly databaseCores: number;
  /** To be provided on each node. */
  readonly diskBytes: number;
  readonly memoryBytes: number;
  /** Nodes that lead no shard: there are not enough of those. */
  readonly leadingNothing: number;
}

/** Settings and the ids of connections have one byte for the number of a node. */
export const NODES_MAX: number = CONFIG_TABLE.nodeId.max;
export const SIMULATED_NODES_MAX = 1000;
/** Two nodes survive no more than one does. */
const SIZES_TRIED = [1, 3, 4, 5, 6, 8, 12, 16, 24, 32, 48, 64, 96, 128, 192, NODES_MAX];
/** With fewer shards for each node, some nodes lead far more than others. */
const SHARDS_EACH = 4;
/** Gateway to leader, leader to follower and back, leader to gateway. */
const ROUND_TRIPS = 2;
/** Of the largest cluster that costs are measured on. */
const MEASURED_NODES = 3;
const HALVINGS = 40;
const SEARCHED_MAX = 1e12;

/** Where no size has space for all, the one that has it for most. */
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

/** Turns of a node without time to spare grow until it keeps up. By how much. */
function longerTurnMs(question: Question, traffic: Traffic, demand: Demand): number {
  const { costs } = question;
  const mostMs = longestTurnMs(costs, traffic.shape.nodes) - costs.gatherMs;
  const isBehind = (us: number): boolean =>
    us <= mostMs * 1000 &&
    coresOf(question, traffic, demand, costs.gatherMs + us / 1000).busyShare > 1;
  return mostWith(isBehind) / 1000;
}

/** Waits multiply as a node gets busy, and then grow with its turns. */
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
  // A node spends what it has to spare on small batches. That is given back under load, and so it is not counted.
  const gatherMs = longestTurnMs(question.costs, traffic.shape.nodes);
  const cores = coresOf(question, traffic, demand, gatherMs);
  const connectionsEach = connections / traffic.stores.length;
  // Gateways tell all their users to all stores, so routes do not get fewer with more nodes.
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
    // In a cluster the others take the connections of a node that is lost.
    connections: connections / Math.max(1, traffic.shape.nodes - 1) / machine.connectionsMax,
    memory: memoryBytes / machine.memoryBytes,
    routes: routeBytes / SIZES.heapBytes / USED_SHARE_MAX,
    disk: diskBytes / (machine.diskBytes ?? Infinity),
  };
  return { demand, used, diskBytes, memoryBytes };
}

interface Cores {
  /** Of each part, on the node where it takes most. */
  readonly most: Readonly<Record<Part, number>>;
  /** Of whole nodes. */
  readonly busiest: number;
  readonly mean: number;
  readonly database: number;
  /** Of the thread or the processor that is fullest. */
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
  // A single node has its database on the same machine.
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

/** The largest amount that holds, of something that holds for all smaller ones; 0 if none does. */
function mostWith(holds: (amount: number) => boolean): number {
  let [low, high] = [0, SEARCHED_MAX];
  for (let i = 0; i < HALVINGS; i++) {
    const middle = Math.floor((low + high) / 2);
    if (holds(middle)) low = middle;
    else high = middle;
  }
  return low;
}
