/** Identifies the inputs of the server's bundles. */
import { createHash } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';

const FOLDERS =
  'core proto storage-engine broker api platform services gateways cluster admin server cli tools/bundle';
/** npm rewrites the second file whenever it changes an installed package. */
const OTHER_INPUTS = ['package-lock.json', 'node_modules/.package-lock.json', 'tsconfig.base.json'];

/** Returns the paths, relative to `root`, of the files that a bundle may contain. The build rejects any other file. */
export function listSources(root) {
  const list = (folder) =>
    readdirSync(`${root}/${folder}`, { withFileTypes: true }).flatMap((entry) => {
      const path = `${folder}/${entry.name}`;
      if (entry.isDirectory()) return entry.name === 'testing' ? [] : list(path);
      return /^[^.].*(?<!\.test)\.(ts|json)$/.test(entry.name) ? [path] : [];
    });
  return FOLDERS.split(' ').flatMap(list);
}

/** Hashes the name, size and modification time of every input. */
export function hashSources(root) {
  const lines = [...listSources(root), ...OTHER_INPUTS].map((path) => {
    const stats = statSync(`${root}/${path}`, { throwIfNoEntry: false });
    return `${path} ${stats?.size} ${stats?.mtimeMs}`;
  });
  return createHash('sha256').update(lines.join('\n')).digest('hex').slice(0, 16);
}
