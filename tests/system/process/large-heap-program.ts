/**
 * A process with the server's heap options, and one thread that churns a large heap. V8's trace goes to standard output.
 * Usage: node --expose-gc large-heap-program.ts <users replaced per second> <full collections> <busy threads>
 */
import { once } from 'node:events';
import { constants, PerformanceObserver } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { isMainThread, parentPort, Worker, workerData } from 'node:worker_threads';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { MIB } from '../../../core/units.ts';
import {
  getMarkingState,
  setBackgroundMarking,
} from '../../../platform/system/background-marking.ts';
import { limitHeapGrowth, watchHeaps } from '../../../server/threads/heap-flags.ts';

interface Item {
  readonly values: readonly number[];
  next: Item | undefined;
}

const USERS = 40_000;
const ITEMS_PER_USER = 64;
const GROWTH_PERCENT = 5;
const TICK_MS = 5;

async function runMainThread(): Promise<void> {
  const [usersPerSecond, collections, busyThreads = 0] = process.argv.slice(2).map(Number);
  watchHeaps({ backgroundMarking: 'auto', memoryBytes: 512 * MIB }, NOOP_LOGGER);
  const thread = new Worker(new URL(import.meta.url), {
    workerData: { usersPerSecond, collections },
    resourceLimits: { maxYoungGenerationSizeMb: 48 },
  });
  limitHeapGrowth(GROWTH_PERCENT);
  await once(thread, 'message');
  setBackgroundMarking(true);
  for (let i = 0; i < busyThreads; i++) new Worker('for (;;);', { eval: true }).unref();
  setFlagsFromString('--trace-gc --trace-incremental-marking');
  thread.postMessage('start');
  await once(thread, 'message');
  process.stderr.write(getMarkingState());
  process.exit(0);
}

/** A user's items are scattered over the heap, as they are in a server that has run for a while. */
async function runHeapThread(load: { usersPerSecond: number; collections: number }): Promise<void> {
  const users = Array.from<Item | undefined>({ length: USERS });
  // V8 looks at the stack only in the final pause.
  Object.assign(globalThis, { users });
  const addItem = (user: number): unknown => (users[user] = { values: [user], next: users[user] });
  for (let i = 0; i < USERS * ITEMS_PER_USER; i++) addItem(Math.floor(Math.random() * USERS));
  parentPort?.postMessage('ready');
  await new Promise((resolve) => parentPort?.once('message', resolve));
  // The trace then starts with the size of the live heap.
  gc?.();
  await sleep(TICK_MS);
  let collections = 0;
  new PerformanceObserver((list) => {
    for (const entry of list.getEntries() as { detail?: { kind?: number } }[])
      if (entry.detail?.kind === constants.NODE_PERFORMANCE_GC_MAJOR) collections++;
  }).observe({ type: 'gc' });
  for (let turn = 0; collections < load.collections;) {
    for (let i = 0; i < (load.usersPerSecond * TICK_MS) / 1000; i++, turn++) {
      users[turn % USERS] = undefined;
      for (let k = 0; k < ITEMS_PER_USER; k++) addItem(turn % USERS);
    }
    await sleep(TICK_MS);
  }
  parentPort?.postMessage('done');
}

await (isMainThread ? runMainThread() : runHeapThread(workerData));
