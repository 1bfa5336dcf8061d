/**
 * `parley cluster` creates a subdirectory for each node. It prints the parent directory, so that is the path that users
 * usually pass.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';

/** Returns an empty list if this is not a multi-node directory. */
export function listNodeDirectories(dataDir: string): readonly string[] {
  try {
    const names = readdirSync(dataDir).filter((name) => /^node-\d$/.test(name));
    return names.toSorted().map((name) => join(dataDir, name));
  } catch {
    // Whatever uses the directory next will report the error.
    return [];
  }
}

/** Returns a hint to append if the user specified `data` but may have meant `data-cluster`. Otherwise returns ''. */
export function clusterHint(dataDir: string): string {
  const beside = `${dataDir}-cluster`;
  if (listNodeDirectories(beside).length === 0) return '';
  return `; for the nodes of "parley cluster" add --data-dir ${beside}`;
}
