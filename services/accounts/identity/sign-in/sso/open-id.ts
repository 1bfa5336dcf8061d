/**
 * An OpenID Connect provider, configured through discovery and used with PKCE, state and nonce. Startup does not
 * wait for the provider, and an outage does not affect users who are already signed in.
 */
import * as client from 'openid-client';
import type { Clock } from '../../../../../core/clock.ts';
import type { Diagnosis } from '../../../../../core/monitoring/diagnosis.ts';
import { toParleyError, ParleyError } from '../../../../../core/errors.ts';
import type { Logger } from '../../../../../core/monitoring/observe.ts';
import {
  OfflineAccessError,
  type CheckedProvider,
  type GrantStore,
  type PageOptions,
  type Provider,
  type ProviderFailure,
  type ProviderGrant,
  type ProviderIdentity,
  type ProviderSecrets,
  type Renewal,
} from './provider.ts';
import {
  hasProfile,
  isGoogle,
  mergeClaims,
  toProviderUser,
  type Claims,
  type ClaimSettings,
} from './open-id-claims.ts';
import {
  classifyRefreshError,
  diagnoseProviderError,
  isOfflineRefusal,
  isTokenEndpointOutage,
} from './open-id-errors.ts';
import { buildRequestParameters, offersOfflineAccess, SCOPE } from './open-id-request.ts';
import { outboundFetch } from '../../../../../platform/outbound/outbound-fetch.ts';

export interface OpenIdSettings extends ClaimSettings {
  readonly clientId: string;
  /** '' for a public client, which the provider identifies only by its redirect URLs. */
  readonly clientSecret: string;
  /** How to send the client secret in the token request: `basic` uses the Authorization header, and `post` uses the body. */
  readonly clientAuth: 'auto' | 'basic' | 'post';
  /** Neither requests nor uses refresh tokens. */
  readonly isOnline?: boolean;
  /** The deadline for each request, including the response body. */
  readonly deadlineMs?: number;
  readonly fetch?: client.CustomFetch;
}

type Step = 'page' | 'person';
type Tokens = client.TokenEndpointResponse & client.TokenEndpointResponseHelpers;

/** The deadline for one request. A sign-in takes several requests, and clients wait for 15 s. */
const REQUEST_MS = 4_000;
/** Renewals repeat the discovery this often, so that they rarely send a single-use token to a provider that hangs. */
const DISCOVERY_MS = 1_000;
/** Printable ASCII (RFC 6749 §A.11), short enough that a proxy in front of the provider will not reject it. */
const CODE = /^[ -~]{1,4096}$/;
/** Response parameters that belong to flows that this server never requests. */
const OTHER_FLOWS = ['response', 'id_token', 'token'];
/** The errors that providers return for an unknown or already used code (RFC 6749 §5.2). */
const BAD_CODE: ReadonlySet<string> = new Set(['invalid_grant', 'invalid_request']);

const fetchFromProvider: client.CustomFetch = (url, options) =>
  outboundFetch(url, options as RequestInit);

export class OpenIdProvider implements Provider, CheckedProvider {
  readonly #settings: OpenIdSettings;
  readonly #log: Logger;
  readonly #clock: Pick<Clock, 'nowMs'>;
  #cachedConfig: client.Configuration | undefined;
  #discoveredMs = -Infinity;
  #lastFailure: (ProviderFailure & { readonly step: Step }) | undefined;

  constructor(settings: OpenIdSettings, log: Logger, clock: Pick<Clock, 'nowMs'>) {
    this.#settings = settings;
    this.#log = log;
    this.#clock = clock;
  }

  get hasOnlyAccountChooser(): boolean {
    return isGoogle(this.#settings.issuer);
  }

  /** The latest failure, unless the failed step has succeeded since. */
  get failure(): ProviderFailure | undefined {
    return this.#lastFailure;
  }

  page(
    returnUrl: string,
    { state, nonce, verifier }: ProviderSecrets,
    options: PageOptions = {},
  ): Promise<string> {
    return this.#runStep('page', async () => {
      // Always fetch this first, so that we do not redirect the user to a provider that is down.
      const configuration = await this.#discover();
      const isOnline = !this.#isOffline(configuration, options);
      const server = configuration.serverMetadata();
      const url = client.buildAuthorizationUrl(configuration, {
        redirect_uri: returnUrl,
        ...buildRequestParameters(server, this.#settings.groupsClaim, { ...options, isOnline }),
        state,
        nonce,
        code_challenge: await client.calculatePKCECodeChallenge(verifier),
        code_challenge_method: 'S256',
      });
      return url.href;
    });
  }

  person(
    returnedUrl: string,
    secrets: ProviderSecrets,
    options: PageOptions = {},
  ): Promise<ProviderIdentity> {
    return this.#runStep('person', async () => {
      // Another node may have started this sign-in.
      const configuration = this.#cachedConfig ?? (await this.#discover());
      const returned = new URL(returnedUrl);
      const flaw = findCallbackProblem(
        returned.searchParams,
        secrets.state,
        configuration.serverMetadata(),
      );
      if (flaw !== undefined) throw this.#rejectCallback(flaw);
      const isOffline = this.#isOffline(configuration, options);
      const tokens = await client
        .authorizationCodeGrant(configuration, returned, {
          pkceCodeVerifier: secrets.verifier,
          expectedState: secrets.state,
          expectedNonce: secrets.nonce,
          idTokenExpected: true,
        })
        .catch((thrown: unknown) => {
          if (!isOffline || !isOfflineRefusal(thrown)) throw thrown;
          throw new OfflineAccessError('the identity provider refused offline access');
        });
      const claims = tokens.claims();
      if (claims === undefined)
        throw new ParleyError('NOT_ADMITTED', 'the identity provider returned no ID token');
      const authTimeMs = this.#readAuthTime(claims);
      const userInfo = await this.#fetchUserInfo(configuration, tokens, claims.sub);
      const user = toProviderUser(mergeClaims(claims, userInfo), this.#settings);
      if (user.groups === undefined)
        this.#log.warn('the identity provider omitted the groups of a user who has too many', {
          objectId: typeof claims['oid'] === 'string' ? claims['oid'] : claims.sub,
          fix: 'emit only the groups that are assigned to the application; until then, this user’s role and chat groups are not updated',
        });
      const grant = isOffline ? this.#toGrant(tokens, claims.sub) : undefined;
      const hasUserInfoGroups = this.#hasGroups(userInfo);
      return { ...user, authTimeMs, grant: grant && { ...grant, hasUserInfoGroups } };
    });
  }

  canRenew({ client: owner, expireTimeMs = Infinity }: ProviderGrant): boolean {
    const isLive = this.#clock.nowMs() + 2 * REQUEST_MS < expireTimeMs;
    return this.#settings.isOnline !== true && owner === this.#client && isLive;
  }

  async renew(grant: ProviderGrant, store: GrantStore): Promise<Renewal> {
    let configuration = this.#cachedConfig;
    let tokens: Tokens;
    try {
      if (configuration === undefined || this.#clock.nowMs() - this.#discoveredMs > DISCOVERY_MS)
        configuration = await this.#discover();
    } catch (thrown) {
      return toOutage(thrown);
    }
    const mayRotate = grant.isReusable !== true;
    if (mayRotate) await store.setInDoubt(true);
    try {
      tokens = await client.refreshTokenGrant(configuration, grant.refreshToken);
    } catch (thrown) {
      const kind = classifyRefreshError(thrown);
      if (kind === 'rejected' && mayRotate && store.isInDoubt) return { outcome: 'unknown' };
      if (kind === 'rejected' || kind === 'disabled') return { outcome: 'rejected' };
      if (kind === 'unused') await store.setInDoubt(store.isInDoubt);
      return toOutage(thrown);
    }
    const next = { ...grant, ...this.#toGrant(tokens, grant.sub) };
    next.isReusable = next.refreshToken === grant.refreshToken;
    await store.saveGrant(next);
    const idToken = tokens.claims();
    if (idToken !== undefined && idToken.sub !== grant.sub)
      return { outcome: 'unavailable', cause: 'the provider returned another user’s ID token' };
    if (idToken === undefined && configuration.serverMetadata().userinfo_endpoint === undefined)
      return { outcome: 'active', user: undefined };
    let userInfo: Claims;
    try {
      userInfo = await this.#fetchUserInfo(configuration, tokens, grant.sub);
    } catch (thrown) {
      return toOutage(thrown);
    }
    if (grant.hasUserInfoGroups !== true && this.#hasGroups(userInfo))
      await store.saveGrant({ ...next, hasUserInfoGroups: true });
    return this.#readRenewal(idToken ?? {}, userInfo, grant);
  }

  /**
   * Some providers omit an empty list of groups, so an absent claim is a removal if its source has responded in full. A
   * refresh need not return an ID token (OpenID Connect Core §12.2), which may be the only source.
   */
  #readRenewal(idToken: Claims, userInfo: Claims, grant: ProviderGrant): Renewal {
    const claims = mergeClaims(idToken, userInfo);
    const user = toProviderUser(claims, this.#settings);
    const isComplete =
      this.#hasGroups(claims) || hasProfile(idToken) || grant.hasUserInfoGroups === true;
    if (!isComplete) return { outcome: 'active', user: { ...user, groups: undefined } };
    const omitsGroups = this.#settings.groupsClaim !== '' && !this.#hasGroups(claims);
    return { outcome: 'active', user, ...(omitsGroups && { omitsGroups }) };
  }

  #hasGroups(claims: Claims): boolean {
    return claims[this.#settings.groupsClaim] !== undefined;
  }

  async #fetchUserInfo(
    configuration: client.Configuration,
    tokens: Tokens,
    sub: string,
  ): Promise<Claims> {
    if (configuration.serverMetadata().userinfo_endpoint === undefined) return {};
    return client.fetchUserInfo(configuration, tokens.access_token, sub);
  }

  /** Uses the age, because the clocks can differ. Google cannot be made to repeat a login, so its time is ignored. */
  #readAuthTime({ iat, auth_time: authTime }: client.IDToken): number | undefined {
    if (authTime === undefined || isGoogle(this.#settings.issuer)) return undefined;
    return this.#clock.nowMs() - Math.max(0, Math.round(iat - authTime)) * 1000;
  }

  #toGrant(tokens: Tokens, sub: string): ProviderGrant | undefined {
    const { refresh_token: refreshToken } = tokens;
    if (refreshToken === undefined) return undefined;
    const seconds = Number(tokens['refresh_expires_in'] ?? tokens['refresh_token_expires_in']);
    const expireTimeMs = seconds > 0 ? this.#clock.nowMs() + seconds * 1000 : undefined;
    return { refreshToken, client: this.#client, sub, expireTimeMs };
  }

  get #client(): string {
    return `${this.#settings.issuer} ${this.#settings.clientId}`;
  }

  #isOffline(configuration: client.Configuration, { isOnline }: PageOptions): boolean {
    const isWanted = isOnline !== true && this.#settings.isOnline !== true;
    return isWanted && offersOfflineAccess(configuration.serverMetadata());
  }

  /** Fetches the discovery document. Returns undefined on success. This does not test the client secret. */
  check(): Promise<Diagnosis | undefined> {
    return this.#discover().then(() => undefined, diagnoseProviderError);
  }

  /**
   * A provider authenticates the client before it rejects a grant. Neither grant is enough alone: a client may lack the
   * refresh grant, and Authentik returns `invalid_client` for a code without a registered redirect URI.
   */
  async findOutage(): Promise<string | undefined> {
    try {
      const configuration = await this.#discover();
      const probe = (grantType: string, parameter: string): Promise<unknown> =>
        client
          .genericGrantRequest(configuration, grantType, { [parameter]: 'parley-client-check' })
          .catch((thrown: unknown) => {
            if (isTokenEndpointOutage(thrown)) throw thrown;
          });
      await probe('refresh_token', 'refresh_token').catch(() =>
        probe('authorization_code', 'code'),
      );
      return undefined;
    } catch (thrown) {
      return toOutage(thrown).cause;
    }
  }

  async #runStep<T>(step: Step, request: () => Promise<T>): Promise<T> {
    try {
      const answer = await request();
      // A successful `page` step does not clear a failure of the next step, because only that step uses the client
      // secret.
      if (step === 'person' || this.#lastFailure?.step === 'page') this.#lastFailure = undefined;
      return answer;
    } catch (thrown) {
      throw thrown instanceof OfflineAccessError ? thrown : this.#toRejection(step, thrown);
    }
  }

  async #discover(): Promise<client.Configuration> {
    const { issuer, clientId, deadlineMs = REQUEST_MS, fetch = fetchFromProvider } = this.#settings;
    // The operator opted in to unencrypted HTTP by configuring an http: issuer URL.
    // oxlint-disable-next-line typescript/no-deprecated -- the library marks it deprecated only to make it stand out
    const execute = issuer.startsWith('http:') ? [client.allowInsecureRequests] : [];
    this.#cachedConfig = await client.discovery(
      new URL(issuer),
      clientId,
      undefined,
      selectClientAuth(this.#settings),
      { timeout: deadlineMs / 1000, execute, [client.customFetch]: fetch },
    );
    this.#discoveredMs = this.#clock.nowMs();
    return this.#cachedConfig;
  }

  /** The details are logged for the operator. The user-facing error only explains what to do next. */
  #toRejection(step: Step, thrown: unknown): ParleyError {
    if (thrown instanceof ParleyError) return thrown;
    // Log at `info` level only, because anyone can put this error in the callback URL.
    if (thrown instanceof client.AuthorizationResponseError && thrown.error === 'invalid_scope')
      this.#log.info('a sign-in returned from the identity provider with invalid_scope', {
        fix: `allow this client the scopes ${SCOPE} and, if the provider has it, the scope named by PARLEY_OIDC_GROUPS_CLAIM`,
      });
    if (thrown instanceof client.AuthorizationResponseError)
      return new ParleyError(
        'NOT_ADMITTED',
        `the identity provider denied the sign-in: ${thrown.error}`,
        { provider: thrown.error },
        { cause: thrown },
      );
    const { cause, fix } = diagnoseProviderError(thrown);
    if (thrown instanceof client.ResponseBodyError && BAD_CODE.has(thrown.error))
      return this.#rejectCallback(cause);
    this.#lastFailure = { step, cause, timeMs: this.#clock.nowMs() };
    this.#log.warn('cannot use the identity provider (PARLEY_OIDC_ISSUER)', { cause, fix });
    return new ParleyError(
      'BACKEND_UNAVAILABLE',
      'the identity provider is temporarily unavailable',
      {},
      { cause: toParleyError(thrown), retryAfterMs: 5_000 },
    );
  }

  /** Anyone can send arbitrary callback parameters, so this does not count as a provider failure. */
  #rejectCallback(cause: string): ParleyError {
    this.#log.info('a sign-in returned from the identity provider with an invalid response', {
      cause,
    });
    return new ParleyError(
      'STEP_EXPIRED',
      'the identity provider’s response has expired or belongs to another sign-in: start again',
    );
  }
}

/** Omits the provider's description, which can name the user and differ for every request. */
function toOutage(thrown: unknown): Extract<Renewal, { outcome: 'unavailable' }> {
  const cause =
    thrown instanceof client.ResponseBodyError
      ? `the provider returned ${thrown.error}`
      : diagnoseProviderError(thrown).cause;
  return { outcome: 'unavailable', cause };
}

/**
 * Returns the reason why this is not a valid response to the sign-in, or undefined if it looks valid. The library
 * performs the same checks, but its errors are indistinguishable from a misbehaving provider.
 */
function findCallbackProblem(
  answer: URLSearchParams,
  state: string,
  server: client.ServerMetadata,
): string | undefined {
  const names = [...answer.keys()];
  if (new Set(names).size < names.length) return 'a parameter is duplicated';
  if (OTHER_FLOWS.some((name) => answer.has(name))) return 'the response belongs to another flow';
  if (answer.get('state') !== state) return 'the state does not match this sign-in';
  const isNamed = answer.has('iss') || server.authorization_response_iss_parameter_supported;
  if (isNamed && answer.get('iss') !== server.issuer) return 'the issuer is missing or incorrect';
  return answer.get('error') || CODE.test(answer.get('code') ?? '')
    ? undefined
    : 'the code is missing';
}

/**
 * `auto` uses the header, which is the default in the spec (OpenID Connect Core §9), unless the provider only supports
 * the body.
 */
function selectClientAuth({
  clientId,
  clientSecret,
  clientAuth,
}: OpenIdSettings): client.ClientAuth {
  if (clientSecret === '') return client.None();
  const credentials = btoa(`${escapeCredential(clientId)}:${escapeCredential(clientSecret)}`);
  return (server, metadata, body, headers) => {
    const methods = server.token_endpoint_auth_methods_supported ?? ['client_secret_basic'];
    if (clientAuth === 'auto' ? methods.includes('client_secret_basic') : clientAuth === 'basic')
      headers.set('authorization', `Basic ${credentials}`);
    else client.ClientSecretPost(clientSecret)(server, metadata, body, headers);
  };
}

/**
 * RFC 6749 §2.3.1 requires both parts of the header to be form-encoded, but Google does not decode them, and the
 * library escapes even `-`, `.` and `_`. Escaping only the ambiguous characters works whether or not the provider
 * decodes them.
 */
function escapeCredential(text: string): string {
  return text.replaceAll(/[%+:]|[^ -~]/gu, encodeURIComponent).replaceAll(' ', '+');
}
