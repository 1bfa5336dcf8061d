/**
 * The admin.v1 client for operator commands. It uses the socket of the server running on the data directory, or of a
 * node inside that directory. If there is none, this process opens the accounts itself and runs the same handlers.
 */
import { readdirSync } from 'node:fs';
import { connect } from 'node:net';
import { Client, credentials, type ServiceError } from '@grpc/grpc-js';
import { codeOf, ParleyError } from '../../core/errors.ts';
import { SILENT } from '../../core/observe.ts';
import { refusalOf } from '../../gateways/grpc/grpc-calls.ts';
import type { OpenAdministration } from '../accounts/accounts.ts';
import { configNames, settingsIn, type ConfigOrigins } from '../config/config.ts';
import type { Config } from '../config/config-table.ts';
import { LiveSettings } from '../live/live-settings.ts';
import { REAL_CLOCK } from '../../services/system/real-time.ts';
import { callsVia, type AdminCalls } from '../../services/admin/admin-calls.ts';
import { AdminDesk } from './admin-desk.ts';
import { adminSocketOf } from './admin-server.ts';
import { adminHandlers } from './admin-service.ts';
import { noCluster } from './cluster-service.ts';
import { callMethod, isUnknownMethod } from '../links/admin-wire.ts';
import { clusterHint, nodeDirectoriesIn } from './local-nodes.ts';
import { operatorName, systemUser } from './operator-name.ts';
import { OwnAudit } from './own-audit.ts';
import { stoppedStatus } from './server-status.ts';
import { withSocketPath } from './socket-path.ts';

const CALL_MS = 60_000;

export async function withAdmin<T>(
  config: Config,
  work: (calls: AdminCalls) => Promise<T>,
): Promise<T> {
  for (const dataDir of [config.dataDir, ...nodeDirectoriesIn(config.dataDir)]) {
    const served = await withSocketPath(adminSocketOf(dataDir), async (path) =>
      (await isServed(path, config)) ? { answer: await viaSocket(path, work) } : undefined,
    );
    if (served !== undefined) return served.answer;
  }
  return inThisProcess(config, work);
}

async function viaSocket<T>(path: string, work: (calls: AdminCalls) => Promise<T>): Promise<T> {
  const client = new Client(`unix:${path}`, credentials.createInsecure());
  const calls = callsVia((method, request) =>
    callMethod(client, method, request, { deadlineMs: CALL_MS, operator: operatorName(), silence }),
  );
  try {
    return await work(calls);
  } finally {
    client.close();
  }
}

async function inThisProcess<T>(
  config: Config,
  work: (calls: AdminCalls) => Promise<T>,
): Promise<T> {
  let open: Promise<OpenAdministration> | undefined;
  // The accounts are opened lazily, so `parley status` does not start a database, and the database code is not even
  // loaded if a server is running.
  const accounts = (): Promise<OpenAdministration> => {
    refuseNewDirectory(config);
    open ??= import('../accounts/accounts.ts').then((module) => module.openAdministration(config));
    return open;
  };
  const administration = async (): Promise<OpenAdministration['administration']> =>
    (await accounts()).administration;
  const store = async (): Promise<OpenAdministration['audit']> => (await accounts()).audit;
  const audit = new OwnAudit({
    store,
    opened: () => (open === undefined ? undefined : store()),
    clock: REAL_CLOCK,
  });
  const live = new LiveSettings({ config, origins: originsOf(config), log: SILENT });
  const handlers = adminHandlers({
    administration,
    audit: store,
    settings: {
      live,
      store: async () => (await accounts()).settings,
      look: async () => live.take(await (await accounts()).settings.read()),
      clock: REAL_CLOCK,
    },
    status: () => stoppedStatus(config),
    cluster: noCluster(config),
    members: noCluster(config),
    workers: () => undefined,
    backups: () => undefined,
    webhookPrivate: undefined,
  });
  const desk = new AdminDesk({ handlers, audit, administration, clock: REAL_CLOCK });
  const name = operatorName();
  const operator = { by: systemUser(name), from: `node ${config.nodeId}`, name };
  const calls = callsVia((method, request) =>
    desk.answer(method, request, operator).catch((error: unknown) => {
      throw refusalOf(error);
    }),
  );
  try {
    return await work(calls);
  } finally {
    await audit.end();
    // The call that needed the accounts has already reported this failure.
    await open?.then(
      (opened) => opened.close(),
      () => undefined,
    );
  }
}

/** Without a running server, we can only tell whether each value is the default. */
function originsOf(config: Config): ConfigOrigins {
  const set = settingsIn(config);
  const origins = configNames().map((name) => [name, set.has(name) ? 'environment' : 'default']);
  // Every name in the table has an origin.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return Object.fromEntries(origins) as ConfigOrigins;
}

/** If nothing is listening on the socket, it was left behind by a killed server. */
function isServed(path: string, config: Config): Promise<boolean> {
  return new Promise((done, fail) => {
    const socket = connect({ path });
    socket.on('connect', () => {
      socket.destroy();
      done(true);
    });
    socket.on('error', (error: NodeJS.ErrnoException) => {
      if (error.code === 'EACCES') fail(anothers(config));
      else done(false);
    });
  });
}

function silence(error: ServiceError | null): ParleyError {
  if (isUnknownMethod(error))
    return new ParleyError(
      'PROTOCOL_UNSUPPORTED',
      'the running server is a different version and does not support this command: restart it',
    );
  return new ParleyError(
    'BACKEND_UNAVAILABLE',
    "the server's response was interrupted, so the outcome is unknown: check the result, then try again",
    {},
    { cause: error },
  );
}

/** A mistyped path must not create a second, empty installation. */
function refuseNewDirectory(config: Config): void {
  if (!config.postgresUrl.isEmpty()) return;
  try {
    if (readdirSync(config.dataDir).includes('postgres')) return;
  } catch (error) {
    if (codeOf(error) === 'EACCES') throw anothers(config);
  }
  throw new ParleyError(
    'BAD_FIELD',
    `${config.dataDir} is not an initialized data directory: start the server once, or specify its directory with --data-dir or PARLEY_DATA_DIR${clusterHint(config.dataDir)}`,
  );
}

function anothers({ dataDir }: Config): ParleyError {
  return new ParleyError(
    'BAD_FIELD',
    `${dataDir} belongs to another user (EACCES): run this command as the user that runs the server, or as root`,
  );
}
