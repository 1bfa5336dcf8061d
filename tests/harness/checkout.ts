/** The checkout whose server the benchmarks start. `--against` alternates between this one and another. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

interface Launch {
  readonly root: string;
  /** Node, or a script that runs it. */
  readonly node: string;
  readonly flags: readonly string[];
  /** The WebSocket library that the server must use. */
  readonly library?: string;
}

const DEFAULT_LAUNCH: Launch = {
  root: fileURLToPath(new URL('../..', import.meta.url)),
  node: process.execPath,
  flags: [],
};
/** The servers of a comparison start at the same time. */
const launches = new AsyncLocalStorage<Launch>();

export function getLaunch(): Launch {
  return launches.getStore() ?? DEFAULT_LAUNCH;
}

/** Returns the arguments with which the checkout's npm scripts pass one of its programs to Node. */
export function getNodeArguments(program: string): readonly string[] {
  const { root, flags } = getLaunch();
  const heapFlag = /--max-semi-space-size=\d+/.exec(
    readFileSync(join(root, 'package.json'), 'utf8'),
  );
  return [...(heapFlag ?? []), ...flags, join(root, program)];
}

export function getModuleUrl(path: string): string {
  return pathToFileURL(join(getLaunch().root, path)).href;
}

export function withLaunch<T>(changes: Partial<Launch>, run: () => Promise<T>): Promise<T> {
  return launches.run({ ...getLaunch(), ...changes }, run);
}
