/** Chooses the number of gateway threads (docs/operate/gateway-threads.md). */
import { readFileSync } from 'node:fs';
import { availableParallelism, totalmem } from 'node:os';
import { MIB } from '../../core/units.ts';
import type { Config } from './config-table.ts';

export interface MachineResources {
  readonly platform: string;
  readonly cores: number;
  readonly memoryBytes: number;
}

type ThreadSettings = Pick<Config, 'gatewayThreads' | 'memoryBytes' | 'roles' | 'clusterNodes'>;

/** Each thread adds a Link to every store, and a store has only one thread. */
const AUTOMATIC_THREADS_MAX = 4;
/** Left for PostgreSQL and for the node's use beyond its budget. */
const RESERVED_BYTES = 512 * MIB;
const THREAD_BYTES = 256 * MIB;

export function countGatewayThreads(config: ThreadSettings, machine: MachineResources): number {
  // macOS and Windows do not balance connections among the sockets that share a port.
  if (machine.platform !== 'linux') return 1;
  if (config.gatewayThreads > 0) return config.gatewayThreads;
  const isBroker = config.roles.includes('broker');
  // The store limits a replicating broker, and its machine may run several nodes.
  if (isBroker && config.clusterNodes.length > 0) return 1;
  const byCores = machine.cores * (isBroker ? 3 / 8 : 1 / 2);
  const byMemory = 1 + (machine.memoryBytes - config.memoryBytes - RESERVED_BYTES) / THREAD_BYTES;
  return Math.max(1, Math.floor(Math.min(byCores, byMemory, AUTOMATIC_THREADS_MAX)));
}

/** Takes CPU affinity and container limits into account. */
export function readMachineResources(cgroupDir: string = '/sys/fs/cgroup'): MachineResources {
  const read = (file: string): string => {
    try {
      return readFileSync(`${cgroupDir}/${file}`, 'utf8');
    } catch {
      return '';
    }
  };
  // Node applies a CPU quota itself, but some versions ignore a quota of less than one core.
  const limit =
    read('cpu.max') || `${read('cpu/cpu.cfs_quota_us')} ${read('cpu/cpu.cfs_period_us')}`;
  const [quota = 0, period = 0] = limit.split(/\s+/).map(Number);
  return {
    platform: process.platform,
    cores: Math.min(availableParallelism(), quota > 0 ? quota / period : Infinity),
    memoryBytes: Math.min(totalmem(), process.constrainedMemory() || Infinity),
  };
}
