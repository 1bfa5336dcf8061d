/**
 * The one path by which every transport admits a request: authenticate, authorize, rate-limit, and only then read and
 * decode the body. The method's handler validates and runs the request. A denied request counts toward the rate limit
 * too, so a caller who is over the limit gets RATE_LIMITED instead of the denial.
 */
import { BUILT_IN, type ApplicationId } from '../../core/rules/application.ts';
import type { Clock } from '../../core/clock.ts';
import { ParleyError } from '../../core/errors.ts';
import { invariant } from '../../core/invariant.ts';
import { countDecodedElements } from '../codecs/decode-request.ts';
import type { Caller, CallerContext } from '../methods/caller.ts';
import {
  authorizeApplicationToken,
  authorizeCall,
  renewalError,
  tokenExpiredError,
} from '../roles/authorize.ts';
import type { AnyMethodName } from '../methods/method-names.ts';
import { isTokenRenewal, METHOD_RULES, type MethodRule } from '../methods/method-table.ts';
import type {
  HookVerifier,
  ServerApiCall,
  ServerApiPort,
  TokenVerifier,
} from '../routines/ports.ts';
import type { NodeActivity } from './node-activity.ts';
import type { RateLimits } from './rate-limits.ts';
import { requireGranted, toCounterKey, WINDOW_MS } from './request-rate.ts';
import { isServiceToken, ServiceTokens, toRateKey, type TokenLookup } from './service-tokens.ts';
import {
  ANONYMOUS_SMALL_BYTES,
  computeRequestCost,
  computeResponseCost,
  toReadAccount,
  type WorkBudget,
} from './work-budget.ts';
import type { GatewayContext } from '../methods/contract.ts';
import { getCallerApplication, isConfined, workspaceOnlyError } from '../roles/confinement.ts';
import type { CountedRequest } from './application-rate.ts';
import type { ApplicationWorkPort } from './application-work.ts';
import { EventReaders } from './event-readers.ts';

/** The facts that a transport has before it reads the body. */
export interface Peer {
  /** Empty if the request has none. */
  readonly token: string;
  readonly address: string;
  /** True if the request came directly from the server's own machine. */
  readonly isLocal?: boolean;
  /** The size of the body, if the request declares it. */
  readonly bytes?: number | undefined;
  /** Receives the RateLimit response headers. */
  readonly headers?: Map<string, string>;
  /** Calls back once the request has ended or its client has disconnected. */
  readonly onFinished?: (done: () => void) => void;
}

/** A row of the method table, or the equivalent for an endpoint that has none. */
export interface Policy extends Pick<MethodRule, 'callers' | 'rate'> {
  readonly name?: AnyMethodName;
  readonly isRead?: boolean;
  /** An additional check, which must not need the body. */
  readonly authorize?: (context: CallerContext) => void | Promise<void>;
}

export interface Admitted extends CallerContext {
  /** The scopes of a service token. */
  readonly scopes?: readonly string[];
  /** The application of a service token. */
  readonly application?: ApplicationId;
  /** Set if the transport charges the application's work budget. The server-side API charges its own calls. */
  readonly isCharged?: boolean;
  /** Set for a poll of undeclared size, which has its own work budget. gRPC clients never declare a size. */
  readonly isUnsizedPoll?: boolean;
}

export interface AdmissionOptions {
  readonly verifyToken: TokenLookup;
  readonly serverApi: ServerApiPort;
  readonly rates: Pick<RateLimits, 'tokens' | 'requests'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** Fails with RATE_LIMITED if the application is over its limit. */
  readonly countApplication: (
    application: ApplicationId,
    request?: CountedRequest,
  ) => void | Promise<void>;
  readonly applicationWork: ApplicationWorkPort;
  /** Absent on the gRPC port, which serves only backends. */
  readonly users?: {
    readonly verifier: TokenVerifier & HookVerifier;
    readonly context: Pick<GatewayContext, 'features' | 'getPolicy'>;
    readonly work: WorkBudget;
    readonly activity?: NodeActivity | undefined;
    readonly onCaller: (caller: Caller) => void;
  };
}

type Hook = Awaited<ReturnType<HookVerifier['verifyHook']>>;

export const ANONYMOUS: Policy = { callers: 'all', rate: 'requests' };
/** Also accepts a token in its grace period. */
export const SIGNED_IN: Policy = { callers: 'signed-in', rate: 'requests' };

export class Admission {
  readonly #options: AdmissionOptions;
  readonly #services: ServiceTokens;
  readonly #readers = new EventReaders();

  constructor(options: AdmissionOptions) {
    this.#options = options;
    this.#services = new ServiceTokens(
      options.verifyToken,
      options.rates.tokens,
      options.serverApi,
    );
  }

  /** Resolves once the transport may read the body. */
  admit(policy: Policy, peer: Peer): Promise<Admitted> {
    const { callers } = policy;
    if (callers === 'itself') return this.#admitSession(policy, peer);
    const servesUsers = this.#options.users !== undefined;
    if (
      callers === 'backends' ||
      (callers === 'services' && (!servesUsers || isServiceToken(peer.token)))
    )
      return this.#admitService(policy, peer);
    return this.#admitClient(policy, peer);
  }

  /** Admits a user to an endpoint outside chat, which a token in its grace period cannot use. */
  async admitUser(peer: Peer): Promise<Caller> {
    const { caller } = await this.admit(SIGNED_IN, peer);
    if (caller === undefined) throw tokenExpiredError();
    if (caller.isInGrace === true) throw renewalError(caller);
    return caller;
  }

  /** Guards a workspace endpoint that has no row in the method table. */
  requireUnconfined(caller: Caller, endpoint: string): void {
    if (isConfined(caller, this.#users.context)) throw workspaceOnlyError(endpoint);
  }

  /** A group's webhooks share one rate limit, because its owners can create up to fifty. */
  async admitHook(peer: Peer, authorize: (hook: Hook) => Promise<void>): Promise<Hook> {
    const { verifier, work } = this.#users;
    const hook = await this.#options.rates.tokens.verify(peer, (secret) =>
      verifier.verifyHook(secret),
    );
    this.count(peer, hook.conversationId);
    await authorize(hook);
    await work.waitForTurn(hook.caller.userId);
    this.#users.activity?.recordClient();
    return hook;
  }

  /** Verifies a signed link. An invalid link is counted as a failed token attempt, but a valid link is always accepted. */
  admitSignedLink<T>({ address }: Pick<Peer, 'address'>, check: () => Promise<T>): Promise<T> {
    return this.#options.rates.tokens.verify({ token: '', address }, check);
  }

  /** Rejects if the token of an open stream no longer allows the method. */
  recheck(rule: MethodRule, token: string): Promise<void> {
    return this.#services.recheck(rule, token);
  }

  /** Runs `decode`, and charges the caller's work budget for the body even if it is invalid. */
  meter<T>(context: CallerContext, bytes: number, decode: () => T): T {
    const before = countDecodedElements();
    try {
      return decode();
    } finally {
      this.#charge(context, computeRequestCost(bytes, countDecodedElements() - before));
    }
  }

  /** Runs `encode`, and charges for the elements that it converts. */
  meterResponse<T>(context: CallerContext, encode: () => T): T {
    const before = countDecodedElements();
    const encoded = encode();
    this.#chargeOutput(context, computeResponseCost(0, countDecodedElements() - before));
    return encoded;
  }

  chargeResponse(context: CallerContext, bytes: number): void {
    this.#chargeOutput(context, computeResponseCost(bytes, 0));
  }

  /** Runs an admitted call. If the API finds the token revoked, `admit` rejects the token from then on. */
  handleServerCall(call: ServerApiCall): ReturnType<ServerApiPort['handleServerCall']> {
    const { rates, serverApi } = this.#options;
    const attempt = { token: call.serviceToken, address: call.address };
    return rates.tokens.verify(attempt, () => serverApi.handleServerCall(call));
  }

  /** Counts one request toward the per-minute limit of `key`. Throws RATE_LIMITED. */
  count({ headers }: Pick<Peer, 'headers'>, key: string): void {
    const { rates, clock } = this.#options;
    const { quota } = rates.requests;
    if (quota === Infinity) return;
    const decision = rates.requests.take(key, clock.monotonicMs());
    const seconds = Math.max(1, Math.ceil(decision.resetMs / 1000));
    headers?.set('ratelimit-policy', `"user";q=${quota};w=${WINDOW_MS / 1000}`);
    headers?.set('ratelimit', `"user";r=${decision.remaining};t=${seconds}`);
    requireGranted(decision);
  }

  async #admitClient(policy: Policy, peer: Peer): Promise<Admitted> {
    const { context, work, onCaller } = this.#users;
    const caller = policy.callers === 'all' ? undefined : await this.#authenticateUser(peer);
    if (caller !== undefined) onCaller(caller);
    const signal = isTokenRenewal(policy.name) ? createFinishedSignal(peer) : undefined;
    const local = caller === undefined && peer.isLocal === true && { isLocal: true };
    const isRead = caller !== undefined && policy.isRead === true;
    const admitted = { caller, address: peer.address, isRead, ...local, ...(signal && { signal }) };
    const account = toAccount(admitted);
    if (policy.rate !== 'none')
      this.count(peer, toCounterKey(account, { name: policy.name, isRead }));
    const application = caller && getCallerApplication(caller);
    if (application !== undefined)
      await this.#options.countApplication(application, { userId: caller?.userId, isRead });
    if (policy.name !== undefined) authorizeCall(policy.name, caller, context);
    // The grace period is for chat, so it does not extend to the admin API.
    if (policy.callers === 'services' && caller?.isInGrace === true) throw renewalError(caller);
    if (policy.authorize !== undefined) await policy.authorize(admitted);
    const isExempt = policy.rate === 'none' || (caller === undefined && isSmall(peer));
    if (!isExempt && work.isThrottled(account)) await work.waitForTurn(account);
    this.#users.activity?.recordClient();
    return admitted;
  }

  /** One backend acts for all of an application's users, so only its denied calls count toward the token's own limit. */
  async #admitService(policy: Policy, peer: Peer): Promise<Admitted> {
    const rule = policy.name && METHOD_RULES[policy.name];
    const isReader = policy.name === 'Topics.Read' || policy.name === 'Topics.Subscribe';
    const signal = isReader ? createFinishedSignal(peer) : undefined;
    const { scopes, application } = await this.#services.authenticate(rule, peer);
    const admitted = {
      caller: undefined,
      address: peer.address,
      serviceToken: peer.token,
      scopes,
      application,
      isRead: policy.isRead === true,
      isCharged: application !== BUILT_IN && rule?.handler !== 'server-api',
      ...(signal && { signal }),
    };
    // A rejected renewal would cause a redelivery. An application's work budget still limits renewals.
    const isRenewal = policy.name === 'Topics.Renew';
    const isExempt = policy.rate === 'none' || isRenewal;
    if (!isExempt) this.count(peer, toCounterKey(toRateKey(peer.token), policy));
    try {
      if (rule !== undefined) await this.#services.authorize(rule, peer, admitted);
      if (rule !== undefined) authorizeApplicationToken(rule, application);
      if (rule !== undefined && rule.feature !== 'none')
        authorizeCall(rule.name, undefined, this.#users.context);
      if (policy.authorize !== undefined) await policy.authorize(admitted);
    } catch (error) {
      if (isExempt) this.count(peer, `denied ${toRateKey(peer.token)}`);
      throw error;
    }
    if (rule?.applications === 'allowed' && !isRenewal)
      await this.#options.countApplication(application, {
        isTyping: rule.name === 'Server.SendTyping',
        isRead: rule.isRead,
      });
    if (signal !== undefined) this.#readers.admit(application, signal);
    // A small call of the server-side API waits in the dispatcher, which saves a call between threads.
    if (application !== BUILT_IN && (admitted.isCharged || !isSmall(peer)))
      await this.#options.applicationWork.waitForApplication(application, admitted.isRead);
    return admitted;
  }

  /**
   * A session's frames are admitted one by one, as on a WebSocket. A request that opens a session may carry its token
   * in the body. Small polls never wait, so a throttled account still receives messages.
   */
  async #admitSession({ name }: Policy, peer: Peer): Promise<Admitted> {
    const { work } = this.#users;
    const isSubmit = name === 'Session.Submit';
    const caller =
      isSubmit || name === 'Session.Poll' ? await this.#authenticateUser(peer) : undefined;
    const isUnsizedPoll = name === 'Session.Poll' && peer.bytes === undefined;
    const admitted = { caller, address: peer.address, isUnsizedPoll };
    const account = toAccount(admitted);
    if (work.isThrottled(account) && (isSubmit || !isSmall(peer))) await work.waitForTurn(account);
    return admitted;
  }

  #authenticateUser(peer: Peer): Promise<Caller> {
    if (peer.token === '')
      throw new ParleyError(
        'TOKEN_INVALID',
        'an access token is required: Authorization: Bearer …',
      );
    return this.#options.rates.tokens.verify(peer, (token) => this.#users.verifier.verify(token));
  }

  #chargeOutput(context: Admitted, cost: number): void {
    if (context.isRead === true && context.serviceToken === undefined)
      this.#users.work.charge(toReadAccount(toAccount(context)), cost);
    else this.#charge(context, cost);
  }

  #charge(context: Admitted, cost: number): void {
    if (context.serviceToken === undefined) this.#users.work.charge(toAccount(context), cost);
    else if (context.isCharged === true && cost > 0)
      this.#options.applicationWork
        .chargeApplication(context.application ?? BUILT_IN, cost, context.isRead)
        ?.catch(() => undefined);
  }

  get #users(): NonNullable<AdmissionOptions['users']> {
    invariant(this.#options.users !== undefined, 'admission.port-serves-users');
    return this.#options.users;
  }
}

function createFinishedSignal({ onFinished }: Peer): AbortSignal | undefined {
  if (onFinished === undefined) return undefined;
  const finished = new AbortController();
  onFinished(() => finished.abort());
  return finished.signal;
}

function toAccount({ caller, address, isUnsizedPoll }: Admitted): string {
  const account = caller?.userId ?? `@${address}`;
  return isUnsizedPoll === true ? `polls ${account}` : account;
}

function isSmall({ bytes = Infinity }: Peer): boolean {
  return bytes < ANONYMOUS_SMALL_BYTES;
}
