/** Checks every SSO user with the identity provider in the background (docs/decisions/0140-sso-follows-the-provider.md). */
import type { Clock, Timers } from '../../../../../core/clock.ts';
import { ParleyError } from '../../../../../core/errors.ts';
import type { Logger } from '../../../../../core/monitoring/observe.ts';
import { DAY, MINUTE } from '../../../../../core/units.ts';
import type { Config } from '../../../../../platform/config/config-table.ts';
import type { Job } from '../../../../../platform/jobs/job.ts';
import { QueueJob } from '../../../../../platform/jobs/queue-job.ts';
import type { CheckCounts, DueCheck, LockCause } from './pg-provider-links.ts';
import type { PgStores } from '../../pg-stores.ts';
import { PROVIDER_CHECK_JOB } from '../../contract.ts';
import type { AccountRow } from '../../ports.ts';
import type { ProviderAccounts } from './provider-accounts.ts';
import type { CheckedProvider, ProviderGrant, SyncGroups } from './provider.ts';

export interface ProviderChecksOptions {
  readonly provider: CheckedProvider;
  readonly accounts: ProviderAccounts;
  readonly stores: Pick<PgStores, 'accounts' | 'providerLinks'>;
  readonly syncGroups: SyncGroups;
  readonly config: Pick<Config, 'oidcCheckIntervalMs' | 'oidcSessionTtlMs'>;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

export const DEFAULT_SESSION_LIMIT_MS: number = 7 * DAY;
const CONCURRENCY = 8;
const POLL_MS = 10_000;
/** Later retries wait for the whole interval, so that an outage adds no load on the provider. */
const FIRST_RETRY_MS = 20_000;
/** How often the session limit is compared if the provider's checks are off. */
const LIMIT_INTERVAL_MS = 5 * MINUTE;

export class ProviderChecks {
  readonly job: Job;
  readonly #options: ProviderChecksOptions;
  readonly #intervalMs: number;

  constructor(options: ProviderChecksOptions) {
    const { config, stores, clock, timers, log } = options;
    this.#options = options;
    this.#intervalMs = config.oidcCheckIntervalMs || LIMIT_INTERVAL_MS;
    this.job = new QueueJob({
      ...{ ...PROVIDER_CHECK_JOB, clock, timers, log },
      everyMs: Math.min(POLL_MS, this.#intervalMs),
      concurrency: CONCURRENCY,
      getQueue: async () => stores.providerLinks.queue,
      work: (check) => this.run(check),
    });
  }

  getStatus(): Promise<CheckCounts> {
    return this.#options.stores.providerLinks.count();
  }

  async run(check: DueCheck): Promise<void> {
    const { stores, provider } = this.#options;
    const [row] = await stores.accounts.findAccounts([check.userId]);
    if (row === undefined) return;
    if (check.lockCause !== undefined) return this.#endAccess(check, row, check.lockCause);
    const { grant } = check;
    if (grant === undefined || !provider.canRenew(grant)) return this.#applyLimit(check, row);
    if (row.isSuspended) return check.reschedule(this.#intervalMs);
    return this.#renew(check, row, grant);
  }

  async #renew(check: DueCheck, row: AccountRow, grant: ProviderGrant): Promise<void> {
    const { provider, accounts, stores, syncGroups } = this.#options;
    const result = await provider.renew(grant, check);
    if (result.outcome === 'unavailable') return this.#retry(check, row, result.cause);
    if (result.outcome === 'rejected') return this.#endAccess(check, row, 'revoked');
    if (result.outcome === 'unknown') {
      await check.saveGrant(undefined);
      // The user may have been disabled, and the next sign-in restores the role.
      await accounts.withholdRole(row);
      return this.#applyLimit(check, row);
    }
    const { user } = result;
    if (user !== undefined && accounts.isRejected(user)) {
      // An absent claim may be a removal, but only the next sign-in can confirm it.
      await this.#endAccess(check, row, result.omitsGroups === true ? 'revoked' : 'rejected');
      return syncGroups(row.userId, []);
    }
    if (user !== undefined) {
      // A refresh may omit claims that a sign-in includes.
      const email = user.email || (await stores.providerLinks.findProfile(row.userId))?.email;
      await accounts.sync(row, { ...user, email: email ?? '' });
    }
    if (user?.groups !== undefined) await syncGroups(row.userId, user.groups, { isRepeat: true });
    return check.reschedule(this.#intervalMs);
  }

  /** An unknown error may be a rejection. If it persists while the provider is up, the session limit applies. */
  #retry(check: DueCheck, row: AccountRow, error: string): Promise<void> {
    return this.#getTimeLeftMs(check) > 0
      ? this.#fail(check, { error, isLimited: check.hasFailed })
      : this.#applyLimit(check, row);
  }

  #getTimeLeftMs({ limitedMs }: DueCheck): number {
    return (this.#options.config.oidcSessionTtlMs || DEFAULT_SESSION_LIMIT_MS) - limitedMs;
  }

  async #applyLimit(check: DueCheck, row: AccountRow): Promise<void> {
    const { provider } = this.#options;
    const leftMs = this.#getTimeLeftMs(check);
    if (leftMs > 0)
      return check.reschedule(Math.min(leftMs, this.#intervalMs), { isLimited: true });
    // During an outage, the user could not sign in again.
    const outage = await provider.findOutage();
    if (outage !== undefined) return this.#fail(check, { error: outage, isLimited: true });
    return this.#endAccess(check, row, 'expired');
  }

  /** The lock comes first, so that a concurrent sign-in sees it, and so that another node finishes after a crash. */
  async #endAccess(check: DueCheck, row: AccountRow, cause: LockCause): Promise<void> {
    await check.lock(cause);
    await this.#options.accounts.endAccess(row, cause);
    await check.finish();
  }

  async #fail(check: DueCheck, result: { error: string; isLimited?: boolean }): Promise<never> {
    const waitMs = Math.min(check.hasFailed ? Infinity : FIRST_RETRY_MS, this.#intervalMs);
    await check.reschedule(waitMs, result);
    throw new ParleyError(
      'BACKEND_UNAVAILABLE',
      `cannot use the identity provider: ${result.error}`,
    );
  }
}
