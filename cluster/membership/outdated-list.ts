/**
 * A node with an empty data directory finds its cluster through PARLEY_CLUSTER_NODES. If that list names no other
 * current broker, the node would found a second cluster or wait forever. Such a node therefore keeps the current list
 * in a file next to its data directory, and does not start empty until the setting has been updated.
 */
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { getBrokers, type ClusterMap } from '../../broker/placement/cluster-map.ts';
import { ParleyError } from '../../core/errors.ts';
import { writeFileAtomic } from '../../platform/system/atomic-write.ts';
import { parseNodeAddresses, type Config } from '../../platform/config/config.ts';
import { formatNodeList } from '../../platform/config/node-lists.ts';
import { CLUSTER_FILE } from '../../platform/data-directory/cluster.ts';

export function recordOutdatedList(config: Config, { members }: ClusterMap): void {
  if (isOutdated(config, getBrokers(members)))
    writeFileAtomic(getListFile(config), formatNodeList(members, 'broker').join());
  else rmSync(getListFile(config), { force: true });
}

/** Call this if the node has no cached cluster map. */
export function assertListIsUsable(config: Config): void {
  const file = getListFile(config);
  if (existsSync(join(config.dataDir, CLUSTER_FILE)) || !existsSync(file)) return;
  const current = readFileSync(file, 'utf8');
  if (isOutdated(config, [...parseNodeAddresses(current.split(',')).keys()]))
    throw new ParleyError(
      'BAD_FIELD',
      `the data directory is empty, and the node list names none of this cluster's other brokers: set PARLEY_CLUSTER_NODES=${current}. To create a new cluster instead, delete ${file}`,
    );
}

function isOutdated({ nodeId, clusterNodes }: Config, brokers: readonly number[]): boolean {
  const listed = parseNodeAddresses(clusterNodes);
  const others = brokers.filter((node) => node !== nodeId);
  return others.length > 0 && !others.some((node) => listed.has(node));
}

function getListFile({ dataDir }: Config): string {
  return `${resolve(dataDir)}.nodes`;
}
