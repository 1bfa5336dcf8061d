/** The two steps of single sign-on: the redirect to the provider, and the provider's response. */
import { randomBytes } from 'node:crypto';
import { ParleyError } from '../../../../../core/errors.ts';
import type { Clock } from '../../../../../core/clock.ts';
import { MINUTE } from '../../../../../core/units.ts';
import type { Accounts } from '../../users/accounts.ts';
import type { PgStores } from '../../pg-stores.ts';
import type { Origin, SignInResult } from '../../contract.ts';
import type { BeginProviderRequest, ContinueRequest, ProviderPage } from '../contract.ts';
import type { ProviderAccounts } from './provider-accounts.ts';
import {
  OfflineAccessError,
  type PageOptions,
  type Provider,
  type ProviderIdentity,
  type SyncGroups,
} from './provider.ts';
import {
  APP_RETURN_URL,
  APP_STATE_PREFIX,
  checkReturnUrl,
  type RedirectRules,
} from '../redirects.ts';
import type { ProviderStep, Steps } from '../steps.ts';

export interface ProviderSignInOptions {
  readonly accounts: Accounts;
  readonly providerAccounts: ProviderAccounts;
  readonly stores: PgStores;
  readonly steps: Steps;
  readonly clock: Clock;
  /** Undefined if no provider is configured. */
  readonly provider: Provider | undefined;
  readonly syncGroups?: SyncGroups | undefined;
  readonly rules: RedirectRules & { readonly oidcCheckIntervalMs: number };
}

const SECRET_BYTES = 32;
const RETRY_MS = 5 * MINUTE;
/** The provider reports whole seconds, and its response takes up to a request's deadline to arrive. */
const AUTH_TIME_ERROR_MS = 5_000;

export class ProviderSignIn {
  readonly #options: ProviderSignInOptions;

  constructor(options: ProviderSignInOptions) {
    this.#options = options;
  }

  async begin(request: BeginProviderRequest, origin: Origin): Promise<ProviderPage> {
    const { steps, rules } = this.#options;
    const returnUrl = checkReturnUrl(request.returnUrl, rules);
    const provider = this.#requireProvider();
    const secrets = {
      state: (request.returnUrl === APP_RETURN_URL ? APP_STATE_PREFIX : '') + generateSecret(),
      nonce: generateSecret(),
      verifier: generateSecret(),
    };
    // An account chooser is less disruptive than a failed sign-in.
    const forcesLogin = request.reauthenticate === true || provider.hasOnlyAccountChooser === true;
    const options = {
      ...(await this.#takeRetry(origin)),
      ...(forcesLogin && { forcesLogin }),
    };
    const url = await provider.page(returnUrl, secrets, options);
    return { url, ticket: await steps.begin({ is: 'provider', returnUrl, secrets, options }) };
  }

  async complete(
    step: ProviderStep,
    request: ContinueRequest,
    origin: Origin,
  ): Promise<SignInResult> {
    const { steps, accounts, providerAccounts, stores, syncGroups, rules } = this.#options;
    // Consume the step before calling the provider, because the provider also only lets its response be redeemed once.
    await steps.complete(request.ticket);
    const user = await this.#redeem(step, request.returnedUrl, origin);
    const rejectedUserId = await providerAccounts.revokeIfRejected(user);
    if (rejectedUserId !== undefined) await syncGroups?.(rejectedUserId, []);
    const authTimeMs = await this.#requireLoginSinceSignOut(step, user, origin);
    const row = await providerAccounts.resolveAccount(user, request.inviteCode, origin);
    const waitMs = user.grant === undefined ? 0 : rules.oidcCheckIntervalMs;
    await stores.providerLinks.recordSignIn(row.userId, user.subject, user.grant, waitMs);
    // Sign in first, because that step rejects suspended accounts, which must not be added to any groups.
    const signedIn = await accounts.completeSignIn(row, request.device, authTimeMs);
    await stores.providerLinks.resumeScheduled(signedIn.tokens);
    if (user.groups !== undefined) await syncGroups?.(row.userId, user.groups);
    return signedIn;
  }

  async #redeem(
    step: ProviderStep,
    returnedUrl: string,
    origin: Origin,
  ): Promise<ProviderIdentity> {
    const returned = new URL(step.returnUrl);
    returned.search = extractQuery(returnedUrl);
    // A node that stores no options did not request offline access.
    const { options = { isOnline: true } } = step;
    try {
      return await this.#requireProvider().person(returned.href, step.secrets, options);
    } catch (thrown) {
      if (!(thrown instanceof OfflineAccessError)) throw thrown;
      return this.#requestRetry(origin, { ...options, isOnline: true }, thrown.message);
    }
  }

  /** The provider's own session outlasts a sign-out. Returns when the user entered credentials, or 0 if that is unknown. */
  async #requireLoginSinceSignOut(
    { options }: ProviderStep,
    user: ProviderIdentity,
    origin: Origin,
  ): Promise<number> {
    const { stores, clock } = this.#options;
    const isForced = options?.forcesLogin === true;
    const authTimeMs = user.authTimeMs ?? (isForced ? clock.nowMs() : 0);
    const signOutMs = (await stores.providerLinks.findSignOutTime(user.subject)) ?? -Infinity;
    if (authTimeMs > signOutMs + (isForced ? -AUTH_TIME_ERROR_MS : AUTH_TIME_ERROR_MS))
      return authTimeMs;
    const cause = 'you signed out, so the identity provider must verify your credentials';
    return this.#requestRetry(origin, { ...options, forcesLogin: true }, cause);
  }

  /** The user is unknown when a sign-in begins, so the options apply to the next attempt from the same address. */
  async #requestRetry(origin: Origin, options: PageOptions, cause: string): Promise<never> {
    const { stores, clock } = this.#options;
    await stores.signIn.insertStep(this.#getRetryKey(origin), options, clock.nowMs() + RETRY_MS);
    throw new ParleyError('STEP_EXPIRED', `${cause}: start the sign-in again`, {
      retry: options.forcesLogin === true ? 'reauthenticate' : 'begin',
    });
  }

  async #takeRetry(origin: Origin): Promise<PageOptions | undefined> {
    const { stores, clock } = this.#options;
    return stores.signIn.tryStep(this.#getRetryKey(origin), 1, clock.nowMs());
  }

  #getRetryKey({ address }: Origin): Uint8Array {
    return this.#options.stores.cipher.hash('provider retry', address);
  }

  #requireProvider(): Provider {
    const { provider } = this.#options;
    if (provider !== undefined) return provider;
    throw new ParleyError('FEATURE_DISABLED', 'single sign-on is not configured on this server', {
      feature: 'provider',
    });
  }
}

function generateSecret(): string {
  return randomBytes(SECRET_BYTES).toString('base64url');
}

/** The provider's response is in the query string, so the rest of the URL is ignored. */
function extractQuery(returnedUrl: string): string {
  const begin = returnedUrl.indexOf('?');
  return begin < 0 ? '' : (returnedUrl.slice(begin).split('#')[0] ?? '');
}
