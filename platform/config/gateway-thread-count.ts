/** Chooses the number of gateway threads (docs/operate/gateway-threads.md). */
import type { MachineResources } from '../system/machine-resources.ts';
import type { Config } from './config-table.ts';
import { getPoolSizes } from '../system/pool-sizes.ts';

type ThreadSettings = Pick<Config, 'gatewayThreads' | 'memoryBytes' | 'roles' | 'clusterNodes'>;

export function countGatewayThreads(config: ThreadSettings, machine: MachineResources): number {
  // macOS and Windows do not balance connections among the sockets that share a port.
  if (machine.platform !== 'linux') return 1;
  if (config.gatewayThreads > 0) return config.gatewayThreads;
  const isBroker = config.roles.includes('broker');
  // The store limits a replicating broker, and its machine may run several nodes.
  if (isBroker && config.clusterNodes.length > 0) return 1;
  return getPoolSizes(machine).gatewayThreads(isBroker, config.memoryBytes);
}
