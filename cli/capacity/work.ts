/**
 * Models how much work each part of a node does per second, in units that have a known cost (costs.ts).
 *
 * Waking a thread costs more than processing a message, and records that arrive close together are handled in a single
 * event loop iteration and a single slab. As a result, each message is cheaper on a busy node, and more expensive when
 * the same traffic is spread over more Links.
 */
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
 * evenly between the two ends of the Link.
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
] as const;
export type Unit = (typeof UNITS)[number];
export type Units = Readonly<Partial<Record<Unit, number>>>;
export type Work = Readonly<Record<Part, Units>>;

/** The load on the whole cluster. */
export interface Demand {
  readonly messagesPerSecond: number;
  readonly connections: number;
  readonly reconnectsPerSecond?: number;
}

export const HEARTBEAT_MS: number = LAN_TICKS.tickMs * LAN_TICKS.heartbeatTicks;
/**
 * Counts both the heartbeat and its response for each pair of stores that share a shard. Heartbeats are batched across
 * shards.
 */
const HEARTBEATS_PER_SECOND = 2000 / HEARTBEAT_MS;
/** Each connection checks for missed changes at this interval, with the same reads as a resume. */
export const CHECK_SECONDS = 300;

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
  const records = rows + marks + resumeRecords + traffic.idleGatewayRecords;
  const slabs = sumBy(stores, ({ led }) => gathered(led * records));
  const gateway = {
    seconds: 1,
    turns: gathered(records + pings),
    slabs,
    messages: rows,
    // Pings and pongs were not measured. We assume that a ping costs as much as a delivery, and a pong as much as a
    // marker.
    deliveries: (rate * traffic.deliveries) / nodes + pings,
    marks: marks + pings,
  };
  const shared = { seconds: 1, messages: rate / nodes };
  return stores.map(({ led, held, peers }) => {
    const raft = [...peers.values()].map(
      (share) => 2 * rate * share * (1 + traffic.marks) + HEARTBEATS_PER_SECOND,
    );
    const peerRecords = sumBy(raft, (count) => count) + traffic.idlePeerRecords;
    const peerSlabs = sumBy(raft, gathered) + traffic.idlePeerRecords;
    const copies = (rate * sumBy(peers.values(), (share) => share)) / 2;
    const markCopies = copies * traffic.marks;
    const own = led * records;
    const turns = gathered(nodes * own + peerRecords);
    // Cross-node traffic, both between this gateway and other stores and between this store and other gateways.
    const crossing = (all: number, ofStore: number): number => all + (nodes - 2) * ofStore;
    const links = {
      seconds: 1,
      turns: gathered(crossing(records, own) + peerRecords),
      slabs: crossing(slabs, gathered(own)) + peerSlabs,
      messages: crossing(rows, led * rows) + 2 * copies,
      marks: crossing(marks, led * marks) + 2 * markCopies,
    };
    return {
      gateway,
      store: {
        seconds: 1,
        turns,
        slabs: nodes * gathered(own) + peerSlabs,
        messages: rate * led,
        deliveries: rate * led * traffic.rowRecords,
        marks: rate * led * traffic.marks,
        copies,
        markCopies,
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
