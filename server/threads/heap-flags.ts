/** V8 options that bound a node's garbage (docs/decisions/0014). */
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import type { Logger } from '../../core/monitoring/observe.ts';
import type { Config } from '../../platform/config/config-table.ts';
import {
  getMarkingState,
  prepareBackgroundMarking,
  setBackgroundMarking,
} from '../../platform/system/background-marking.ts';
import { REAL_TIMERS } from '../../platform/system/real-time.ts';
import { getAffordableGrowth, LargeHeapWatch, POLL_MS, type HeapOwner } from './large-heaps.ts';

/** The main thread's young generation can only be limited at launch. package.json and tools/parley.cjs repeat this flag. */
export const MAIN_HEAP_FLAG = '--max-semi-space-size=8';

const CONSERVING_PERCENT = 20;
const UNCHECKED_WARNING =
  'a heap is large, and its garbage collection can delay messages with this Node version: use Node 26';
/** The flags apply to the whole process, and only the main thread sets them. */
const growth: {
  usual?: number;
  affordable?: number;
  peak?: number | undefined;
  isConserving?: boolean;
  applied?: number;
} = {};
let largeHeaps: LargeHeapWatch | undefined;

/** Call before starting threads, because the flag would override their own limits. */
export function clearMainHeapFlag(): void {
  if (process.execArgv.includes(MAIN_HEAP_FLAG)) setFlagsFromString('--max-semi-space-size=0');
}

/** Call before starting threads. */
export function watchHeaps(
  config: Pick<Config, 'backgroundMarking' | 'memoryBytes'>,
  log: Logger,
): void {
  if (config.backgroundMarking === 'off') return;
  prepareBackgroundMarking();
  const watch = new LargeHeapWatch(REAL_TIMERS, (isLarge) => {
    setBackgroundMarking(isLarge);
    if (getMarkingState() !== 'unchecked')
      log.info(`background marking ${isLarge ? 'started: a heap is large' : 'stopped'}`);
    else if (isLarge) log.warn(UNCHECKED_WARNING, { node: process.version });
  });
  largeHeaps = watch;
  watch.add({ getHeapStatistics });
  REAL_TIMERS.every(POLL_MS, () => {
    // Without background marking, each further collection would be a stall.
    growth.affordable =
      getMarkingState() === 'active'
        ? getAffordableGrowth(watch.getTotalBytes(), config.memoryBytes)
        : Infinity;
    applyGrowth();
  });
}

/** For a thread that runs until the process exits. */
export function watchThreadHeap(thread: HeapOwner): void {
  largeHeaps?.add(thread);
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
  const { usual, affordable = Infinity, peak, isConserving = false } = growth;
  if (usual === undefined) return;
  const percent = isConserving ? CONSERVING_PERCENT : (peak ?? Math.min(usual, affordable));
  if (percent === growth.applied) return;
  growth.applied = percent;
  setFlagsFromString(`--heap-growing-percent=${percent}`);
}
