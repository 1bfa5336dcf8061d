/**
 * Keeps the garbage collection of large heaps from stalling their threads (docs/decisions/0175). V8 expects marking to
 * finish in 500 ms whatever the heap's size, and makes the heap's own thread catch up. Here, a helper thread marks at its own
 * pace instead. The flags apply to the whole process, and only the main thread sets them.
 */
import { setFlagsFromString } from 'node:v8';

export type MarkingState = 'off' | 'unchecked' | 'standby' | 'active';

/** V8 reads these when it creates a heap. The heap's thread does not mark in its idle time, and has one helper. */
const THREAD_FLAGS = '--no-incremental-marking-task --concurrent-marking-max-worker-num=1';
const LARGE_HEAP_FLAGS = [
  // Stops the clock of the marking schedule. Never pass it at launch, where it also fixes the random seed.
  'predictable',
  // Otherwise, every 64 MiB of surviving buffers starts a full collection, however large the heap is.
  'external-memory-accounted-in-global-limit',
];

/**
 * The versions of V8 that tests/system/process/background-marking.full.test.ts has checked. Another version may apply
 * everything that `--predictable` implies even at run time, and then crash.
 */
const CHECKED_V8_VERSIONS = ['14.6'];
const IS_CHECKED = CHECKED_V8_VERSIONS.includes(process.versions.v8.split('.', 2).join('.'));

let state: MarkingState = 'off';

export function getMarkingState(): MarkingState {
  return state;
}

/** Call before starting threads. */
export function prepareBackgroundMarking(): void {
  state = IS_CHECKED ? 'standby' : 'unchecked';
  if (IS_CHECKED) setFlagsFromString(THREAD_FLAGS);
}

export function setBackgroundMarking(isActive: boolean): void {
  if (!IS_CHECKED || state === 'off') return;
  state = isActive ? 'active' : 'standby';
  for (const name of LARGE_HEAP_FLAGS) setFlagsFromString(`--${isActive ? '' : 'no-'}${name}`);
}
