/** Divides a machine's cores and memory among the nodes that run on it (docs/operate/resource-limits.md). */
import { readCachedMap } from '../data-directory/map-cache.ts';
import { readMachineResources, type MachineResources } from '../system/machine-resources.ts';
import type { Config } from './config-table.ts';
import { parseHost } from './node-address.ts';
import { getConfiguredList } from './node-lists.ts';

interface NodeShare extends MachineResources {
  /** The nodes on this machine, including this one. */
  readonly localNodes: number;
  /** The whole cluster's nodes, with any role. */
  readonly nodes: number;
  readonly brokers: number;
}

const LOOPBACK = 'localhost';

/** `root` contains /proc and /sys. */
export function readNodeShare(config: Config, root: string = '/'): NodeShare {
  const listed = getConfiguredList(config).nodes;
  // Only the map has the host labels, and the nodes that joined later.
  const members = listed.length === 0 ? [] : (readCachedMap(config.dataDir)?.members ?? listed);
  const own = [...listed, ...members].find(({ id }) => id === config.nodeId);
  const ownHost = getAddressHost(own?.address ?? '');
  const neighbors = members.filter(
    (one) =>
      one.id !== config.nodeId &&
      (getAddressHost(one.address) === ownHost || ('host' in one && one.host === config.nodeHost)),
  );
  const localNodes = 1 + neighbors.length;
  const counts = {
    localNodes,
    nodes: Math.max(1, members.length),
    brokers: members.filter(({ role }) => role === 'broker').length,
  };
  if (ownHost !== LOOPBACK) return { ...readMachineResources(root, localNodes), ...counts };
  // The nodes of a local cluster also share their container.
  const { platform, cores, memoryBytes } = readMachineResources(root);
  return { platform, cores: cores / localNodes, memoryBytes: memoryBytes / localNodes, ...counts };
}

function getAddressHost(address: string): string {
  return parseHost(address)
    .toLowerCase()
    .replace(/^(127\.[\d.]+|::1)$/, LOOPBACK);
}
