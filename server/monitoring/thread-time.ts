/** Measures thread utilization. A thread can be saturated even when the machine has CPU to spare. */
import { counter, type MetricSample } from '../../core/monitoring/observe.ts';

export const THREAD_TIME = 'parley_thread_cpu_seconds_total';

/** Returns the CPU time of the calling thread. */
export function sampleThreadTime(
  thread: 'main' | `gateway${string}` | `push${string}` | 'store' | 'nodes',
): MetricSample[] {
  const { user, system } = process.threadCpuUsage();
  const help = 'CPU time per thread; a thread can use at most one core';
  const value = (user + system) / 1e6;
  return [{ ...counter(THREAD_TIME, help, value), labels: { thread } }];
}
