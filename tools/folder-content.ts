/** Compares two directories by content, to check a generator's output against what is committed. */
import { readFileSync, readdirSync } from 'node:fs';
import { join, posix } from 'node:path';
import { getErrorCode } from '../core/errors.ts';

interface Difference {
  /** Relative to the directories, with forward slashes. */
  readonly path: string;
  readonly is: 'missing' | 'left over' | 'not current';
}

/** Returns every file under `folder`, keyed by relative path. Empty if the directory does not exist. */
export function readFolder(folder: string): ReadonlyMap<string, string> {
  const found = new Map<string, string>();
  const walk = (inside: string): void => {
    for (const entry of readdirSync(join(folder, inside), { withFileTypes: true })) {
      const path = posix.join(inside, entry.name);
      if (entry.isDirectory()) walk(path);
      else found.set(path, readFileSync(join(folder, path), 'utf8'));
    }
  };
  try {
    walk('');
  } catch (thrown) {
    if (getErrorCode(thrown) !== 'ENOENT') throw thrown;
  }
  return found;
}

/** Returns the changes needed to make `committed` match `made`, sorted by path. */
export function diffContents(
  made: ReadonlyMap<string, string>,
  committed: ReadonlyMap<string, string>,
): readonly Difference[] {
  const paths = [...new Set([...made.keys(), ...committed.keys()])].toSorted();
  return paths.flatMap((path): Difference[] => {
    const wanted = made.get(path);
    const there = committed.get(path);
    if (wanted === there) return [];
    if (there === undefined) return [{ path, is: 'missing' }];
    return [{ path, is: wanted === undefined ? 'left over' : 'not current' }];
  });
}
