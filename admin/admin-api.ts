/**
 * Operators can reach a node through the socket in its data directory or, if the node serves clients, over its HTTP
 * port. Both paths lead to the same handler.
 */
import type { Logger } from '../core/monitoring/observe.ts';
import { ParleyError } from '../core/errors.ts';
import type { OperatorCall, OperatorPort } from '../api/routines/ports.ts';
import type { AuditLog } from '../services/accounts/audit/contract.ts';
import { hasRole } from '../platform/config/config.ts';
import type { Config } from '../platform/config/config-table.ts';
import { REAL_CLOCK } from '../platform/system/real-time.ts';
import { AdminDispatcher } from './admin-dispatcher.ts';
import { AdminServer } from './admin-server.ts';
import { createAdminHandlers, type AdminServiceOptions } from './admin-service.ts';
import type { ClusterService } from './cluster-service.ts';
import { formatSystemUser } from './operator-name.ts';
import { OperatorAuthorizer } from './operator-authorizer.ts';
import { SetupService } from './setup-service.ts';
import { getRunningStatus, type NodeState } from './server-status.ts';
import {
  sumFileBytes,
  sumStoredBytes,
  type StorageScope,
} from '../services/media/storage-usage.ts';
import type { AdminAccounts, AdminSettings } from './contract.ts';
import { getFileDirectory } from '../platform/config/media-settings.ts';
import { DiskUsageCache } from '../platform/system/disk-usage.ts';

interface AdminApiOptions
  extends Required<Pick<AdminServiceOptions, 'members' | 'workers' | 'backups'>> {
  readonly config: Config;
  readonly log: Logger;
  readonly audit: AuditLog;
  readonly cluster: ClusterService;
  readonly state: () => Promise<NodeState>;
  /** Returns undefined until the accounts database has been opened, and on nodes that do not use it. */
  readonly accounts: () => { requireOpen(): AdminAccounts } | undefined;
  readonly settings: AdminSettings;
  readonly isStopping: () => boolean;
}

export class AdminApi implements OperatorPort {
  readonly setup: SetupService;
  readonly #options: AdminApiOptions;
  readonly #dispatcher: AdminDispatcher;
  readonly #server: AdminServer;
  readonly #operators: OperatorAuthorizer;

  constructor(options: AdminApiOptions) {
    const { config, cluster, members, workers, backups, log } = options;
    this.#options = options;
    const hasAccounts = hasRole(config, 'gateway') || hasRole(config, 'worker');
    const administration = (): AdminAccounts['administration'] =>
      this.#requireAccounts().administration;
    const sumFiles = async (scope: StorageScope): Promise<number> =>
      sumFileBytes(this.#requireAccounts().database, scope);
    const files = {
      path: getFileDirectory(config),
      sumBytes: async () => sumStoredBytes(this.#requireAccounts().database),
    };
    // With S3, the directory can hold only leftovers.
    const recorded = config.mediaS3Url.isEmpty() ? files : undefined;
    const disk = new DiskUsageCache(config.dataDir, REAL_CLOCK, recorded);
    const storage = { disk, sumFileBytes: () => sumFiles('server') };
    this.setup = new SetupService({
      ...options,
      accounts: () => this.#requireAccounts(),
      clock: REAL_CLOCK,
    });
    this.#dispatcher = new AdminDispatcher({
      handlers: createAdminHandlers({
        administration: async () => administration(),
        audit: async () => this.#requireAccounts().audit,
        settings: {
          live: options.settings.live,
          store: async () => this.#requireAccounts().settings,
          reload: () => options.settings.reload(),
          clock: REAL_CLOCK,
        },
        status: async () => getRunningStatus(config, await options.state(), cluster, storage),
        sumFileBytes: sumFiles,
        cluster,
        members,
        workers,
        backups,
        registry: () => this.#requireAccounts().registry,
        workspace: this.setup,
        userGroups: () => this.#requireAccounts(),
        webhookPrivate: config.webhookPrivate,
      }),
      findAuthor: async (conversationId, sequence) =>
        workers?.conversations?.moderation.findAuthor(conversationId, sequence),
      audit: hasAccounts ? options.audit : createLoggerAudit(log),
      administration: async () => administration(),
      clock: REAL_CLOCK,
    });
    const from = `node ${config.nodeId}`;
    this.#server = new AdminServer(config.dataDir, (method, request, name) =>
      this.#dispatcher.handle(method, request, { by: formatSystemUser(name), from, name }),
    );
    this.#operators = new OperatorAuthorizer({
      desk: this.#dispatcher,
      identity: () => this.#requireAccounts().identity,
      administration,
    });
  }

  /** Failures are only logged, because operator commands can fall back to opening the accounts database themselves. */
  async start(): Promise<void> {
    await this.#server.start().catch((error: unknown) => {
      const cause = String(error);
      this.#options.log.warn('cannot open the admin socket', { cause });
    });
  }

  handleOperatorCall(call: OperatorCall): Promise<Uint8Array> {
    return this.#operators.handleOperatorCall(call);
  }

  authorizeOperatorCall(call: Omit<OperatorCall, 'request'>): Promise<void> {
    return this.#operators.authorizeOperatorCall(call);
  }

  /** Runs and audits a call that the server makes itself. */
  readonly dispatch: AdminDispatcher['handle'] = (...call) => this.#dispatcher.handle(...call);

  /** Closes the socket. Idempotent. */
  stop(): Promise<void> {
    return this.#server.stop();
  }

  #requireAccounts(): AdminAccounts {
    const { config, accounts, isStopping } = this.#options;
    if (!hasRole(config, 'gateway'))
      throw new ParleyError(
        'BAD_FIELD',
        'this node has no access to accounts: use a gateway node (parley node list)',
      );
    const known = accounts();
    if (known !== undefined && !isStopping()) return known.requireOpen();
    const what = isStopping() ? 'stopping' : 'starting';
    throw new ParleyError('BACKEND_UNAVAILABLE', `the server is ${what}: try again in a moment`);
  }
}

/** A broker-only node cannot reach the audit log, so it records operator actions in its own log. */
function createLoggerAudit(log: Logger): AuditLog {
  const enqueue: AuditLog['enqueue'] = ({ act, by, about, outcome }) => {
    log.info('admin action', { act, by, about, outcome });
  };
  return {
    enqueue,
    record: (act) => {
      enqueue(act);
      return Promise.resolve('');
    },
  };
}
