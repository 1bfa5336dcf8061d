/**
 * Relates the node list in a node's configuration to the cluster map. The list seeds the first map of an epoch. After
 * that, only its differences from `map.list` matter, so a list that nobody has edited never changes the map.
 */
import {
  findMember,
  getBrokers,
  isRemoved,
  putMember,
  retireMember,
  type ClusterMap,
  type ClusterMember,
  type ListedNode,
  type NodeList,
} from './cluster-map.ts';
import { placeShards } from './replica-placement.ts';

interface SeedOptions extends Pick<ClusterMap, 'epoch' | 'list' | 'settings'> {
  readonly shards: number;
}

/** Returns the first map of an epoch. It has the placement that the list implies, so no data moves. */
export function seedClusterMap({ epoch, list, settings, shards }: SeedOptions): ClusterMap {
  const { nodes, replicas } = list;
  return {
    epoch,
    version: 1,
    members: nodes.map(toMember).sort((a, b) => a.id - b.id),
    replicas,
    placement: placeShards({ shards, nodes: getBrokers(nodes), replicas }),
    isRebalancing: false,
    list,
    settings,
  };
}

/**
 * Returns the nodes that a node with this list communicates with. These are the map's members, plus the nodes and
 * addresses that an operator has added to the list and that the map does not reflect yet.
 */
export function resolveMembers(
  map: ClusterMap | undefined,
  list: NodeList,
): readonly ClusterMember[] {
  const members = new Map(map?.members.map((member) => [member.id, member]));
  for (const node of list.nodes) {
    const before = map?.list.nodes.find(({ id }) => id === node.id);
    const member = members.get(node.id);
    if (member === undefined) {
      if (before?.role !== node.role && !isRemoved(map, node)) members.set(node.id, toMember(node));
    } else if (before !== undefined && before.address !== node.address)
      members.set(node.id, { ...member, address: node.address });
  }
  return [...members.values()].sort((a, b) => a.id - b.id);
}

/** Applies the differences between `map.list` and `list` to the map. */
export function applyListEdits(map: ClusterMap, list: NodeList): ClusterMap {
  const has = ({ nodes }: NodeList, { id, role }: ListedNode): boolean =>
    nodes.some((node) => node.id === id && node.role === role);
  let next: ClusterMap = { ...map, list };
  for (const member of map.members)
    if (has(map.list, member) && !has(list, member)) next = retireMember(next, member);
  for (const node of list.nodes) {
    if (isRemoved(map, node)) continue;
    const known = findMember(next, node.id);
    // A broker becomes a gateway only after it has handed over its replicas.
    if (has(map.list, node) || (known?.role === 'broker' && node.role === 'gateway')) continue;
    next = putMember(next, { ...(known ?? toMember(node)), role: node.role, state: 'active' });
  }
  return list.replicas === map.list.replicas
    ? next
    : { ...next, replicas: list.replicas, isRebalancing: true };
}

/** Drops a broker that holds no more replicas. It stays a member if the list has turned it into a gateway. */
export function dropBroker(map: ClusterMap, member: ClusterMember): ClusterMap {
  return map.list.nodes.some(({ id, role }) => id === member.id && role === 'gateway')
    ? putMember(map, { ...member, role: 'gateway', state: 'active' })
    : { ...map, members: map.members.filter(({ id }) => id !== member.id) };
}

function toMember({ id, address, role }: ListedNode): ClusterMember {
  return { id, address, role, region: '', zone: '', state: 'active' };
}
