/**
 * Lets a node start while its accounts database is unavailable. If the node has used the database at
 * PARLEY_POSTGRES_URL before, it starts without waiting for the database. Signed-in users can keep chatting, and only
 * requests that need account data are rejected until the database is back. A node still waits for the database if it is
 * starting for the first time or uses the embedded PostgreSQL.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { ParleyError, toParleyError, retryError } from '../../core/errors.ts';
import type { MetricSample } from '../../core/monitoring/observe.ts';
import { StandbyReads } from '../../platform/database/standby-reads.ts';
import type { ApplicationDirectory } from '../../services/accounts/applications/contract.ts';
import { AppUsers } from '../../services/accounts/identity/app-users/app-users.ts';
import type { RefreshResult, VerificationKeys } from '../../services/accounts/identity/contract.ts';
import { Identity, type IdentityService } from '../../services/accounts/identity/identity.ts';
import { SignIn, type SignInService } from '../../services/accounts/identity/sign-in/sign-in.ts';
import { startAccounts, type Accounts, type AccountsOptions } from './accounts.ts';
import { cacheApplications } from '../../services/accounts/access/application-cache.ts';
import { isWrongStore } from '../../services/recovery/ownership/wrong-store.ts';
import { ActiveUsers } from '../../services/accounts/access/active-users.ts';
import {
  writeCachedKeys,
  readCachedKeys,
  readCachedPrivateKeys,
  type KeyCacheOptions,
} from '../../services/accounts/access/key-cache.ts';
import { Database } from '../../platform/database/database.ts';
import { OutageMonitor } from '../../platform/database/outage-monitor.ts';
import { retryDatabaseJobs } from '../../platform/jobs/job.ts';
import { setDependencyLost } from '../../platform/system/dependency-state.ts';
import { OutageRefresh, queryLoggedState } from './outage-refresh.ts';

interface DeferredAccountsOptions extends AccountsOptions {
  readonly countNodes: () => number;
  readonly isAlone: () => boolean;
  /** Called with the start time when an outage of the open database starts, and with undefined when it ends. */
  readonly onOutage: (startMs: number | undefined) => void;
}

/** The maximum time that an unresponsive host can delay startup. */
const FIRST_MS_MAX = 5000;
const AGAIN_MS = 1000;

export class DeferredAccounts {
  readonly #options: DeferredAccountsOptions;
  readonly #isEmbedded: boolean;
  readonly #knownKeys: KeyCacheOptions;
  readonly #activeUsers = new ActiveUsers();
  /** The latest attempt to open the accounts database. */
  #opening: Promise<unknown> = Promise.resolve();
  #isStopped = false;
  #monitor: OutageMonitor | undefined;
  readonly #outageRefresh: OutageRefresh | undefined;
  #stopCaching: (() => void) | undefined;
  /** Shared by all of the node's pools. */
  readonly standbys: StandbyReads | undefined;
  /** Set while the accounts database is open. */
  opened: Accounts | undefined;
  /** Delegates to the accounts service once the database is open. Until then, all calls fail with BACKEND_UNAVAILABLE. */
  readonly identity: IdentityService = createDeferredProxy(Identity, () => this.opened?.identity);
  readonly database: Database = createDeferredProxy(Database, () => this.opened?.database);
  readonly signIn: SignInService = createDeferredProxy(SignIn, () => this.opened?.identity.signIn);
  readonly appUsers: AppUsers = createDeferredProxy(AppUsers, () => this.opened?.identity.appUsers);

  constructor(options: DeferredAccountsOptions) {
    const { config, keyWrap } = options;
    this.#options = {
      ...options,
      addsOutageClaims: config.outageRefresh === 'on',
      isRevokedInLog: async (session) => (await queryLoggedState(options, session)) === 'revoked',
    };
    this.#isEmbedded = config.postgresUrl.isEmpty();
    const url = config.postgresUrl.reveal();
    this.#knownKeys = { dataDir: config.dataDir, wrap: keyWrap, url };
    if (config.outageRefresh === 'on') {
      const cachedKeys = readCachedPrivateKeys(this.#knownKeys);
      const live = { opened: () => this.opened, probe: () => this.canCommit() };
      this.#outageRefresh = new OutageRefresh({ ...options, ...live, cachedKeys });
    }
    const standbyUrl = config.postgresStandbyUrl.reveal();
    if (!this.#isEmbedded && standbyUrl !== '')
      this.standbys = new StandbyReads(
        { primaryUrl: url, standbyUrl },
        options.log,
        options.countNodes,
      );
  }

  /** Resolves to the keys used to verify access tokens, once the accounts database is either open or known to be unavailable. */
  async start(): Promise<VerificationKeys> {
    const known = this.#isEmbedded ? undefined : readCachedKeys(this.#knownKeys);
    const { applications, log } = this.#options;
    if (!this.#isEmbedded)
      this.#stopCaching = cacheApplications(applications, this.#knownKeys, log);
    const first = this.#open();
    if (known === undefined) await first;
    else {
      const late = sleep(FIRST_MS_MAX, 'no response', { ref: false });
      const unavailable = await Promise.race([
        first.then(() => undefined, getTransientMessage),
        late,
      ]);
      if (unavailable !== undefined) {
        this.#options.log.warn(
          'the accounts database is unavailable: messaging continues, but sign-ins must wait',
          {
            cause: unavailable,
          },
        );
        setDependencyLost('database', true);
        void this.#retryOpen(first);
        return known;
      }
    }
    return this.identity.getVerificationKeys();
  }

  /** Saves the keys for a start during a database outage. */
  cacheKeys(keys: VerificationKeys, opened: Accounts | undefined = this.opened): void {
    const stored = this.#outageRefresh && opened?.identity.signingKeys.stored;
    if (!this.#isEmbedded && !this.#isStopped) writeCachedKeys(this.#knownKeys, keys, stored);
  }

  readonly refresh = (token: string, isCurrentOnly = false): Promise<RefreshResult> =>
    (this.#outageRefresh ?? this.identity).refresh(token, isCurrentOnly);

  async canCommit(): Promise<boolean> {
    return (await this.#monitor?.canCommit()) ?? false;
  }

  get applications(): ApplicationDirectory {
    return this.#options.applications;
  }

  requireOpen(): Accounts {
    if (this.opened !== undefined) return this.opened;
    throw new ParleyError(
      'BACKEND_UNAVAILABLE',
      'the accounts database is not ready: try again in a moment',
    );
  }

  async metrics(): Promise<readonly MetricSample[]> {
    if (this.opened === undefined) return [];
    const active = await this.#activeUsers.metrics({
      ...this.#options,
      database: this.opened.database,
    });
    return [...active, ...(this.standbys?.metrics() ?? [])];
  }

  /** Stops everything. PostgreSQL is stopped last, within the deadline. Idempotent. */
  async stop(postgresDeadlineMs?: number): Promise<void> {
    this.#isStopped = true;
    this.#stopCaching?.();
    this.#monitor?.stop();
    await Promise.all([this.standbys?.stop(), this.opened?.stop(postgresDeadlineMs)]);
    // If an attempt is still in flight, it will close anything that it opens.
    await Promise.race([this.#opening, sleep(postgresDeadlineMs ?? 0, undefined, { ref: false })]);
  }

  async #open(): Promise<void> {
    const opened = await startAccounts(this.#options, this.standbys);
    if (this.#isStopped) return opened.stop();
    try {
      this.cacheKeys(await opened.identity.getVerificationKeys(), opened);
    } catch (thrown) {
      // The next attempt opens another pool.
      await opened.stop();
      throw thrown;
    }
    this.opened = opened;
    this.#monitor = new OutageMonitor({
      target: opened.target,
      onChange: (outage) => this.#setOutage(outage),
    });
    this.#setOutage(undefined);
  }

  #setOutage(outage: { readonly startMs: number; readonly cause: string } | undefined): void {
    const { log, onOutage } = this.#options;
    setDependencyLost('database', outage !== undefined);
    onOutage(outage?.startMs);
    if (outage === undefined) return retryDatabaseJobs();
    this.#outageRefresh?.onOutage();
    log.warn('the accounts database cannot commit: check its primary and synchronous standbys', {
      cause: outage.cause,
    });
  }

  async #retryOpen(first: Promise<void>): Promise<void> {
    for (let attempt = first; !this.#isStopped; attempt = this.#open()) {
      const settled = attempt.then(
        () => true,
        () => false,
      );
      this.#opening = settled;
      const isOpen = await settled;
      if (isOpen) {
        this.#options.log.info('the accounts database is available again');
        return;
      }
      await sleep(AGAIN_MS, undefined, { ref: false });
    }
  }
}

/** Returns the message of a transient error. Rethrows permanent errors. */
function getTransientMessage(thrown: unknown): string {
  const error = toParleyError(thrown);
  if ((error.retryAfterMs ?? 0) === 0 || isWrongStore(thrown)) throw thrown;
  return error.message;
}

/** Forwards calls to a service that needs the accounts database. They fail with `message` while there is no service. */
export function createDeferredProxy<T extends object>(
  part: { readonly prototype: T },
  current: () => T | undefined,
  message = 'the accounts database is unavailable',
): T {
  const called =
    (name: string) =>
    async (...args: unknown[]): Promise<unknown> => {
      const opened = current();
      if (opened === undefined) throw retryError('BACKEND_UNAVAILABLE', message);
      // serveCalls has already checked that the method exists.
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion
      return Reflect.apply(Reflect.get(opened, name) as () => unknown, opened, args);
    };
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return new Proxy({} as T, {
    has: (_, name) => name in part.prototype,
    // The proxy must not look like a promise, or awaiting it would call `then`.
    get: (_, name) => (typeof name === 'symbol' || name === 'then' ? undefined : called(name)),
  });
}
