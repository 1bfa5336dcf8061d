/** The data that `parley status` shows, either for a running server or for a data directory whose server is not running. */
import { existsSync } from 'node:fs';
import type { Fields } from '../proto/codec.ts';
import type { ServerStatus } from '../proto/gen/parley/admin/v1/admin_pb.ts';
import type { Administration } from '../services/accounts/identity/users/administration.ts';
import { getAdvertisedRoles } from '../platform/config/config.ts';
import type { Config } from '../platform/config/config-table.ts';
import { findOwnerPid } from '../platform/data-directory/data-directory.ts';
import { readProgramVersion } from '../platform/system/version.ts';
import type { ClusterHandlers } from './admin-service.ts';
import { type DiskUsageCache, measureDiskUsage } from '../platform/system/disk-usage.ts';
import { clusterHint, listNodeDirectories } from './local-nodes.ts';

export interface WebSocketState {
  /** The WebSocket-only port, or 0 if there is none. */
  readonly port: number;
  /** Why uWebSockets.js does not serve that port, or '' if it does. */
  readonly whyNotUws: string;
  /** All client connections whose TLS is handled by Node, including HTTP connections. */
  readonly nodeTlsConnections: number;
  /** The limits that have rejected connections in the last 15 minutes. */
  readonly reachedLimits: readonly string[];
}

/** The state of a running node. */
export interface NodeState {
  readonly startTimeMs: number;
  /** Empty if the node is serving requests. */
  readonly notReady: readonly string[];
  readonly connections: number;
  /** Undefined unless the node serves clients. */
  readonly webSockets?: WebSocketState;
  /** Undefined until the node is listening on all of these addresses. */
  readonly addresses:
    | { readonly url: string; readonly webSocketUrl: string; readonly grpc: string }
    | undefined;
  /** Undefined until the accounts database is available. */
  readonly administration: Administration | undefined;
}

export async function getRunningStatus(
  config: Config,
  { addresses, administration, webSockets: _webSockets, ...state }: NodeState,
  { getCluster }: Pick<ClusterHandlers, 'getCluster'>,
  storage: { readonly disk: DiskUsageCache; readonly sumFileBytes: () => Promise<number> },
): Promise<Fields<ServerStatus>> {
  const { dataDir } = config;
  const [disk, users, { nodes }, storageUsedBytes] = await Promise.all([
    storage.disk.measure(),
    // If PostgreSQL is unavailable, just leave out the user count.
    administration?.countUsers().catch(() => undefined),
    config.clusterNodes.length === 0 ? { nodes: [] } : getCluster({}),
    storage.sumFileBytes().catch(() => undefined),
  ]);
  return {
    running: true,
    roles: getAdvertisedRoles(config),
    version: readProgramVersion(),
    processId: process.pid,
    ...state,
    ...addresses,
    users,
    dataDir,
    diskUsedBytes: disk.usedBytes,
    diskFreeBytes: disk.freeBytes,
    storageUsedBytes,
    storageBytesMax: config.mediaTotalBytesMax,
    nodes,
  };
}

export async function getStoppedStatus({ dataDir }: Config): Promise<Fields<ServerStatus>> {
  const { usedBytes, freeBytes } = await measureDiskUsage(dataDir);
  const user = findOwnerPid(dataDir);
  const [stoppedReason, why] = explainStopped(dataDir, user);
  return {
    running: false,
    stoppedReason,
    notReady: [why + clusterHint(dataDir)],
    version: readProgramVersion(),
    processId: user ?? 0,
    dataDir,
    diskUsedBytes: usedBytes,
    diskFreeBytes: freeBytes,
  };
}

function explainStopped(dataDir: string, user: number | undefined): [reason: string, why: string] {
  if (listNodeDirectories(dataDir).length > 0)
    return [
      'local-cluster',
      'this directory belongs to a local cluster ("parley cluster"), and none of its nodes is responding',
    ];
  if (user !== undefined)
    return [
      'unresponsive',
      `process ${user} is using this data directory but is not responding: it may be a server that is starting or stopping, or another command`,
    ];
  return existsSync(dataDir)
    ? ['no-server', 'no server is running on this data directory']
    : [
        'missing-directory',
        'this data directory does not exist; specify another with --data-dir or PARLEY_DATA_DIR',
      ];
}
