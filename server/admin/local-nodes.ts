/**
 * `parley cluster` creates one subdirectory per node inside its own directory. It prints the parent directory, so users
 * usually pass that path.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';

/** Returns an empty list if this is not a multi-node directory. */
export function listNodeDirectories(dataDir: string): readonly string[] {
  try {
    const names = readdirSync(dataDir).filter((name) => /^node-\d$/.test(name));
    return names.toSorted().map((name) => join(dataDir, name));
  } catch {
    // The problem is reported by whichever code uses the directory next.
    return [];
  }
}

/** Returns a hint to append for a user who specified `data` but may have meant `data-cluster`, or else ''. */
export function clusterHint(dataDir: string): string {
  const beside = `${dataDir}-cluster`;
  if (listNodeDirectories(beside).length === 0) return '';
  return `; for the nodes of "parley cluster" add --data-dir ${beside}`;
}
