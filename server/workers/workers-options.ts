/** The components that a node passes to its services. */
import type { Logger } from '../../core/monitoring/observe.ts';
import type { Stores } from '../../api/store-client/stores.ts';
import type { ApplicationDirectory } from '../../services/accounts/applications/contract.ts';
import type { AuditLog, AuditStore } from '../../services/accounts/audit/contract.ts';
import type { IdentityService } from '../../services/accounts/identity/identity.ts';
import type { KeyWrap } from '../../services/accounts/identity/ports.ts';
import type { MediaService, MediaReader } from '../../services/media/media.ts';
import type { FileStore } from '../../services/media/ports.ts';
import type { AdminApi } from '../../admin/admin-api.ts';
import type { DeferredAccounts } from '../accounts/deferred-accounts.ts';
import type { Config } from '../../platform/config/config-table.ts';
import type { ClusterService } from '../../admin/cluster-service.ts';
import type { WorkProbe } from '../../platform/database/work-probe.ts';
import type { Cluster } from '../../platform/data-directory/cluster.ts';
import type { ProbedService } from '../../platform/outbound/probed-service.ts';

export interface WorkersOptions {
  readonly config: Config;
  readonly stores: Stores;
  /** Returns the number of rows that this node's store has appended, or 0 if the node does not have a store. */
  readonly getRowCount: () => Promise<number>;
  /** Undefined if this node does not serve clients. */
  readonly gateway: { getSendCounts(): Promise<readonly number[]> } | undefined;
  readonly cluster: Cluster;
  readonly identity: IdentityService;
  readonly applications: ApplicationDirectory;
  readonly accounts: DeferredAccounts;
  readonly keyWrap: KeyWrap;
  /** The secret from the key file. */
  readonly secret: Uint8Array;
  readonly files: MediaService & MediaReader;
  readonly fileStore: FileStore | undefined;
  readonly fileHealth: ProbedService | undefined;
  readonly admin: Pick<AdminApi, 'dispatch'>;
  readonly membership: { readonly nodes: readonly number[] };
  /** Queries each node about the users that it serves. */
  readonly nodes: Pick<ClusterService, 'getLiveConnections' | 'fetchHops' | 'broadcastHint'>;
  readonly audit: AuditLog & Pick<AuditStore, 'list'>;
  readonly probe: WorkProbe;
  readonly log: Logger;
}
