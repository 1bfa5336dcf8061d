/**
 * A node that is taken off the list still votes until its shards have moved, which begins when all others have the new
 * list. So for one start each of them goes on talking to it: otherwise the next one's restart would take the majority.
 *
 *   addresses.json  [[number, address]]: the list at the last start
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeWhole } from '../whole-file.ts';

type Addresses = ReadonlyMap<number, string>;

const FILE = 'addresses.json';

/** The list, and the nodes that the last start named and this one does not. Called once at each start. */
export function withFormerNodes(dataDir: string, listed: Addresses): Addresses {
  const file = join(dataDir, FILE);
  const taken = new Set(listed.values());
  const former = listIn(file).filter(([node, address]) => !listed.has(node) && !taken.has(address));
  writeWhole(file, `${JSON.stringify([...listed])}\n`);
  return new Map([...listed, ...former]);
}

/** A file that cannot be read names nobody. */
function listIn(file: string): readonly (readonly [number, string])[] {
  try {
    const list: unknown = JSON.parse(readFileSync(file, 'utf8'));
    return Array.isArray(list) ? list.filter(isEntry) : [];
  } catch {
    return [];
  }
}

function isEntry(entry: unknown): entry is readonly [number, string] {
  return Array.isArray(entry) && typeof entry[0] === 'number' && typeof entry[1] === 'string';
}
