/** Gives backup and restore (services/backup) access to a node's data, whether or not a server is running on it. */
import type { BackupNode } from '../../services/backup/backup-node.ts';
import { Secret } from '../../services/system/secret.ts';
import { openAccountsDatabase } from '../accounts/accounts.ts';
import { withAdmin } from '../admin/admin-client.ts';
import { mustNameNoEngine, recoverNode } from '../cluster/recover.ts';
import type { Config } from '../config/config-table.ts';
import { hasRole } from '../config/config.ts';
import { programVersion } from '../monitoring/version.ts';
import { CLUSTER_FILE, readCluster } from '../storage/cluster.ts';
import { isUnused, takeDataDirectory } from '../storage/data-directory.ts';
import { secretWrap } from '../storage/key-wrap.ts';
import { recordUsedParts } from '../storage/used-parts.ts';
import { RestoredStore } from './restored-store.ts';

export function createBackupNode(config: Config): BackupNode {
  return {
    config,
    version: programVersion(),
    hasAccounts: !config.postgresUrl.isEmpty() || hasRole(config, 'gateway'),
    clusterFile: CLUSTER_FILE,
    at: (dataDir) => createBackupNode({ ...config, dataDir }),
    standaloneAt: (dataDir) =>
      createBackupNode({
        ...config,
        dataDir,
        clusterNodes: [],
        clusterGateways: [],
        postgresUrl: new Secret(''),
        roles: ['broker', 'gateway'],
        logLevel: 'error',
      }),
    withAdmin: (work) => withAdmin(config, work),
    takeDataDirectory: () => takeDataDirectory(config.dataDir),
    isUnused,
    readCluster: (secret) => readCluster(config.dataDir, secretWrap(secret)),
    openAccountsDatabase: () => openAccountsDatabase(config),
    mustNameNoEngine: () => mustNameNoEngine(config),
    recover: async (log) => {
      recordUsedParts(config.dataDir);
      await recoverNode(config, { isForced: true, survivors: [], log });
    },
    openStore: (log) => RestoredStore.open(config, log),
  };
}
