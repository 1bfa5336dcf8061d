/** `parley cluster` keeps a directory for each node inside its own, and prints its own: people name that one. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';

/** Empty = it is not the directory of several nodes. */
export function nodeDirectoriesIn(dataDir: string): readonly string[] {
  try {
    const names = readdirSync(dataDir).filter((name) => /^node-\d$/.test(name));
    return names.toSorted().map((name) => join(dataDir, name));
  } catch {
    // Whoever goes on to use the directory says what is wrong with it.
    return [];
  }
}

/** The end of a sentence for somebody who asked `data` and may have meant `data-cluster`; else empty. */
export function clusterHint(dataDir: string): string {
  const beside = `${dataDir}-cluster`;
  if (nodeDirectoriesIn(beside).length === 0) return '';
  return `; for the nodes of "parley cluster" add --data-dir ${beside}`;
}
