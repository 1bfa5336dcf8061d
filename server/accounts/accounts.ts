/**
 * A node's accounts subsystem: PostgreSQL (embedded, or the one at PARLEY_POSTGRES_URL), its schema, the password
 * threads and the identity service. They are started and stopped together.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { hex } from '../../core/bytes.ts';
import type { Clock } from '../../core/clock.ts';
import { ParleyError, toParleyError } from '../../core/errors.ts';
import { NOOP_LOGGER, type Logger } from '../../core/monitoring/observe.ts';
import { Tasks } from '../../core/concurrency/tasks.ts';
import { MINUTE } from '../../core/units.ts';
import type { Stores } from '../../api/store-client/stores.ts';
import type { NodeDirectory } from '../../services/accounts/applications/node-directory.ts';
import { ApplicationRegistry } from '../../services/accounts/applications/registry.ts';
import type { AuditWriter } from '../../services/accounts/audit/audit-writer.ts';
import type { AuditStore } from '../../services/accounts/audit/contract.ts';
import { ArgonPasswords } from '../../services/accounts/identity/passwords/argon-passwords.ts';
import type { DatabaseTarget } from '../../platform/database/database-target.ts';
import { PgSettings } from '../../platform/config/pg-settings.ts';
import { PgStores } from '../../services/accounts/identity/pg-stores.ts';
import { Administration } from '../../services/accounts/identity/users/administration.ts';
import {
  type ContactChange,
  type Revocation,
  ACCOUNT_CLEANUP_JOB,
} from '../../services/accounts/identity/contract.ts';
import { checkApplicationJwt } from '../../platform/config/jwt/jwt-settings.ts';
import { Identity } from '../../services/accounts/identity/identity.ts';
import type { KeyWrap, OnDisabled } from '../../services/accounts/identity/ports.ts';
import {
  ProviderChecks,
  type ProviderChecksOptions,
} from '../../services/accounts/identity/sign-in/sso/provider-checks.ts';
import type {
  ProviderFailure,
  SyncGroups,
} from '../../services/accounts/identity/sign-in/sso/provider.ts';
import { inspectDatabase } from '../../services/recovery/inventory/store-contents.ts';
import { UserGroupTable } from '../../services/team/user-groups/user-group-table.ts';
import { UserGroups } from '../../services/team/user-groups/user-groups.ts';
import { openKeyFile } from '../../storage-engine/key-file.ts';
import { identitySlice } from '../../platform/config/config-slices.ts';
import type { Config } from '../../platform/config/config-table.ts';
import type { ConfigOrigins } from '../../platform/config/config.ts';
import { prepareLongSessions } from '../../services/accounts/identity/sessions/long-sessions.ts';
import {
  createSessionWalk,
  SESSION_WALK_MS,
} from '../../services/accounts/identity/sessions/session-walk.ts';
import { readBuiltInJwt } from '../../platform/config/sign-in-settings.ts';
import { lockDataDirectory } from '../../platform/data-directory/data-directory.ts';
import {
  EmbeddedPostgres,
  findRunningPostgres,
  type PostgresConnection,
} from '../../platform/postgres/embedded-postgres.ts';
import { createSecretWrap, type SecretWrap } from '../../platform/data-directory/key-wrap.ts';
import { CLUSTER_FILE, readCluster } from '../../platform/data-directory/cluster.ts';
import {
  assertDatabaseSetting,
  checkDatabase,
  withDatabase,
} from '../../services/recovery/ownership/database-guard.ts';
import { ProviderGroups } from '../../services/accounts/access/provider-groups.ts';
import { REAL_CLOCK, REAL_RANDOM, REAL_TIMERS } from '../../platform/system/real-time.ts';
import {
  createJwtVerifiers,
  loadMailer,
  loadOidcProvider,
} from '../../services/accounts/access/sign-in-adapters.ts';
import { queryGroupInviteState } from './group-invite-state.ts';
import { readNodeShare } from '../../platform/config/node-share.ts';
import { getPoolSizes } from '../../platform/system/pool-sizes.ts';
import type { StandbyReads } from '../../platform/database/standby-reads.ts';
import { Job } from '../../platform/jobs/job.ts';
import { runEach } from '../../platform/jobs/run-each.ts';
import type { AdminAccounts } from '../../admin/contract.ts';
import type { SessionOutageOptions } from '../../services/accounts/identity/sessions/sessions.ts';
import { TABLES } from '../../services/service-list.ts';
import { endAbandonedLeases } from '../../platform/jobs/lease-records.ts';

export interface AccountsOptions extends SessionOutageOptions {
  readonly config: Config;
  readonly origins: Pick<ConfigOrigins, 'refreshTtlMs' | 'refreshTotalTtlMs'>;
  readonly keyWrap: KeyWrap;
  readonly clock: Clock;
  readonly log: Logger;
  readonly audit: AuditWriter;
  readonly applications: NodeDirectory;
  /** Called for each revocation once its row is durable. A missed revocation stays in `listPendingRevocations`. */
  readonly onRevoked?: (revocations: readonly Revocation[]) => void;
  readonly onDisabled?: OnDisabled;
  readonly onTokenRevoked?: (tokenId: string) => void;
  /** Propagates a contact change to the conversation log. */
  readonly propagateContact: (contact: ContactChange) => Promise<void>;
  /** Returns the conversation log, for groups that mirror an identity provider's groups. Undefined if it is not available yet. */
  readonly chats: () => Stores | undefined;
  /** Called before the first write. Rejects if the database or the file store belongs to another installation. */
  readonly checkStores?: (target: DatabaseTarget) => Promise<void>;
}

export interface Accounts extends AdminAccounts {
  readonly target: DatabaseTarget;
  readonly cipher: PgStores['cipher'];
  readonly applicationTable: PgStores['applications'];
  readonly sessionStore: PgStores['sessions'];
  readonly keyedRequests: PgStores['keyedRequests'];
  readonly serviceTokens: PgStores['serviceTokens'];
  /** The single sign-on provider, or undefined if none is configured. */
  readonly provider: { readonly failure: ProviderFailure | undefined } | undefined;
  readonly providerChecks: Pick<ProviderChecks, 'getStatus'> | undefined;
  /**
   * Stops all components. PostgreSQL is stopped last and must stop within the deadline (a few seconds by default).
   * Idempotent.
   */
  stop(postgresDeadlineMs?: number): Promise<void>;
}

const MAINTAIN_PERIOD_MS = 3_600_000;
/** The maximum number of emails in flight. Once the limit is reached, callers have to retry later. */
const MAILS_MAX = 50;
/** An unresponsive mail server must not delay shutdown. */
const MAILS_STOP_MS = 500;
/** Long enough to store a rotated refresh token, unless the provider hangs. */
const CHECKS_STOP_MS = 2_000;

export async function startAccounts(
  options: AccountsOptions,
  standbys?: StandbyReads,
): Promise<Accounts> {
  const { config, log } = options;
  const postgres = config.postgresUrl.isEmpty() ? createEmbedded(config, log) : undefined;
  let stores: PgStores | undefined;
  let passwords: ArgonPasswords | undefined;
  let userGroups: UserGroups | undefined;
  let maintenance: readonly Job[] = [];
  let providerChecks: ProviderChecks | undefined;
  const stopping = new AbortController();
  const mails = new Tasks({ max: MAILS_MAX, log });
  const groups = new ProviderGroups(options);
  const stop = async (postgresDeadlineMs?: number): Promise<void> => {
    for (const job of maintenance) void job.stop();
    await Promise.race([providerChecks?.job.stop(), sleep(CHECKS_STOP_MS, 0, { ref: false })]);
    userGroups?.stop();
    stopping.abort();
    await Promise.race([mails.stop(), sleep(MAILS_STOP_MS, undefined, { ref: false })]);
    await groups.stop();
    await passwords?.stop();
    await options.audit.stop();
    await stores?.stop();
    await postgres?.stop(postgresDeadlineMs);
  };
  try {
    const target = await openTarget(options, postgres);
    stores = new PgStores({
      ...{ target, standbys, declaredTables: TABLES },
      poolMax: config.postgresPoolMax,
      keyWrap: options.keyWrap,
      onDisabled: options.onDisabled,
      lastSeenStepMs: config.lastSeenStepMs,
    });
    const opened = stores;
    await opened.start();
    await endAbandonedLeases(opened.database, TABLES).catch((thrown: unknown) =>
      log.warn('interrupted jobs resume only when their leases expire', {
        cause: toParleyError(thrown).message,
      }),
    );
    await options.applications.open(opened.applications);
    options.audit.start(opened.audit);
    const { passwordThreads } = getPoolSizes(readNodeShare(config));
    passwords = createPasswordHasher(config, passwordThreads(config.passwordMemoryKib));
    userGroups = await startUserGroups(options, opened);
    const mailer = await loadMailer(config, log);
    const provider = await loadOidcProvider(config, log, options.clock);
    const syncGroups = createGroupSync(config, userGroups, groups);
    const identity = await Identity.open({
      ...{ ...options, stores, passwords, settings: identitySlice(config), mailer, provider },
      hasLongSessions: await prepareLongSessions(opened.database, options.origins),
      background: (name, work) => mails.run(name, work),
      appJwts: createJwtVerifiers(options, stopping.signal),
      getGroupInviteState: (code) => queryGroupInviteState(options, identity, opened, code),
      syncGroups,
    });
    const checked = { stores, syncGroups, accounts: identity.providerAccounts };
    providerChecks = provider && startProviderChecks(options, { ...checked, provider });
    maintenance = [createCleanupJob(opened, identity, options), createWalkJob(opened, options)];
    for (const job of maintenance) job.start();
    const administration = new Administration({
      ...{ stores, passwords, clock: options.clock },
      onRevoked: options.onRevoked ?? ((): void => undefined),
      onTokenRevoked: options.onTokenRevoked,
      clearFailures: (userId) => identity.clearFailures(userId),
      erasedMs: config.erasedMs,
      mailer,
      publicUrl: config.publicUrl,
      signupRules: config,
      getGroupInviteState: (code) => queryGroupInviteState(options, identity, opened, code),
      passwordsOff: config.passwords === 'off',
      ssoLink: provider === undefined ? '' : config.oidcLink,
    });
    return {
      ...{ target, identity, administration, provider },
      database: opened.database,
      cipher: opened.cipher,
      registry: createRegistry(options, opened),
      applicationTable: opened.applications,
      audit: opened.audit,
      settings: new PgSettings(opened.database),
      setup: opened.setup,
      userGroups,
      accountStore: opened.accounts,
      sessionStore: opened.sessions,
      keyedRequests: opened.keyedRequests,
      serviceTokens: opened.serviceTokens,
      providerChecks,
      stop,
    };
  } catch (thrown) {
    await stop();
    throw postgres === undefined ? withAdvice(toParleyError(thrown)) : thrown;
  }
}

async function openTarget(
  options: AccountsOptions,
  postgres: EmbeddedPostgres | undefined,
): Promise<DatabaseTarget> {
  const target =
    postgres === undefined ? externalTarget(options.config) : toTarget(await postgres.start());
  await options.checkStores?.(target);
  return target;
}

function startProviderChecks(
  options: AccountsOptions,
  checked: Pick<ProviderChecksOptions, 'provider' | 'accounts' | 'stores' | 'syncGroups'>,
): ProviderChecks {
  const checks = new ProviderChecks({
    ...options,
    ...checked,
    timers: REAL_TIMERS,
  });
  checks.job.start();
  return checks;
}

function createGroupSync(
  config: Config,
  userGroups: UserGroups,
  chats: ProviderGroups,
): SyncGroups {
  return async (userId, named, options) => {
    // Without a groups claim, every user would seem to have left every group.
    if (config.oidcGroupsClaim !== '')
      await userGroups.syncSsoGroups(userId, named, options?.isRepeat);
    await chats.sync(userId, named, options?.isRepeat);
  };
}

async function startUserGroups(options: AccountsOptions, stores: PgStores): Promise<UserGroups> {
  const { config, clock, audit, log } = options;
  const { database, cipher } = stores;
  const table = new UserGroupTable({ database, cipher, clock });
  const isEnabled = (): boolean => !config.featuresOff.includes('userGroups');
  const userGroups = new UserGroups({ table, isEnabled, audit, log });
  await userGroups.start();
  return userGroups;
}

function createRegistry(options: AccountsOptions, stores: PgStores): ApplicationRegistry {
  return new ApplicationRegistry({
    table: stores.applications,
    directory: options.applications,
    configuredJwt: readBuiltInJwt(options.config),
    checkJwt: (changed, others) => checkApplicationJwt(changed, others, options.log),
    allowsPrivateUrls: options.config.webhookPrivate === 'on',
    onTokenRevoked: options.onTokenRevoked,
    clock: options.clock,
  });
}

/** Returns the running accounts database, or undefined if none is running. */
export function findRunningDatabase(
  config: Config,
  isReady?: () => boolean,
): DatabaseTarget | undefined {
  if (!config.postgresUrl.isEmpty()) return { url: config.postgresUrl.reveal(), isReady };
  const connection = findRunningPostgres(config.dataDir);
  return connection === undefined ? undefined : toTarget(connection);
}

export interface OpenAdministration {
  readonly administration: Administration;
  readonly audit: AuditStore;
  readonly settings: PgSettings;
  close(): Promise<void>;
}

interface OpenDatabase {
  readonly target: DatabaseTarget;
  readonly close: () => Promise<void>;
}

/**
 * Opens the running accounts database. If there isn't one, starts the embedded database and keeps it running until this
 * handle is closed.
 */
export async function openAccountsDatabase(config: Config): Promise<OpenDatabase> {
  const running = findRunningDatabase(config);
  if (running !== undefined) return { target: running, close: () => Promise.resolve() };
  // Take the lock so that a server that starts in the meantime does not stop this PostgreSQL instance.
  const data = lockDataDirectory(config.dataDir);
  const started = new EmbeddedPostgres({ dataDir: config.dataDir });
  const close = async (): Promise<void> => {
    await started.stop();
    data.release();
  };
  try {
    return { target: toTarget(await started.start()), close };
  } catch (thrown) {
    await close();
    throw thrown;
  }
}

/**
 * Used by operator commands while no server is running. Sessions that are revoked this way are announced during the
 * server's next sweep or startup.
 */
export async function openAdministration(config: Config): Promise<OpenAdministration> {
  assertDatabaseSetting(config);
  const database = await openAccountsDatabase(config);
  try {
    const explained = config.postgresUrl.isEmpty() ? undefined : withAdvice;
    const open = await connectAdministration(config, database.target, explained);
    const close = async (): Promise<void> => {
      try {
        await open.close();
      } finally {
        await database.close();
      }
    };
    return { ...open, close };
  } catch (thrown) {
    await database.close();
    throw thrown;
  }
}

/** A command that wrote to a wrong database could make it look like the right one to the next server start. */
async function checkOffline(config: Config, target: DatabaseTarget): Promise<void> {
  if (!existsSync(join(config.dataDir, CLUSTER_FILE))) return;
  const wrap = createKeyWrap(config);
  const clusterId = hex(readCluster(config.dataDir, wrap).clusterId);
  await withDatabase(target, (database) => {
    // The embedded database cannot be inspected without the data directory's lock.
    const lacksEmbeddedAccounts = async (): Promise<boolean> =>
      (await inspectDatabase(database, wrap)) !== 'used';
    return checkDatabase({ config, clusterId, wrap, lacksEmbeddedAccounts }, database);
  });
}

/** Like `openAccountsDatabase`, but rejects a database that a server would refuse. */
export async function openOwnDatabase(config: Config): Promise<OpenDatabase> {
  assertDatabaseSetting(config);
  const database = await openAccountsDatabase(config);
  try {
    await checkOffline(config, database.target);
    return database;
  } catch (thrown) {
    await database.close();
    throw thrown;
  }
}

/** Returns the key wrapper that protects the account service's keys. The server must have been started at least once. */
function createKeyWrap({ keyFile }: Config): SecretWrap {
  return createSecretWrap(
    openKeyFile(keyFile, { isDataDirectoryNew: false, random: REAL_RANDOM }).secret,
  );
}

async function connectAdministration(
  config: Config,
  target: DatabaseTarget,
  explained: (error: ParleyError) => ParleyError = (error) => error,
): Promise<OpenAdministration> {
  const stores = new PgStores({
    target,
    declaredTables: TABLES,
    poolMax: 1,
    keyWrap: createKeyWrap(config),
  });
  const passwords = createPasswordHasher(config, 1);
  const close = async (): Promise<void> => {
    await passwords.stop();
    await stores.stop();
  };
  try {
    await checkOffline(config, target);
    await stores.start();
  } catch (thrown) {
    await close();
    throw explained(toParleyError(thrown));
  }
  const nothing = (): void => undefined;
  const administration = new Administration({
    stores,
    passwords,
    clock: REAL_CLOCK,
    onRevoked: nothing,
    clearFailures: nothing,
    erasedMs: config.erasedMs,
    mailer: await loadMailer(config, NOOP_LOGGER),
    publicUrl: config.publicUrl,
    passwordsOff: config.passwords === 'off',
    ssoLink: config.oidcIssuer === '' ? '' : config.oidcLink,
  });
  const { audit, database } = stores;
  return { administration, audit, settings: new PgSettings(database), close };
}

function createPasswordHasher(config: Config, threads: number): ArgonPasswords {
  const { passwordQueueMax, passwordMemoryKib } = config;
  return new ArgonPasswords({ threads, passwordQueueMax, memoryKib: passwordMemoryKib });
}

/** A startup error must identify which PostgreSQL server failed, without including the URL, which contains a password. */
function withAdvice(error: ParleyError): ParleyError {
  if (error.reason === 'CORRUPT_ENTRY' || error.message.includes('PARLEY_POSTGRES_URL'))
    return error;
  return new ParleyError(
    error.reason,
    `${error.message}: check that the PostgreSQL server at PARLEY_POSTGRES_URL is running and that the host, user, password and database are correct`,
    error.details,
    {
      cause: error,
      ...(error.retryAfterMs === undefined ? {} : { retryAfterMs: error.retryAfterMs }),
    },
  );
}

function createEmbedded(config: Config, log: Logger): EmbeddedPostgres {
  return new EmbeddedPostgres({
    dataDir: config.dataDir,
    onCreate: () => log.info('creating the accounts database'),
    onError: (problem) => log.error(problem.message, { part: 'postgres' }),
  });
}

function externalTarget(config: Config): DatabaseTarget {
  return { url: config.postgresUrl.reveal() };
}

function toTarget(connection: PostgresConnection): DatabaseTarget {
  return { ...connection, password: connection.password.reveal() };
}

function createCleanupJob(stores: PgStores, identity: Identity, options: AccountsOptions): Job {
  const { config, clock, log } = options;
  const steps = [
    () => identity.maintain(),
    () => stores.keyedRequests.prune(),
    () => stores.audit.prune(clock.nowMs() - config.auditMs),
  ];
  const timing = { timers: REAL_TIMERS, everyMs: MAINTAIN_PERIOD_MS, firstWait: Infinity };
  return new Job({
    ...ACCOUNT_CLEANUP_JOB,
    ...timing,
    log,
    run: () => runEach(steps, (step) => step()),
  });
}

function createWalkJob({ database }: PgStores, { config, clock, log }: AccountsOptions): Job {
  const walk = createSessionWalk({ database, config, clock }, TABLES);
  const timing = { timers: REAL_TIMERS, everyMs: SESSION_WALK_MS, firstWait: MINUTE };
  return new Job({ ...ACCOUNT_CLEANUP_JOB, ...timing, log, run: () => walk.step() });
}
