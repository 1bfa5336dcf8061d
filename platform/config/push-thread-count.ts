/** Chooses the number of push threads (docs/administer/push.md). */
import type { MachineResources } from '../system/machine-resources.ts';
import { getPoolSizes } from '../system/pool-sizes.ts';
import type { Config } from './config-table.ts';

type ThreadSettings = Pick<Config, 'pushThreads' | 'memoryBytes'>;

/** With `auto`, the threads start at this many notifications per second. */
export const PUSH_THREADS_FROM_RATE = 100;

/** `machine` is the node's share. */
export function countPushThreads(config: ThreadSettings, machine: MachineResources): number {
  if (config.pushThreads !== 'auto') return Number(config.pushThreads);
  return getPoolSizes(machine).pushThreads(config.memoryBytes);
}
