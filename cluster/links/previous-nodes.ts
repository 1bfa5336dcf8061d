/**
 * Until a cluster has a map, a node that is removed from the node list keeps voting until its shards have moved, and they only start moving once
 * all other nodes have the new list. Each node therefore stays connected to the removed node until it is restarted one
 * more time. Otherwise, restarting the next node would break the quorum.
 *
 *   addresses.json  [[number, address]]: the node list as of the last startup
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeFileAtomic } from '../../platform/system/atomic-write.ts';

type Addresses = ReadonlyMap<number, string>;

const FILE = 'addresses.json';

/** Returns the node list plus any nodes that have been removed since the previous startup. Call this once per startup. */
export function withPreviousNodes(dataDir: string, listed: Addresses): Addresses {
  const file = join(dataDir, FILE);
  const taken = new Set(listed.values());
  const former = readNodeList(dataDir).filter(
    ([node, address]) => !listed.has(node) && !taken.has(address),
  );
  writeFileAtomic(file, `${JSON.stringify([...listed])}\n`);
  return new Map([...listed, ...former]);
}

/** An unreadable file is treated as an empty list. */
export function readNodeList(dataDir: string): readonly (readonly [number, string])[] {
  try {
    const list: unknown = JSON.parse(readFileSync(join(dataDir, FILE), 'utf8'));
    return Array.isArray(list) ? list.filter(isEntry) : [];
  } catch {
    return [];
  }
}

function isEntry(entry: unknown): entry is readonly [number, string] {
  return Array.isArray(entry) && typeof entry[0] === 'number' && typeof entry[1] === 'string';
}
