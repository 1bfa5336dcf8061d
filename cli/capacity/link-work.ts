/** Counts the slabs, control frames and calls between nodes, per second. */
import { DEFER_MS } from '../../core/record.ts';
import { DISTANT_BROKERS_MIN } from '../../cluster/membership/distant-peers.ts';
import { POLL_MS, POLLED_NODES_MAX } from '../../cluster/membership/gateway-directory.ts';
import { CONFIG_TABLE } from '../../platform/config/config-table.ts';
import { PING_MS } from '../../cluster/links/link-keepalive.ts';
import { HEARTBEAT_MS } from '../../cluster/links/link-router.ts';

/** The records per second in one direction of a Link. */
export interface RecordRates {
  readonly urgent: number;
  readonly deferrable: number;
}

/** Both ends of a Link ping. Recent data replaces a ping, so this is an upper bound. */
export const LINK_PINGS: number = 2000 / PING_MS;
/** A store accepts Links from another node's gateway, main thread and store, and dials that store. */
export const LINKS_PER_NODE = 4;

/** Events that arrive within `gatherMs` of the first one form a batch. */
export function countBatches(events: number, gatherMs: number): number {
  return events / (1 + (events * gatherMs) / 1000);
}

/** Assumes that records arrive independently of each other. */
export function countSlabs(
  { urgent, deferrable }: RecordRates,
  nodes: number,
  gatherMs: number,
): number {
  if (nodes < CONFIG_TABLE.deferredRecordsNodesMin.default)
    return countBatches(urgent + deferrable, gatherMs);
  // A deferred record in an empty slab starts a timer, which fires only if no urgent record arrives first.
  const firedShare = Math.exp((-urgent * DEFER_MS) / 1000);
  const waitSeconds = urgent === 0 ? DEFER_MS / 1000 : (1 - firedShare) / urgent;
  const timers = deferrable / (1 + deferrable * waitSeconds);
  return countBatches(urgent, gatherMs) + timers * firedShare;
}

/** Returns the pings and heartbeats of a store that shares shards with `peers` other stores. */
export function countControlFrames(nodes: number, peers: number): number {
  const watched = nodes < DISTANT_BROKERS_MIN ? nodes - 1 : peers;
  // Heartbeats replace one end's pings on each of the two Raft Links.
  return (
    (nodes - 1) * LINKS_PER_NODE * LINK_PINGS + 2 * watched * (1000 / HEARTBEAT_MS - 1000 / PING_MS)
  );
}

/** A node polls a few other nodes for their gateways' addresses. */
export function countCalls(nodes: number): number {
  return (Math.min(nodes - 1, POLLED_NODES_MAX) * 1000) / POLL_MS;
}
