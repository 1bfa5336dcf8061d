/**
 * Allocates row and command chunks that V8 does not count as external memory, up to a limit. External memory triggers a
 * full GC every 8 MiB (with a small heap) to 64 MiB, even though nearly all chunks are either retained or freed
 * together. At 1,000 sends per second, that paused the store thread for 20 ms every 3 seconds (docs/decisions/0014).
 * Shared memory is not counted, so we use that instead. Once a fixed amount has been allocated since the last full GC,
 * we fall back to ordinary chunks so that garbage cannot grow without limit.
 */
import { constants, PerformanceObserver, type PerformanceEntry } from 'node:perf_hooks';
import { allocateChunk, allocateSharedChunk, type ChunkAllocator } from '../../core/bytes.ts';

/** The maximum amount of garbage that can accumulate without triggering a GC. */
const UNCOUNTED_BYTES_MAX: number = 64 << 20;

/** Calls `collected` after each full GC of this thread's heap. */
type WatchCollections = (collected: () => void) => void;

export const watchCollections: WatchCollections = (collected) => {
  const major = constants.NODE_PERFORMANCE_GC_MAJOR;
  new PerformanceObserver((list) => {
    for (const entry of list.getEntries()) if (getGcKind(entry) === major) collected();
  }).observe({ entryTypes: ['gc'] });
};

/** Call once per thread. */
export function createUncountedAllocator(
  watch: WatchCollections = watchCollections,
): ChunkAllocator {
  let leftBytes = UNCOUNTED_BYTES_MAX;
  watch(() => {
    leftBytes = UNCOUNTED_BYTES_MAX;
  });
  return (bytes) => {
    if (bytes > leftBytes) return allocateChunk(bytes);
    leftBytes -= bytes;
    return allocateSharedChunk(bytes);
  };
}

function getGcKind(entry: PerformanceEntry): unknown {
  const detail: unknown = 'detail' in entry ? entry.detail : undefined;
  return typeof detail === 'object' && detail !== null && 'kind' in detail
    ? detail.kind
    : undefined;
}
