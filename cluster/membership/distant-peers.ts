import type { ClusterMap } from '../../broker/placement/cluster-map.ts';
import { findRaftPeers, isQuiet } from '../../broker/runtime/peers/near-peers.ts';

/** In a smaller cluster, heartbeats between all nodes cost little. */
export const DISTANT_BROKERS_MIN = 17;

/** Returns the nodes to which Links are quiet: in a large cluster, those that share no shard with `node`. */
export function findDistantPeers(
  map: Pick<ClusterMap, 'members' | 'placement'> | undefined,
  node: number,
  brokersMin: number = DISTANT_BROKERS_MIN,
): ReadonlySet<number> {
  if (map === undefined || !isQuiet(map, brokersMin)) return new Set();
  const near = new Set([node, ...findRaftPeers(map, node)]);
  return new Set(map.members.map(({ id }) => id).filter((id) => !near.has(id)));
}
