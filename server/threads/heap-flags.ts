/** V8 options that bound a node's garbage (docs/decisions/0014). */
import { setFlagsFromString } from 'node:v8';

/** The main thread's young generation can only be limited at launch. package.json and tools/parley.cjs repeat this flag. */
export const MAIN_HEAP_FLAG = '--max-semi-space-size=8';

/** Call before starting threads, because the flag would override their own limits. */
export function clearMainHeapFlag(): void {
  if (process.execArgv.includes(MAIN_HEAP_FLAG)) setFlagsFromString('--max-semi-space-size=0');
}

/**
 * By default, V8 lets a heap grow to four times its live size before it collects it. Call this after starting the threads,
 * because a changed flag invalidates the code caches that they load.
 */
export function limitHeapGrowth(percent: number): void {
  setFlagsFromString(`--heap-growing-percent=${percent}`);
  // Waking helper threads costs more than they save on a young generation this small.
  setFlagsFromString('--no-parallel-scavenge');
}

/**
 * Trades CPU time for memory until the returned function is called. Young generations keep their current size, so a busy
 * node keeps its large ones.
 */
export function conserveHeaps(usualPercent: number): () => void {
  setFlagsFromString('--heap-growing-percent=20 --semi-space-growth-factor=1');
  return () =>
    setFlagsFromString(`--heap-growing-percent=${usualPercent} --semi-space-growth-factor=2`);
}
