/** Watch mode: reports which source files changed, and finds the tests that import them. */
import { existsSync, readdirSync, readFileSync, statSync, watch, type FSWatcher } from 'node:fs';
import { join, posix } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isSourcePath, type TestFile } from './test-files.ts';

/**
 * Changes are debounced because editors and formatters often write several files, or the same file several times, in
 * quick succession.
 */
const DEBOUNCE_MS = 150;
const RELATIVE_IMPORT = /(?:from|import\(?)\s*['"](\.[^'"]+)['"]/g;

/**
 * Yields the paths that changed since the previous yield, including changes made while the consumer was busy. Each
 * folder has its own watcher, because Node's recursive watcher loses changes on Linux: 26.0 after an editor replaces a
 * file, and 26.15 after a folder is deleted and created again, as when you switch branches.
 */
export function watchSources(root: string, signal: AbortSignal): AsyncIterable<Set<string>> {
  let changed = new Set<string>();
  const watchers = new Map<string, FSWatcher>();
  const watchFolder = (folder: string): void => {
    watchers.get(folder)?.close();
    const watcher = watch(join(root, folder), { signal }, (event, name) => {
      const path = posix.join(folder, name ?? '');
      if (!isSourcePath(path)) return;
      changed.add(path);
      const isFolder = statSync(join(root, path), { throwIfNoEntry: false })?.isDirectory();
      if (event === 'rename' && isFolder === true) watchFolder(path);
    });
    watchers.set(
      folder,
      watcher.on('error', () => watcher.close()),
    );
    for (const entry of readdirSync(join(root, folder), { withFileTypes: true })) {
      const path = posix.join(folder, entry.name);
      if (entry.isDirectory() && isSourcePath(path)) watchFolder(path);
    }
  };
  watchFolder('');
  return (async function* () {
    while (!signal.aborted) {
      const before = changed.size;
      await sleep(DEBOUNCE_MS);
      if (before === 0 || changed.size > before) continue;
      const paths = changed;
      changed = new Set();
      yield paths;
    }
  })();
}

/** Returns the test files that changed, or that directly or indirectly import a changed file. */
export function affectedTests(
  root: string,
  files: readonly TestFile[],
  changed: ReadonlySet<string>,
): TestFile[] {
  const imports = new Map<string, string[]>();
  return files.filter((file) => {
    const reached = new Set([file.path]);
    for (const path of reached) {
      if (changed.has(path)) return true;
      if (!imports.has(path)) imports.set(path, readImports(root, path));
      for (const imported of imports.get(path) ?? []) reached.add(imported);
    }
    return false;
  });
}

function readImports(root: string, path: string): string[] {
  if (!/\.(tsx?|mjs)$/.test(path) || !existsSync(join(root, path))) return [];
  const found = readFileSync(join(root, path), 'utf8').matchAll(RELATIVE_IMPORT);
  return [...found].map(([, specifier = '']) => posix.join(posix.dirname(path), specifier));
}
