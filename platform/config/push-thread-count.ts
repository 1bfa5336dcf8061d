/** Chooses the number of push threads (docs/administer/push.md). */
import type { MachineResources } from '../system/machine-resources.ts';
import { getPoolSizes } from '../system/pool-sizes.ts';
import type { Config } from './config-table.ts';

type ThreadSettings = Pick<Config, 'pushThreads' | 'memoryBytes' | 'roles' | 'clusterNodes'>;

/** With `auto`, the threads start at this many notifications per second. */
export const PUSH_THREADS_FROM_RATE = 100;

export function countPushThreads(config: ThreadSettings, machine: MachineResources): number {
  if (config.pushThreads !== 'auto') return Number(config.pushThreads);
  // A cluster divides push among its nodes, and a broker's machine may run several nodes.
  if (config.roles.includes('broker') && config.clusterNodes.length > 0) return 0;
  return getPoolSizes(machine).pushThreads(config.memoryBytes);
}
