/** Maps of large clusters, with sparse node IDs and the random addresses and host names of a cloud provider. */
import { hex } from '../../../core/bytes.ts';
import { seededRandom } from '../../../core/testing/seeded-random.ts';
import type { ClusterMap, ClusterMember } from '../cluster-map.ts';
import { seedClusterMap } from '../node-list.ts';

const NODES_PER_HOST = 3;

/** Returns brokers in three zones. */
export function createBrokers(length: number, seed: number): readonly ClusterMember[] {
  const random = seededRandom(seed);
  const hosts = Array.from({ length }, () => random.bytes(12));
  return Array.from({ length }, (_, i) => {
    const machine = Math.floor(i / NODES_PER_HOST);
    return {
      id: 21 * i + 7,
      address: `ip-10-${random.bytes(3).join('-')}.eu-west-1.compute.internal:8082`,
      role: 'broker',
      region: 'eu-west-1',
      zone: `eu-west-1${'abc'[machine % 3]}`,
      host: `i-${hex(hosts[machine] as Uint8Array)}`,
      state: 'active',
    };
  });
}

/** Returns the first map of a cluster that lists all these members, just after they have published their labels. */
export function createLargeMap(members: readonly ClusterMember[], shards: number): ClusterMap {
  const nodes = members.map(({ id, address, role }) => ({ id, address, role }));
  const settings = { membersMax: 500, editWindowMs: 1000, editsMax: 100 };
  const list = { nodes, replicas: 3 };
  const seed = seedClusterMap({ epoch: 1, list, settings, shards, hasSmallFirstShard: true });
  return { ...seed, members, isRebalancing: true };
}
