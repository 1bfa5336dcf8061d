/** The admin.v1 cluster handlers that are used when no local server is running. */
import { ParleyError } from '../core/errors.ts';
import type { Config } from '../platform/config/config-table.ts';
import type { ClusterHandlers, MemberHandlers } from './admin-service.ts';
import { clusterHint } from './local-nodes.ts';

export function noClusterHandlers({
  dataDir,
  clusterNodes,
}: Config): ClusterHandlers & MemberHandlers {
  const advice =
    clusterNodes.length === 0
      ? 'start the server'
      : 'start it, or run this command on a running cluster node';
  const refuse = (): Promise<never> =>
    Promise.reject(
      new ParleyError(
        'BACKEND_UNAVAILABLE',
        `no server is running on ${dataDir}: ${advice}${clusterHint(dataDir)}`,
      ),
    );
  return {
    getCluster: refuse,
    getNode: refuse,
    syncClusterMap: refuse,
    getFeatureLevel: refuse,
    rotateSigningKey: refuse,
    drainNode: refuse,
    undrainNode: refuse,
    transferShard: refuse,
    getLogs: refuse,
    moveLogs: refuse,
    stepLogMove: refuse,
    splitShards: refuse,
    stepSplit: refuse,
    findDevices: refuse,
    findHops: refuse,
    listTroubles: refuse,
    checkServices: refuse,
    checkHealth: refuse,
    getNodeHealth: refuse,
    checkFiles: refuse,
    listLosses: refuse,
    acceptLosses: refuse,
    readStoreProbe: refuse,
    probeDependencies: refuse,
    listSlowNodes: refuse,
    addNode: refuse,
    decommissionNode: refuse,
    removeNode: refuse,
  };
}
