/** The methods that cluster nodes call on each other to serve an operator's request. */
import type { DescMethod } from '@bufbuild/protobuf';
import { AdminService } from '../../proto/gen/parley/admin/v1/admin_pb.ts';

export const NODE_METHODS: readonly DescMethod[] = [
  AdminService.method.getNode,
  AdminService.method.getFeatureLevel,
  AdminService.method.drainNode,
  AdminService.method.undrainNode,
  AdminService.method.transferShard,
  AdminService.method.getLogs,
  AdminService.method.stepLogMove,
  AdminService.method.stepSplit,
  AdminService.method.findDevices,
  AdminService.method.listSettings,
  AdminService.method.findHops,
  AdminService.method.listTroubles,
  AdminService.method.checkServices,
  AdminService.method.checkHealth,
  AdminService.method.getNodeHealth,
  AdminService.method.checkFiles,
  AdminService.method.listLosses,
  AdminService.method.readStoreProbe,
  AdminService.method.probeDependencies,
  AdminService.method.syncClusterMap,
  AdminService.method.getBackupStatus,
  AdminService.method.stepBackup,
];

export function findNodeMethod(name: string): DescMethod | undefined {
  return NODE_METHODS.find((method) => method.name === name);
}
