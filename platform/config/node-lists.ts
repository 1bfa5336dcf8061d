/** Converts between the node list settings and the form that the cluster map uses. */
import type { ListedNode, NodeList } from '../../broker/placement/cluster-map.ts';
import { parseNodeAddresses, type Config } from './config.ts';

export function getConfiguredList(config: Config): NodeList {
  const parse = (entries: readonly string[], role: ListedNode['role']): ListedNode[] =>
    [...parseNodeAddresses(entries)].map(([id, address]) => ({ id, address, role }));
  return {
    nodes: [...parse(config.clusterNodes, 'broker'), ...parse(config.clusterGateways, 'gateway')],
    replicas: config.clusterReplicas,
  };
}

/** Returns the entries of PARLEY_CLUSTER_NODES or PARLEY_CLUSTER_GATEWAYS for these nodes. */
export function formatNodeList(nodes: readonly ListedNode[], role: ListedNode['role']): string[] {
  return nodes.filter((node) => node.role === role).map(({ id, address }) => `${id}=${address}`);
}
