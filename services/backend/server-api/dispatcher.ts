/** The entry point for calls on every transport. Checks the token's scopes and limits the calls in flight. */
import { hash } from 'node:crypto';
import { BUILT_IN, type ApplicationId } from '../../../core/rules/application.ts';
import { SharedCapacity } from '../../../core/concurrency/shared-capacity.ts';
import type { Clock, Timers } from '../../../core/clock.ts';
import { invariant } from '../../../core/invariant.ts';
import { ParleyError, retryError } from '../../../core/errors.ts';
import { toDecodeError } from '../../../api/codecs/methods.ts';
import type { ServerApiCall, ServerApiPort, ServerApiResult } from '../../../api/routines/ports.ts';
import {
  INLINE_BYTES_MAX,
  SERVER_METHODS,
  type ServerMethod,
} from '../../../api/codecs/server-methods.ts';
import type { ApplicationDirectory } from '../../accounts/applications/contract.ts';
import type { AuditLog } from '../../accounts/audit/contract.ts';
import type { PgKeyedRequests } from '../../accounts/identity/users/pg-keyed-requests.ts';
import type { ServiceToken } from '../../accounts/identity/contract.ts';
import type { IdentityService } from '../../accounts/identity/identity.ts';
import { CallAuditor } from './call-auditor.ts';
import type {
  BodyCodecPool,
  CheckedRequest,
  HandlerResponse,
  ServerCallContext,
  ServerHandlers,
} from './contract.ts';
import { matchesEtag } from '../../../api/validation/etags.ts';
import { applySafetyHeaders, getHeaderRule } from '../../../api/codecs/server-headers.ts';
import { versionConflictError } from './request-rules.ts';
import { StoredResponses } from './stored-responses.ts';
import { countDecodedElements, decodeRequest } from '../../../api/codecs/decode-request.ts';
import { missingScopeError } from '../../../api/roles/authorize.ts';
import type { ApplicationWork } from '../../../api/admission/application-work.ts';
import { computeRequestCost, computeResponseCost } from '../../../api/admission/work-budget.ts';
import { decodeError } from '../../../core/wire/link-payload.ts';
import { getWorkContext } from '../../../platform/system/work-context.ts';
import { CallScheduler, isReadOnly, type Payer } from './call-scheduler.ts';
import { decodeInSlices, encodeInSlices } from '../../../platform/system/time-slices.ts';

interface DispatcherOptions {
  readonly handlers: ServerHandlers;
  readonly identity: Pick<IdentityService, 'verifyServiceToken'>;
  readonly applications: Pick<ApplicationDirectory, 'find'>;
  readonly keyedRequests: Pick<PgKeyedRequests, 'claim'>;
  readonly work: ApplicationWork;
  readonly codecs: BodyCodecPool;
  readonly audit: AuditLog;
  readonly clock: Clock;
  readonly timers: Timers;
}

/** Until its token is verified, a call is its own owner. */
type CallOwner = ApplicationId | symbol;
type Handler = (request: object, call: ServerCallContext) => Promise<HandlerResponse>;

/** One application can use half of each limit. */
const CALLS_MAX = 1024;
const BYTES_MAX = 64 * 1024 * 1024;
/** Short enough that a revoked token stops working within two seconds. */
const TOKEN_CACHE_MS = 1000;
/** A large call does not start this close to its deadline. */
const START_MARGIN_MS = 8000;
const METHODS = new Map(SERVER_METHODS.map((method) => [method.descriptor.name, method]));
/** The scopes that `server` grants. It grants nothing outside this API. */
const SERVER_SCOPES = new Set(['act_as', ...SERVER_METHODS.map(({ scope }) => scope)]);

export class ServerApiDispatcher implements ServerApiPort {
  readonly #options: DispatcherOptions;
  readonly #auditor: CallAuditor;
  readonly #scheduler: CallScheduler;
  readonly #responses: StoredResponses;
  /** Lookups that started since `#cachedMs` and have not failed, by the token's hash. */
  readonly #tokens = new Map<string, Promise<ServiceToken>>();
  #cachedMs = -Infinity;
  readonly #calls = new SharedCapacity<CallOwner>(CALLS_MAX);
  /** Reads can wait for their work budget, so they are counted apart from the other calls. */
  readonly #reads = new SharedCapacity<CallOwner>(CALLS_MAX);
  readonly #bytes = new SharedCapacity<CallOwner>(BYTES_MAX);

  constructor(options: DispatcherOptions) {
    this.#options = options;
    this.#scheduler = new CallScheduler(options.work);
    this.#responses = new StoredResponses(options.keyedRequests, options.timers);
    this.#auditor = new CallAuditor(options.audit, options.clock, options.timers);
  }

  async handleServerCall(call: ServerApiCall): Promise<ServerApiResult> {
    const method = METHODS.get(call.method);
    if (method === undefined)
      throw new ParleyError('PROTOCOL_UNSUPPORTED', `unknown method ${call.method}`);
    const bytes = call.request.length;
    const isRead = isReadOnly(method);
    const token = await this.#runLimited(Symbol('unverified'), { bytes, isRead }, () =>
      this.#verifyToken(call.serviceToken),
    );
    // Receiving a body is work too, and an application in debt waits before its next body is read.
    if (!this.#bytes.canTake(token.application, bytes))
      this.#options.work.chargeApplication(token.application, bytes, isRead);
    return this.#runLimited(token.application, { bytes, isRead }, () =>
      this.#scheduler.run(token.application, method, () => this.#dispatch(method, call, token)),
    );
  }

  async #runLimited<T>(
    owner: CallOwner,
    { bytes, isRead }: { readonly bytes: number; readonly isRead: boolean },
    work: () => Promise<T>,
  ): Promise<T> {
    const calls = isRead ? this.#reads : this.#calls;
    if (!calls.canTake(owner) || !this.#bytes.canTake(owner, bytes))
      throw retryError(
        'OVERLOADED',
        'too many server-side API calls are in flight: retry with fewer concurrent calls',
        100,
      );
    calls.take(owner);
    this.#bytes.take(owner, bytes);
    try {
      return await work();
    } finally {
      calls.release(owner);
      this.#bytes.release(owner, bytes);
    }
  }

  async #dispatch(
    method: ServerMethod,
    call: ServerApiCall,
    token: ServiceToken,
  ): Promise<ServerApiResult> {
    const application = await this.#options.applications.find(token.application);
    if (application === undefined)
      throw new ParleyError('TOKEN_INVALID', 'this service token is unknown or revoked');
    const audited = { method, tokenId: token.tokenId, address: call.address };
    const payer = { application: application.id, isRead: isReadOnly(method) };
    let request: object;
    let checked: CheckedRequest | undefined;
    try {
      requireScope(token, method.scope);
      if (call.request.length > INLINE_BYTES_MAX) {
        checked = await this.#checkLargeRequest(call, payer);
        request = await decodeInSlices(method.input, checked.converted ?? call.request);
        const lateError = getWorkContext().pacer?.checkDeadline();
        if (lateError !== undefined) throw lateError;
      } else request = this.#decodeSmallRequest(method, call, payer);
      request = applySafetyHeaders(method.descriptor, request, call);
    } catch (thrown) {
      const error = toDecodeError(thrown);
      this.#auditor.recordOnce(audited, error.reason);
      throw error;
    }
    // The request was decoded with this method's codec, so the types match.
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    const handler = Reflect.get(this.#options.handlers, method.descriptor.localName) as Handler;
    const run = (): Promise<HandlerResponse> =>
      this.#auditor.run(audited, (addTarget) =>
        handler(request, {
          application,
          addTarget,
          hasScope: (scope) => hasScope(token, scope),
          requireScope: (scope) => requireScope(token, scope),
        }),
      );
    const rule = getHeaderRule(method.descriptor);
    const { idempotencyKey: key = '', ifMatch } = call;
    const { response, replayed } =
      rule.key === 'stored' && key !== ''
        ? await this.#responses.runOnce(
            { method, tokenId: token.tokenId, key, request, fingerprint: checked?.fingerprint },
            run,
          )
        : { response: await run(), replayed: false };
    const { etag = '' } = response;
    if (rule.condition === 'response' && ifMatch !== undefined && !matchesEtag(ifMatch, etag))
      throw versionConflictError('resource');
    const headers: Record<string, string> = {};
    if (etag !== '') headers['etag'] = `"${etag}"`;
    if (replayed || response.replayed === true) headers['idempotent-replayed'] = 'true';
    const encoded = await encodeInSlices(method.output, response);
    return { ...(await this.#formatResponse(call, encoded, payer)), headers };
  }

  #decodeSmallRequest(
    { input }: ServerMethod,
    { request }: ServerApiCall,
    { application, isRead }: Payer,
  ): object {
    const before = countDecodedElements();
    try {
      return decodeRequest(input, request);
    } finally {
      const cost = computeRequestCost(request.length, countDecodedElements() - before, 1);
      this.#options.work.chargeApplication(application, cost, isRead);
    }
  }

  /** Requests that arrive together all pass admission, so each checks the budget again after the previous one is charged. */
  async #checkLargeRequest(
    call: ServerApiCall,
    { application, isRead }: Payer,
  ): Promise<CheckedRequest> {
    const { codecs, work } = this.#options;
    for (;;) {
      const checked = await codecs.use(async (codec) => {
        if (work.isInDebt(application, isRead)) return undefined;
        const result = await codec.checkRequest(call);
        work.chargeApplication(application, result.cost, isRead);
        return result;
      });
      if (checked?.error !== undefined) throw decodeError(checked.error);
      if (checked !== undefined) return checked;
      await work.waitForApplication(application, isRead);
      if (getWorkContext().pacer?.checkDeadline(START_MARGIN_MS))
        throw work.createError(application, isRead);
    }
  }

  async #formatResponse(
    call: ServerApiCall,
    response: Uint8Array,
    { application, isRead }: Payer,
  ): Promise<Omit<ServerApiResult, 'headers'>> {
    const { codecs, work } = this.#options;
    work.chargeApplication(application, computeResponseCost(response.length, 0), isRead);
    if (call.acceptsJson !== true || response.length <= INLINE_BYTES_MAX) return { response };
    return codecs
      .use((codec) => codec.formatResponse(call.method, response))
      .then(
        (json) => ({ response: json, isJson: true }),
        (error: unknown) => {
          if (isRead) throw error;
          // The call has taken effect, so the transport converts the response if no thread is available.
          return { response };
        },
      );
  }

  async authorizeServerCall(call: Omit<ServerApiCall, 'request'>): Promise<void> {
    const method = METHODS.get(call.method);
    invariant(method !== undefined, 'server-api.method-known');
    const token = await this.#verifyToken(call.serviceToken);
    try {
      requireScope(token, method.scope);
    } catch (denial) {
      this.#auditor.recordOnce(
        { method, tokenId: token.tokenId, address: call.address },
        'SCOPE_REQUIRED',
      );
      throw denial;
    }
  }

  #verifyToken(token: string): Promise<ServiceToken> {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs - this.#cachedMs >= TOKEN_CACHE_MS) {
      this.#tokens.clear();
      this.#cachedMs = nowMs;
    }
    const key = hash('sha256', token, 'base64');
    let lookup = this.#tokens.get(key);
    if (lookup === undefined) {
      lookup = this.#options.identity.verifyServiceToken(token);
      this.#tokens.set(key, lookup);
      lookup.catch(() => this.#tokens.delete(key));
    }
    return lookup;
  }
}

function requireScope(token: ServiceToken, scope: string): void {
  if (!hasScope(token, scope)) throw missingScopeError(token, [scope]);
}

function hasScope({ scopes, application }: ServiceToken, scope: string): boolean {
  // The built-in application's settings override the operator's configuration, so they need an explicit scope.
  const isImplied =
    SERVER_SCOPES.has(scope) && !(application === BUILT_IN && scope.startsWith('application:'));
  return scopes.some((held) => held === scope || (held === 'server' && isImplied));
}
