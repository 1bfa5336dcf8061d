/** Lets the heaps use the peak memory budget while the store receives more data than the usual budget buffers (docs/decisions/0014). */
import { divideMemory, type MemorySettings } from '../../platform/config/memory-budget.ts';

/** The unflushed bytes dip after each flush. */
const CALM_POLLS = 10;

/** Returns a function to call once per second. It returns the heap growth in percent, or undefined for the usual growth. */
export function trackPeakLoad(
  config: MemorySettings,
  peakBytes: number,
  readResidentBytes: () => number,
): (unflushedBytes: number) => number | undefined {
  const { flushBytesMax } = divideMemory({ ...config, flushBytesMax: 0 });
  const { heapGrowthPercent } = divideMemory({ ...config, memoryBytes: peakBytes });
  let calmPolls = CALM_POLLS;
  return (unflushedBytes) => {
    calmPolls = unflushedBytes > flushBytesMax ? 0 : calmPolls + 1;
    // A heap that is already large, for example with many connections, must not multiply.
    const isPeak = calmPolls < CALM_POLLS && readResidentBytes() < peakBytes / 2;
    return isPeak ? heapGrowthPercent : undefined;
  };
}
