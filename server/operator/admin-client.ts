/**
 * The admin.v1 client for operator commands. It connects to the socket of the server that is using the data directory,
 * or of a node inside that directory. If no server is running, this process opens the accounts database itself and runs
 * the same handlers.
 */
import { readdirSync } from 'node:fs';
import { connect } from 'node:net';
import { Client, credentials, status, type ServiceError } from '@grpc/grpc-js';
import { getErrorCode, ParleyError, wrapError } from '../../core/errors.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { toRejection } from '../../gateways/grpc/grpc-calls.ts';
import type { OpenAdministration } from '../accounts/accounts.ts';
import {
  listConfigNames,
  getNonDefaultSettings,
  type ConfigOrigins,
} from '../../platform/config/config.ts';
import type { Config } from '../../platform/config/config-table.ts';
import { LiveSettings } from '../../admin/live-settings.ts';
import { REAL_CLOCK } from '../../platform/system/real-time.ts';
import { createAdminCalls, type AdminCalls } from '../../platform/service/admin-calls.ts';
import { AdminDispatcher } from '../../admin/admin-dispatcher.ts';
import { getAdminSocketPath } from '../../admin/admin-server.ts';
import { createAdminHandlers } from '../../admin/admin-service.ts';
import { noClusterHandlers } from '../../admin/no-cluster-handlers.ts';
import { callMethod, isUnknownMethod } from '../../cluster/links/admin-wire.ts';
import { clusterHint, listNodeDirectories } from '../../admin/local-nodes.ts';
import { getOperatorName, formatSystemUser } from '../../admin/operator-name.ts';
import { LocalAudit } from '../../admin/local-audit.ts';
import { getStoppedStatus } from '../../admin/server-status.ts';
import { withSocketPath } from '../../platform/data-directory/socket-path.ts';

const CALL_MS = 60_000;

/** `work` also receives the data directory of the running server, if there is one. */
export async function withAdmin<T>(
  config: Config,
  work: (calls: AdminCalls, dataDir?: string) => Promise<T>,
): Promise<T> {
  for (const dataDir of [config.dataDir, ...listNodeDirectories(config.dataDir)]) {
    const served = await withSocketPath(getAdminSocketPath(dataDir), async (path) =>
      (await isListening(path, config))
        ? { answer: await runOverSocket(path, (calls) => work(calls, dataDir)) }
        : undefined,
    );
    if (served !== undefined) return served.answer;
  }
  return runInProcess(config, work);
}

async function runOverSocket<T>(path: string, work: (calls: AdminCalls) => Promise<T>): Promise<T> {
  const client = new Client(`unix:${path}`, credentials.createInsecure());
  const calls = createAdminCalls((method, request) =>
    callMethod(client, method, request, {
      deadlineMs: CALL_MS,
      operator: getOperatorName(),
      noResponseError,
    }),
  );
  try {
    return await work(calls);
  } finally {
    client.close();
  }
}

async function runInProcess<T>(
  config: Config,
  work: (calls: AdminCalls) => Promise<T>,
): Promise<T> {
  let open: Promise<OpenAdministration> | undefined;
  // The accounts database is opened lazily, so that `parley status` does not start a database. If a server is running,
  // the database code is not even loaded.
  const accounts = (): Promise<OpenAdministration> => {
    assertExistingDirectory(config);
    open ??= import('../accounts/accounts.ts').then((module) => module.openAdministration(config));
    return open;
  };
  const administration = async (): Promise<OpenAdministration['administration']> =>
    (await accounts()).administration;
  const openStore = async (): Promise<OpenAdministration['audit']> => (await accounts()).audit;
  const audit = new LocalAudit({
    openStore,
    getOpenStore: () => (open === undefined ? undefined : openStore()),
    clock: REAL_CLOCK,
  });
  const live = new LiveSettings({ config, origins: inferOrigins(config), log: NOOP_LOGGER });
  const handlers = createAdminHandlers({
    administration,
    audit: openStore,
    settings: {
      live,
      store: async () => (await accounts()).settings,
      reload: async () => live.apply(await (await accounts()).settings.read()),
      clock: REAL_CLOCK,
    },
    status: () => getStoppedStatus(config),
    cluster: noClusterHandlers(config),
    members: noClusterHandlers(config),
    backups: () => undefined,
    webhookPrivate: undefined,
  });
  const dispatcher = new AdminDispatcher({ handlers, audit, administration, clock: REAL_CLOCK });
  const name = getOperatorName();
  const operator = { by: formatSystemUser(name), from: `node ${config.nodeId}`, name };
  const calls = createAdminCalls((method, request) =>
    dispatcher.handle(method, request, operator).catch((error: unknown) => {
      throw toRejection(error);
    }),
  );
  try {
    return await work(calls);
  } finally {
    await audit.flush();
    // The call that tried to open the accounts database has already reported this failure.
    await open?.then(
      (opened) => opened.close(),
      () => undefined,
    );
  }
}

/** Without a running server, we can only tell whether or not each value is the default. */
function inferOrigins(config: Config): ConfigOrigins {
  const set = getNonDefaultSettings(config);
  const origins = listConfigNames().map((name) => [
    name,
    set.has(name) ? 'environment' : 'default',
  ]);
  // Every name in the table has an origin.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return Object.fromEntries(origins) as ConfigOrigins;
}

/** If nothing is listening on the socket, it was left behind by a killed server. */
function isListening(path: string, config: Config): Promise<boolean> {
  return new Promise((done, fail) => {
    const socket = connect({ path });
    socket.on('connect', () => {
      socket.destroy();
      done(true);
    });
    socket.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'EACCES') fail(wrongOwnerError(config));
      else done(false);
    });
  });
}

function noResponseError(error: ServiceError | null): ParleyError {
  if (isUnknownMethod(error))
    return new ParleyError(
      'PROTOCOL_UNSUPPORTED',
      'the running server is a different version and does not support this command: restart it',
    );
  const cause =
    error?.code === status.DEADLINE_EXCEEDED
      ? `the server did not respond within ${CALL_MS / 1000} seconds`
      : "the server's response was interrupted";
  return wrapError(
    'BACKEND_UNAVAILABLE',
    `${cause}, so the outcome is unknown: check the result, then try again`,
    error,
  );
}

/** A mistyped path must not create a second, empty installation. */
function assertExistingDirectory(config: Config): void {
  if (!config.postgresUrl.isEmpty()) return;
  try {
    if (readdirSync(config.dataDir).includes('postgres')) return;
  } catch (error) {
    if (getErrorCode(error) === 'EACCES') throw wrongOwnerError(config);
  }
  throw new ParleyError(
    'BAD_FIELD',
    `${config.dataDir} is not an initialized data directory: start the server once, or specify its directory with --data-dir or PARLEY_DATA_DIR${clusterHint(config.dataDir)}`,
  );
}

function wrongOwnerError({ dataDir }: Config): ParleyError {
  return new ParleyError(
    'BAD_FIELD',
    `${dataDir} belongs to another user (EACCES): run this command as the user that runs the server, or as root`,
  );
}
