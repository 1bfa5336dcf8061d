/** A node's copy of the cluster map, so that it can reach the other members before any of them has responded. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  formatClusterMap,
  parseClusterMap,
  type ClusterMap,
} from '../../broker/placement/cluster-map.ts';
import { writeFileAtomic } from '../system/atomic-write.ts';

export const MAP_FILE = 'cluster-map.json';
const REMOVED_FILE = 'removed';

/** An unreadable file is treated as missing, because the node receives the map again from the other nodes. */
export function readCachedMap(dataDir: string): ClusterMap | undefined {
  try {
    return parseClusterMap(readFileSync(join(dataDir, MAP_FILE)));
  } catch {
    return undefined;
  }
}

export function writeCachedMap(dataDir: string, map: ClusterMap): void {
  writeFileAtomic(join(dataDir, MAP_FILE), formatClusterMap(map));
}

export function markRemoved(dataDir: string): void {
  writeFileAtomic(join(dataDir, REMOVED_FILE), '');
}

export function isMarkedRemoved(dataDir: string): boolean {
  return existsSync(join(dataDir, REMOVED_FILE));
}
