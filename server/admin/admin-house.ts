/**
 * Operators reach a node through the socket in its data directory, or over the HTTP port of nodes that serve clients.
 * Both paths lead to the same handler.
 */
import type { Logger } from '../../core/observe.ts';
import { ParleyError } from '../../core/errors.ts';
import type { OperatorCall, OperatorPort } from '../../gateways/ports.ts';
import type { AuditLog } from '../../services/audit/contract.ts';
import type { Accounts } from '../accounts/accounts.ts';
import { hasRole } from '../config/config.ts';
import type { Config } from '../config/config-table.ts';
import type { LateAccounts } from '../accounts/late-accounts.ts';
import type { NodeSettings } from '../live/node-settings.ts';
import { REAL_CLOCK } from '../../services/system/real-time.ts';
import { AdminDesk } from './admin-desk.ts';
import { AdminServer } from './admin-server.ts';
import { adminHandlers, type AdminServiceParts } from './admin-service.ts';
import type { ClusterService } from './cluster-service.ts';
import { systemUser } from './operator-name.ts';
import { Operators } from './operators.ts';
import { runningStatus, type NodeState } from './server-status.ts';

interface AdminHouseParts extends Pick<AdminServiceParts, 'members' | 'workers' | 'backups'> {
  readonly config: Config;
  readonly log: Logger;
  readonly audit: AuditLog;
  readonly cluster: ClusterService;
  readonly state: () => Promise<NodeState>;
  /** Returns undefined before the accounts are opened, and on nodes without accounts. */
  readonly accounts: () => LateAccounts | undefined;
  readonly settings: NodeSettings;
  readonly isStopping: () => boolean;
}

export class AdminHouse implements OperatorPort {
  readonly #parts: AdminHouseParts;
  readonly #desk: AdminDesk;
  readonly #server: AdminServer;
  readonly #operators: Operators;

  constructor(parts: AdminHouseParts) {
    const { config, cluster, members, workers, backups, log } = parts;
    this.#parts = parts;
    const hasAccounts = hasRole(config, 'gateway') || hasRole(config, 'worker');
    const administration = (): Accounts['administration'] => this.#accounts().administration;
    this.#desk = new AdminDesk({
      handlers: adminHandlers({
        administration: async () => administration(),
        audit: async () => this.#accounts().audit,
        settings: {
          live: parts.settings.live,
          store: async () => this.#accounts().settings,
          look: () => parts.settings.look(),
          clock: REAL_CLOCK,
        },
        status: async () => runningStatus(config, await parts.state(), cluster),
        cluster,
        members,
        workers,
        backups,
        webhookPrivate: config.webhookPrivate,
      }),
      audit: hasAccounts ? parts.audit : inLog(log),
      administration: async () => administration(),
      clock: REAL_CLOCK,
    });
    const from = `node ${config.nodeId}`;
    this.#server = new AdminServer(config.dataDir, (method, request, name) =>
      this.#desk.answer(method, request, { by: systemUser(name), from, name }),
    );
    this.#operators = new Operators({
      desk: this.#desk,
      identity: () => this.#accounts().identity,
      administration,
      clock: REAL_CLOCK,
    });
  }

  /** A failure is only logged, because operator commands can then open the accounts themselves. */
  async start(): Promise<void> {
    await this.#server.start().catch((error: unknown) => {
      const cause = String(error);
      this.#parts.log.warn('cannot open the admin socket', { cause });
    });
  }

  answerOperator(call: OperatorCall): Promise<Uint8Array> {
    return this.#operators.answerOperator(call);
  }

  /** Closes the socket. Idempotent. */
  stop(): Promise<void> {
    return this.#server.stop();
  }

  #accounts(): Accounts {
    const { config, accounts, isStopping } = this.#parts;
    if (!hasRole(config, 'gateway'))
      throw new ParleyError(
        'BAD_FIELD',
        'this node has no access to accounts: use a gateway node (parley node list)',
      );
    const known = accounts();
    if (known !== undefined && !isStopping()) return known.mustBeOpen();
    const what = isStopping() ? 'stopping' : 'starting';
    throw new ParleyError('BACKEND_UNAVAILABLE', `the server is ${what}: try again in a moment`);
  }
}

/** A broker-only node cannot reach the audit log, so it records operator actions in its own log. */
function inLog(log: Logger): AuditLog {
  const note: AuditLog['note'] = ({ act, by, about, outcome }) => {
    log.info('admin action', { act, by, about, outcome });
  };
  return {
    note,
    record: (act) => {
      note(act);
      return Promise.resolve('');
    },
  };
}
