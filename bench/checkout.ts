/** The checkout whose server the benchmarks start. `--against` alternates between this one and another. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { MAIN_HEAP_FLAG } from '../server/threads/heap-flags.ts';

let root = fileURLToPath(new URL('..', import.meta.url));

/** Returns the arguments with which the checkout's npm scripts pass one of its programs to Node. */
export function getNodeArguments(program: string): readonly string[] {
  const limitsHeap = existsSync(join(root, 'server/threads/heap-flags.ts'));
  return [...(limitsHeap ? [MAIN_HEAP_FLAG] : []), join(root, program)];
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
