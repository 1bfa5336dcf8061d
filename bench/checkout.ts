/** The checkout whose server the benchmarks start. `--against` alternates between this one and another. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

let root = fileURLToPath(new URL('..', import.meta.url));

/** Returns the arguments with which the checkout's npm scripts pass one of its programs to Node. */
export function getNodeArguments(program: string): readonly string[] {
  const heapFlag = /--max-semi-space-size=\d+/.exec(
    readFileSync(join(root, 'package.json'), 'utf8'),
  );
  return [...(heapFlag ?? []), join(root, program)];
}

export function getModuleUrl(path: string): string {
  return pathToFileURL(join(root, path)).href;
}

export async function withCheckout<T>(directory: string, run: () => Promise<T>): Promise<T> {
  const previous = root;
  root = directory;
  try {
    return await run();
  } finally {
    root = previous;
  }
}
