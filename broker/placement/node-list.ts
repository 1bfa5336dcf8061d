/**
 * Relates the node list in a node's configuration to the cluster map. The list seeds the first map of an epoch. After
 * that, only its differences from `map.list` matter, so a list that nobody has edited never changes the map.
 */
import {
  getBrokers,
  putMember,
  withMembers,
  type ClusterMap,
  type ClusterMember,
  type ListedNode,
  type NodeList,
} from './cluster-map.ts';
import { placeShards } from './replica-placement.ts';

interface SeedOptions extends Pick<ClusterMap, 'epoch' | 'list' | 'settings'> {
  readonly shards: number;
  readonly hasSmallFirstShard?: boolean | undefined;
}

/** Returns the first map of an epoch. It has the placement that the list implies, so no data moves. */
export function seedClusterMap({ epoch, list, settings, ...layout }: SeedOptions): ClusterMap {
  const { nodes, replicas } = list;
  return {
    epoch,
    version: 1,
    members: nodes.map(toMember).sort((a, b) => a.id - b.id),
    replicas,
    placement: placeShards({ ...layout, nodes: getBrokers(nodes), replicas }),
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
  const listed = new Map(map?.list.nodes.map((node) => [node.id, node]));
  const isRemoved = createNodeMatcher(map?.removed);
  for (const node of list.nodes) {
    const before = listed.get(node.id);
    const member = members.get(node.id);
    if (member === undefined) {
      if (before?.role !== node.role && !isRemoved(node)) members.set(node.id, toMember(node));
    } else if (before !== undefined && before.address !== node.address)
      members.set(node.id, { ...member, address: node.address });
  }
  return [...members.values()].sort((a, b) => a.id - b.id);
}

/** Applies the differences between `map.list` and `list` to the map. */
export function applyListEdits(map: ClusterMap, list: NodeList): ClusterMap {
  const wasListed = createNodeMatcher(map.list.nodes);
  const isListed = createNodeMatcher(list.nodes);
  const isRemoved = createNodeMatcher(map.removed);
  const members = new Map<number, ClusterMember>();
  for (const member of map.members)
    if (!wasListed(member) || isListed(member)) members.set(member.id, member);
    else if (member.role === 'broker') members.set(member.id, { ...member, state: 'leaving' });
  for (const node of list.nodes) {
    if (isRemoved(node) || wasListed(node)) continue;
    const known = members.get(node.id);
    // A broker becomes a gateway only after it has handed over its replicas.
    if (known?.role === 'broker' && node.role === 'gateway') continue;
    members.set(node.id, { ...(known ?? toMember(node)), role: node.role, state: 'active' });
  }
  const next = withMembers(
    { ...map, list },
    [...members.values()].sort((a, b) => a.id - b.id),
  );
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

/** Returns a test for being among these nodes. A list that gives a node another role has been edited, so the role must match too. */
export function createNodeMatcher(
  nodes: readonly ListedNode[] = [],
): (node: ListedNode) => boolean {
  const keys = new Set(nodes.map(toKey));
  return (node) => keys.has(toKey(node));
}

function toKey({ id, role }: ListedNode): number {
  return role === 'broker' ? id : -id;
}

function toMember({ id, address, role }: ListedNode): ClusterMember {
  return { id, address, role, region: '', zone: '', state: 'active' };
}
