import { getBrokers, type ClusterMap } from '../../broker/placement/cluster-map.ts';

/** In a smaller cluster, heartbeats between all nodes cost little. */
export const DISTANT_BROKERS_MIN = 17;

/** Returns the nodes whose routes are watched without heartbeats: in a large cluster, those that share no shard with `node`. */
export function findDistantPeers(
  map: Pick<ClusterMap, 'members' | 'placement'> | undefined,
  node: number,
): ReadonlySet<number> {
  if (map === undefined || getBrokers(map.members).length < DISTANT_BROKERS_MIN) return new Set();
  const shared = map.placement.filter((replicas) => replicas.some((id) => id === node));
  const near = new Set([node, ...shared.flat()]);
  return new Set(map.members.map(({ id }) => id).filter((id) => !near.has(id)));
}
