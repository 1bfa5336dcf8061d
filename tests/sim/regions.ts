/** Spreads a cluster's nodes over three regions. */
import { LAN_TICKS } from '../../broker/runtime/store-options.ts';
import { findMember } from '../../broker/placement/cluster-map.ts';
import type { Swarm } from './swarm.ts';
import type { VirtualNode } from './virtual-node.ts';

const REGIONS = 3;
const ROUND_TRIP_MS = 80;
/** The server derives the same election timeout from PARLEY_ROUND_TRIP_MS. */
const ELECTION_MS = 10 * ROUND_TRIP_MS;

export function withRegions(swarm: Swarm): Swarm {
  if (swarm.nodes === 1) return swarm;
  const { node } = swarm;
  const tickMs = Math.max(node.limits.tickMs, Math.round(ELECTION_MS / LAN_TICKS.electionTicks));
  const regional = { usesMap: true, hasRegions: true, latencyMaxMs: ROUND_TRIP_MS / 2 };
  return { ...swarm, node: { ...node, ...regional, limits: { ...node.limits, tickMs } } };
}

export function getRegion({ replica }: VirtualNode): string {
  return `region-${replica % REGIONS}`;
}

/** Writes the node's region to the cluster map if it is missing. The caller repeats this, so errors are ignored. */
export function publishRegion(node: VirtualNode): void {
  const { map, replica: id, store } = node;
  if (map === undefined || findMember(map, id)?.region !== '') return;
  store?.changeClusterMap({ kind: 'update', id, region: getRegion(node) }).catch(() => undefined);
}
