/** V8 options that bound a node's garbage (docs/decisions/0014). */
import { setFlagsFromString } from 'node:v8';

/** The main thread's young generation can only be limited at launch. package.json and tools/parley.cjs repeat this flag. */
export const MAIN_HEAP_FLAG = '--max-semi-space-size=8';

const CONSERVING_PERCENT = 20;
/** The flags apply to the whole process, and only the main thread sets them. */
const growth: { usual?: number; peak?: number | undefined; isConserving?: boolean } = {};

/** Call before starting threads, because the flag would override their own limits. */
export function clearMainHeapFlag(): void {
  if (process.execArgv.includes(MAIN_HEAP_FLAG)) setFlagsFromString('--max-semi-space-size=0');
}

/**
 * By default, V8 lets a heap grow to four times its live size before it collects it. Call this after starting the threads,
 * because a changed flag invalidates the code caches that they load.
 */
export function limitHeapGrowth(percent: number): void {
  growth.usual = percent;
  applyGrowth();
  // Waking helper threads costs more than they save on a young generation this small.
  setFlagsFromString('--no-parallel-scavenge');
}

/** Overrides the usual growth until it is called with undefined. */
export function setPeakHeapGrowth(percent: number | undefined): void {
  if (percent === growth.peak) return;
  growth.peak = percent;
  applyGrowth();
}

/**
 * Trades CPU time for memory until the returned function is called. Young generations keep their current size, so a busy
 * node keeps its large ones.
 */
export function conserveHeaps(): () => void {
  const set = (isConserving: boolean): void => {
    growth.isConserving = isConserving;
    applyGrowth();
    setFlagsFromString(`--semi-space-growth-factor=${isConserving ? 1 : 2}`);
  };
  set(true);
  return () => set(false);
}

function applyGrowth(): void {
  const { usual, peak = usual, isConserving = false } = growth;
  if (usual !== undefined)
    setFlagsFromString(`--heap-growing-percent=${isConserving ? CONSERVING_PERCENT : peak}`);
}
