/** Builds the first cluster map of a restored cluster, so that its members do not depend on any node's list. */
import {
  getBrokers,
  type ClusterMap,
  type ClusterMember,
  type ListedNode,
} from '../../broker/placement/cluster-map.ts';
import { resolveMembers } from '../../broker/placement/node-list.ts';
import { placeShards } from '../../broker/placement/replica-placement.ts';
import { hasLabel } from '../../broker/placement/topology.ts';
import { ParleyError } from '../../core/errors.ts';
import { hasRole, parseNodeAddresses, type Config } from '../../platform/config/config.ts';
import { formatNodeList, getConfiguredList } from '../../platform/config/node-lists.ts';

/**
 * `old` is the map in the backup, and `nodes` the entries of --nodes. Returns undefined if the node lists define the
 * members, as they do for a standalone server and for a backup without a map.
 */
export function chooseMembers(
  config: Config,
  old: ClusterMap | undefined,
  nodes: readonly string[] | undefined,
): readonly ClusterMember[] | undefined {
  const { nodeId, nodeAddress, clusterNodes } = config;
  if (!hasRole(config, 'broker'))
    throw badFieldError('this node stores no conversations: run the command on a broker');
  if (old === undefined || clusterNodes.length === 0) {
    if (nodes === undefined || nodes.toSorted().join() === clusterNodes.toSorted().join())
      return undefined;
    throw badFieldError(
      `${old ? 'this server has no cluster settings' : 'the backup has no cluster map'}: instead of --nodes, set PARLEY_CLUSTER_NODES=${nodes.join()} on every node`,
    );
  }
  const list = getConfiguredList(config);
  const listed = new Map(list.nodes.map((node) => [node.id, node]));
  if (nodeAddress !== '') listed.set(nodeId, { id: nodeId, address: nodeAddress, role: 'broker' });
  const known = resolveMembers(old, list).map((member) => ({
    ...member,
    ...listed.get(member.id),
  }));
  const members =
    nodes === undefined
      ? known.filter(({ state }) => state === 'active')
      : selectMembers(known, parseNodeAddresses(nodes), listed);
  const own = `${nodeId}=${listed.get(nodeId)?.address}`;
  const brokers = formatNodeList(members, 'broker');
  if (brokers.includes(own)) return members;
  throw badFieldError(
    `this node (${own}) is not among the restored brokers (${brokers.join()}): run the command with the settings of one of them, or name this node in --nodes`,
  );
}

/** A gateway stays if either --nodes or this node's settings name it. */
function selectMembers(
  known: readonly ClusterMember[],
  named: ReadonlyMap<number, string>,
  listed: ReadonlyMap<number, ListedNode>,
): readonly ClusterMember[] {
  const gateways = known.filter(
    ({ id, role }) => role === 'gateway' && listed.has(id) && !named.has(id),
  );
  const chosen = [...named].map(([id, address]): ClusterMember => {
    const before = known.find((member) => member.id === id);
    return { role: 'broker', region: '', zone: '', ...before, id, address, state: 'active' };
  });
  return [...chosen, ...gateways].sort((a, b) => a.id - b.id);
}

export function buildRestoredMap(
  config: Config,
  old: ClusterMap,
  { members, epoch, shards }: Pick<ClusterMap, 'members' | 'epoch'> & { readonly shards: number },
): ClusterMap {
  const listed = getConfiguredList(config).nodes;
  const isAmong = (nodes: readonly ListedNode[], { id, role }: ListedNode): boolean =>
    nodes.some((node) => node.id === id && node.role === role);
  const former = [...old.members, ...(old.removed ?? []), ...old.list.nodes, ...listed];
  return {
    ...old,
    ...{ epoch, members, version: 1 },
    placement: placeShards({
      shards,
      nodes: getBrokers(members),
      replicas: old.replicas,
      hasSmallFirstShard: true,
    }),
    // That placement ignores regions, zones and hosts.
    isRebalancing: members.some(hasLabel),
    // An outdated list must count neither as an edit that removes members, nor as one that brings back former ones.
    list: { ...old.list, nodes: old.list.nodes.filter((node) => isAmong(listed, node)) },
    removed: former
      .filter((node, i) => !isAmong(members, node) && !isAmong(former.slice(0, i), node))
      .map(({ id, address, role }) => ({ id, address, role })),
  };
}

function badFieldError(message: string): ParleyError {
  return new ParleyError('BAD_FIELD', message);
}
