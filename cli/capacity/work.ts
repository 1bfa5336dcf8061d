/**
 * Models how much work each part of a node does per second, in units that have a known cost (costs.ts).
 *
 * Waking a thread costs more than processing a message, and records that arrive close together are handled in a single
 * event loop iteration and a single slab. As a result, each message is cheaper on a busy node, and more expensive when
 * the same traffic is spread over more Links.
 */
import { PROGRESS_MS } from '../../broker/runtime/store-bounds.ts';
import { LAN_TICKS } from '../../broker/runtime/store-options.ts';
import type { Topology, Traffic } from './traffic.ts';
import { CONFIG_TABLE } from '../../server/config/config-table.ts';

/**
 * A node runs one instance of each of these threads, so each can use at most one core. `nodes` is the cost of the
 * Links to other nodes. It shares the store's thread, so new measurements include it in `store`.
 */
export const THREADS = ['gateway', 'store', 'nodes', 'main'] as const;
/** `rest`: the sync thread, RocksDB and the garbage collector. `database`: the node's share of PostgreSQL. */
export const PARTS: readonly [...typeof THREADS, 'rest', 'database'] = [
  ...THREADS,
  'rest',
  'database',
];
export type Part = (typeof PARTS)[number];

/**
 * `seconds` is the fixed cost of a part when it is idle. `copies` counts replicated entries, and their cost is split
 * evenly between the two ends of the Link. `calls` counts gRPC calls to other nodes.
 */
export const UNITS = [
  'seconds',
  'turns',
  'slabs',
  'messages',
  'deliveries',
  'marks',
  'copies',
  'markCopies',
  'calls',
] as const;
export type Unit = (typeof UNITS)[number];
export type Units = Readonly<Partial<Record<Unit, number>>>;
export type Work = Readonly<Record<Part, Units>>;

/** The load on the whole cluster. */
export interface Demand {
  readonly messagesPerSecond: number;
  readonly connections: number;
  readonly reconnectsPerSecond?: number;
  /** Each message counts once for every push device of its recipients. */
  readonly pushesPerSecond?: number;
}

export const HEARTBEAT_MS: number = LAN_TICKS.tickMs * LAN_TICKS.heartbeatTicks;
/**
 * Counts both the heartbeat and its response for each pair of stores that share a shard. Heartbeats are batched across
 * shards.
 */
const HEARTBEATS_PER_SECOND = 2000 / HEARTBEAT_MS;
/** Each connection checks for missed changes at this interval, with the same reads as a resume. */
export const CHECK_SECONDS = 300;
/** Five heartbeats, and a ping from each end. */
const LINK_FRAMES_PER_SECOND = 7;
/** Each of two nodes dials a gateway Link and a Raft Link to the other. */
const LINKS_PER_PEER = 4;
/** The maximum rate of each gRPC call that a node makes to every other node. */
const CALLS_PER_SECOND = { checkpoint: 1, address: 1 / 3, push: 1000 / 350 };
/** A store whose shards advance reports their progress to every gateway at this rate. */
const PROGRESS_PER_SECOND = 1000 / PROGRESS_MS;
/** A gateway reports each online user at this interval, in its polls of the stores. */
const PRESENCE_SECONDS = 30;
const PRESENCE_POLLS_PER_SECOND = 2;
/** The assumed cost of one user's presence report, relative to a marker. */
const PRESENCE_MARKS = 0.3;

export function mapParts<T>(of: (part: Part) => T): Record<Part, T> {
  return Object.fromEntries(PARTS.map((part) => [part, of(part)])) as Record<Part, T>;
}

export function sumBy<T>(items: Iterable<T>, of: (item: T) => number): number {
  let sum = 0;
  for (const item of items) sum += of(item);
  return sum;
}

/** Returns the number of reconnects and sync checks per second. */
export function countResumes({ connections, reconnectsPerSecond = 0 }: Demand): number {
  return reconnectsPerSecond + connections / CHECK_SECONDS;
}

/** Returns the work that each node does. Records that arrive within `gatherMs` of the first one are batched together. */
export function computeWork(traffic: Traffic, demand: Demand, gatherMs: number): readonly Work[] {
  const { stores } = traffic;
  const rate = demand.messagesPerSecond;
  const nodes = stores.length;
  const gathered = (records: number): number => records / (1 + (records * gatherMs) / 1000);
  const pings = (demand.connections / nodes) * (1000 / CONFIG_TABLE.pingIntervalMs.default);
  // The records of one gateway. Users are spread evenly, so all gateways have the same traffic.
  const rows = (rate * (1 + traffic.rowRecords)) / nodes;
  const marks = (rate * traffic.markerRecords) / nodes;
  const resumeRecords = (countResumes(demand) * traffic.reconnectRecords) / nodes;
  const reports = demand.connections / nodes / PRESENCE_SECONDS;
  // The simulation has so few users that a gateway polls only some of the stores.
  const polls = Math.min(
    nodes * PRESENCE_POLLS_PER_SECOND,
    traffic.idleGatewayRecords / 2 + reports,
  );
  const progress = Math.min(nodes * PROGRESS_PER_SECOND, rate);
  const records = rows + marks + resumeRecords + 2 * polls + progress;
  // Each direction of a Link has its own slabs.
  const upward = (rate * (1 + traffic.marks)) / nodes + resumeRecords / 2 + polls;
  const countSlabs = (led: number): number =>
    gathered(led * upward) + gathered(led * (records - upward));
  const slabs = sumBy(stores, ({ led }) => countSlabs(led));
  const { checkpoint, address, push } = CALLS_PER_SECOND;
  const pushRounds = Math.min(push, (demand.pushesPerSecond ?? 0) / nodes);
  const calls = (nodes - 1) * (Math.min(checkpoint, rate) + address + pushRounds);
  // A store receives as many idle records as it sends.
  const idleFrames =
    (nodes - 1) * LINKS_PER_PEER * LINK_FRAMES_PER_SECOND + 2 * traffic.idlePeerRecords;
  const gateway = {
    seconds: 1,
    turns: gathered(records + pings),
    slabs,
    messages: rows,
    // Pings and pongs were not measured. We assume that a ping costs as much as a delivery, and a pong as much as a
    // marker.
    deliveries: (rate * traffic.deliveries) / nodes + pings,
    marks: marks + pings + reports * PRESENCE_MARKS,
  };
  const shared = { seconds: 1, messages: rate / nodes };
  return stores.map(({ led, held, peers }) => {
    const raft = [...peers.values()].map(
      (share) => 2 * rate * share * (1 + traffic.marks) + HEARTBEATS_PER_SECOND,
    );
    const peerRecords = sumBy(raft, (count) => count) + idleFrames;
    const peerSlabs = sumBy(raft, (count) => 2 * gathered(count / 2)) + idleFrames;
    const copies = (rate * sumBy(peers.values(), (share) => share)) / 2;
    const markCopies = copies * traffic.marks;
    const own = led * records;
    const turns = gathered(nodes * own + peerRecords);
    // Cross-node traffic, both between this gateway and other stores and between this store and other gateways.
    const crossing = (all: number, ofStore: number): number => all + (nodes - 2) * ofStore;
    const links = {
      seconds: 1,
      turns: gathered(crossing(records, own) + peerRecords),
      slabs: crossing(slabs, countSlabs(led)) + peerSlabs,
      messages: crossing(rows, led * rows) + 2 * copies,
      marks: crossing(marks, led * marks) + 2 * markCopies,
    };
    return {
      gateway,
      store: {
        seconds: 1,
        turns,
        // The store's thread also pipes the slabs between its node's gateway and the other stores.
        slabs: (nodes - 1) * countSlabs(led) + slabs + peerSlabs,
        messages: rate * led,
        deliveries: rate * led * traffic.rowRecords,
        marks: led * (rate * traffic.marks + nodes * reports * PRESENCE_MARKS),
        copies,
        markCopies,
        calls,
      },
      nodes: nodes === 1 ? {} : links,
      main: shared,
      rest: {
        seconds: 1,
        turns,
        messages: rate * held,
        marks: rate * held * traffic.marks,
      },
      database: shared,
    };
  });
}

/** Returns the search workload for one node. The indexed shards are divided among the nodes. */
export function computeSearchWork(
  { shards, nodes }: Topology,
  { messagesPerSecond }: Demand,
): Units {
  return { seconds: shards / nodes, messages: messagesPerSecond / nodes };
}
