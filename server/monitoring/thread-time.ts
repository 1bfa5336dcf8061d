/** Measures thread utilization. A thread can be saturated even when the machine has CPU to spare. */
import { counter, type MetricSample } from '../../core/observe.ts';

export const THREAD_TIME = 'parley_thread_cpu_seconds_total';

/** Returns the CPU time of the calling thread. Returns an empty list on Node 22.18, which does not report it. */
export function sampleThreadTime(
  thread: 'main' | `gateway${string}` | 'store' | 'nodes',
): MetricSample[] {
  if (typeof process.threadCpuUsage !== 'function') return [];
  const { user, system } = process.threadCpuUsage();
  const help = 'CPU time per thread; a thread can use at most one core';
  const value = (user + system) / 1e6;
  return [{ ...counter(THREAD_TIME, help, value), labels: { thread } }];
}
