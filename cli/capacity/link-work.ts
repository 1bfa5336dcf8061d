/** Counts the slabs, control frames and calls between nodes, per second. */
import { ROTATED_PEERS } from '../../broker/runtime/peers/audience.ts';
import { DEFER_MS, UNROUTE_DEFER_MS } from '../../core/wire/record.ts';
import { POLL_MS, POLLED_NODES_MAX } from '../../cluster/membership/gateway-directory.ts';
import { CONFIG_TABLE } from '../../platform/config/config-table.ts';
import { PING_MS } from '../../cluster/links/link-keepalive.ts';
import { HEARTBEAT_MS } from '../../cluster/links/link-router.ts';
import { isQuiet, type StoreShares } from './traffic.ts';

/** The records per second in one direction of a Link. */
export interface RecordRates {
  readonly urgent: number;
  readonly deferrable: number;
  readonly unroutes?: number;
}

/** Besides the Links from another node's gateway threads, a store accepts one from its main thread and its store, and dials that store. */
export const BACKGROUND_LINKS = 3;

/** Events that arrive within `gatherMs` of the first one form a batch. */
export function countBatches(events: number, gatherMs: number): number {
  return events / (1 + (events * gatherMs) / 1000);
}

/** Assumes that records arrive independently of each other. */
export function countSlabs(
  { urgent, deferrable, unroutes = 0 }: RecordRates,
  nodes: number,
  gatherMs: number,
): number {
  if (nodes < CONFIG_TABLE.deferredRecordsNodesMin.default)
    return countBatches(urgent + deferrable + unroutes, gatherMs);
  return (
    countBatches(urgent, gatherMs) +
    countFiredTimers(deferrable, urgent, DEFER_MS) +
    countFiredTimers(unroutes, urgent + deferrable, UNROUTE_DEFER_MS)
  );
}

/** A waiting record in an empty slab starts a timer, which fires only if none of the `others` arrives first. */
function countFiredTimers(waiting: number, others: number, delayMs: number): number {
  const firedShare = Math.exp((-others * delayMs) / 1000);
  const waitSeconds = others === 0 ? delayMs / 1000 : (1 - firedShare) / others;
  return (waiting / (1 + waiting * waitSeconds)) * firedShare;
}

function countNearNodes(nodes: number, { neighbors }: StoreShares): number {
  return isQuiet(nodes) ? neighbors.size : nodes - 1;
}

/**
 * Counts both ends' pings on one Link to every near node. Recent data replaces a ping, so this is an upper bound. The
 * measured idle cost of a quiet Link includes its pings (link-overhead.ts).
 */
export function countPings(nodes: number, store: StoreShares): number {
  return (countNearNodes(nodes, store) * 2000) / PING_MS;
}

/** Returns the pings, heartbeats and announcements that a store sends and receives. */
export function countControlFrames(nodes: number, store: StoreShares): number {
  const near = countNearNodes(nodes, store);
  const distant = nodes - 1 - near;
  // Heartbeats replace one end's pings on each of the two Raft Links.
  const heartbeats = 2 * near * (1000 / HEARTBEAT_MS - 1000 / PING_MS);
  // A store sends and receives announcements in rotation. On a quiet Link, a ping answers each.
  const rotated = 2 * Math.min(distant, ROTATED_PEERS);
  return (BACKGROUND_LINKS + 1) * countPings(nodes, store) + heartbeats + 2 * (near + rotated);
}

/** A node polls a few other nodes for their gateways' addresses. */
export function countCalls(nodes: number): number {
  return (Math.min(nodes - 1, POLLED_NODES_MAX) * 1000) / POLL_MS;
}
