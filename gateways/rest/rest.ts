/**
 * The REST gateway, which serves the API under /v1 and the plain API at the root. Requests are validated by the same
 * code as live protocol requests.
 */
import { toParleyError } from '../../core/errors.ts';
import { invariant } from '../../core/invariant.ts';
import type { Admission } from '../http/admission.ts';
import {
  headerOf,
  type HttpExchange,
  type HttpRequest,
  type HttpResponse,
  type HttpService,
} from '../http/exchange.ts';
import { jsonResponse } from '../http/refusal.ts';
import type { IdentityPort, MediaPort } from '../ports.ts';
import type { Surroundings } from '../api/contract.ts';
import { limitsOf } from '../protocol/frames-out.ts';
import { admittedBy } from '../api/method-names.ts';
import type { RoutineRunner } from '../routine-runner.ts';
import type { CallerContext } from '../unary-calls.ts';
import { Calls, type CallResult } from './calls.ts';
import { isKnown } from './etags.ts';
import { bestFirst, type GatewayAddress } from './gateway-list.ts';
import { headerFieldsOf } from './header-fields.ts';
import { openApiDocument } from './openapi.ts';
import { inOwnNames } from './plain/own-names.ts';
import { PlainApi, type PlainRoute } from './plain/plain-api.ts';
import * as input from './request-input.ts';
import { renamed } from './renamed.ts';
import { PATCHED, RouteTable, type RouteMatch } from './routes.ts';

interface RestOptions {
  readonly runner: RoutineRunner;
  readonly surroundings: Surroundings;
  readonly admission: Admission;
  readonly identity: IdentityPort;
  /** Absent if this server does not accept files. */
  readonly media?: MediaPort | undefined;
  /** Returns the WebSocket URL for a client that reached this server as `host` (a Host header). */
  readonly webSocketUrl: (host: string) => string;
  /** Returns the HTTP URL for a client that reached this server as `host`. */
  readonly url: (host: string) => string;
  /** Returns the gateways, with this one first. */
  readonly gateways: (host: string) => readonly GatewayAddress[];
}

interface Found {
  /** Who may call the endpoint: anyone, signed-in users, or services. */
  readonly admits: 'all' | 'signed-in' | 'services';
  answer(context: CallerContext): Promise<HttpResponse>;
}

/** Paths that are not methods in proto/. They do not require a token. */
const OWN_PATHS: ReadonlySet<string> = new Set(['/v1/meta', '/v1/gateways', '/v1/openapi.json']);

export class Rest implements HttpService {
  readonly #options: RestOptions;
  readonly #routes = new RouteTable();
  readonly #calls: Calls;
  readonly #plainApi: PlainApi;
  /** Cached because it never changes. */
  #webPushKey: string | undefined;

  constructor(options: RestOptions) {
    this.#options = options;
    this.#calls = new Calls(options.runner, options.surroundings);
    const { identity, surroundings, media } = options;
    this.#plainApi = new PlainApi(this.#calls, identity, surroundings, media);
  }

  methods(path: string): readonly string[] {
    if (OWN_PATHS.has(path)) return ['GET'];
    return [...this.#plainApi.verbs(path), ...this.#routes.verbs(path)];
  }

  route(path: string, verb: string): string | undefined {
    if (OWN_PATHS.has(path)) return path;
    return this.#plainApi.match(verb, path)?.path ?? this.#routes.match(verb, path)?.pattern;
  }

  async answer(exchange: HttpExchange): Promise<HttpResponse> {
    const { request, address } = exchange;
    const { admission, gateways } = this.#options;
    if (request.path === '/v1/meta') return this.#meta(request);
    if (request.path === '/v1/gateways') {
      const region = request.query.get('region') ?? '';
      return jsonResponse(200, bestFirst(gateways(headerOf(request, 'host')), region));
    }
    if (request.path === '/v1/openapi.json') return this.#openApi(request);
    const found = this.#find(exchange);
    if (found.admits === 'signed-in')
      return found.answer({ caller: await admission.signedIn(exchange), address });
    if (found.admits === 'services')
      return found.answer({ address, ...(await admission.service(exchange)) });
    admission.anybody(exchange);
    return found.answer({ caller: undefined, address });
  }

  /** Resolves the path and method to an endpoint in the plain API or under /v1. */
  #find(exchange: HttpExchange): Found {
    const { verb, request } = exchange;
    const plain = this.#plainApi.match(verb, request.path);
    if (plain !== undefined)
      return {
        admits: plain.admits,
        answer: (context) => this.#plain(exchange, plain, context),
      };
    const match = this.#routes.match(verb, request.path);
    invariant(match !== undefined, 'rest.method-announced', { verb });
    return {
      admits: admittedBy(match.route.method),
      answer: (context) => this.#call(exchange, match, context),
    };
  }

  async #call(
    { request }: HttpExchange,
    match: RouteMatch,
    context: CallerContext,
  ): Promise<HttpResponse> {
    const { route } = match;
    const { method, verb } = route;
    const given = verb === 'GET' || verb === 'DELETE' ? input.readQuery(request.query) : {};
    const body = verb === 'GET' ? {} : await input.readBody(request);
    const fields = route.shape(input.withPath({ ...given, ...body }, match.path));
    const key = input.idempotencyKeyOf(request);
    const name = headerFieldsOf(method).key;
    // If both are given, they must be equal.
    const named =
      key === '' || name === undefined ? fields : input.withPath(fields, { [name]: key });
    const asked = input.withCondition(named, request);
    try {
      const result = await oneThatHolds(asked, (one) => this.#calls.call(method, one, context));
      return responseTo(request, match, result);
    } catch (error) {
      // The body of a PATCH may be the resource itself.
      const resource = PATCHED[method];
      if (resource === undefined || resource in body) throw error;
      const start = `${resource}.`;
      throw renamed(error, (inner) =>
        inner.startsWith(start) ? inner.slice(start.length) : undefined,
      );
    }
  }

  async #plain(
    { request, verb }: HttpExchange,
    plain: PlainRoute,
    context: CallerContext,
  ): Promise<HttpResponse> {
    const { take, fields: known } = plain;
    let given: input.Fields = {};
    try {
      // A PUT body is always a file, with any content type or none.
      if (take !== undefined && (verb === 'PUT' || !isJson(request))) {
        const taken = await take(request, context);
        return jsonResponse(taken.status, taken.json, taken.headers);
      }
      given = verb === 'GET' ? input.readQuery(request.query) : await input.readBody(request);
      const key = input.idempotencyKeyOf(request);
      const asked = input.withCondition(given, request);
      const answer = await oneThatHolds(asked, (one) => plain.answer(one, { ...context, key }));
      return jsonResponse(answer.status, answer.json, answer.headers);
    } catch (error) {
      throw inOwnNames(error, { given, known });
    }
  }

  /** Uses the server URL that the client connected to, so that tools can try each call. */
  #openApi(request: HttpRequest): HttpResponse {
    const url = this.#options.url(headerOf(request, 'host'));
    return jsonResponse(200, openApiDocument(this.#routes, this.#plainApi.all(), url));
  }

  async #meta(request: HttpRequest): Promise<HttpResponse> {
    const { identity, surroundings, webSocketUrl } = this.#options;
    const signup = await identity.signupTerms().catch(() => undefined);
    const signIn = await identity.signInWays().catch(() => undefined);
    this.#webPushKey ??= await identity.webPushKey().catch(() => undefined);
    return jsonResponse(200, {
      featureLevel: surroundings.featureLevel,
      features: surroundings.features,
      webSocketUrl: webSocketUrl(headerOf(request, 'host')),
      limits: limitsOf(surroundings),
      // The rest of the response is still available without the identity service.
      ...(signup === undefined ? {} : { signup }),
      ...(signIn === undefined ? {} : { signIn }),
      ...(this.#webPushKey === undefined ? {} : { push: { webPushKey: this.#webPushKey } }),
    });
  }
}

function isJson(request: HttpRequest): boolean {
  return /^(application\/json\b.*)?$/i.test(headerOf(request, 'content-type'));
}

function responseTo(request: HttpRequest, { route }: RouteMatch, result: CallResult): HttpResponse {
  const headers: Record<string, string> = {};
  if (result.replayed) headers['idempotent-replayed'] = 'true';
  const etag = result.json['etag'];
  if (typeof etag === 'string') {
    headers['etag'] = `"${etag}"`;
    const { isCacheable } = headerFieldsOf(route.method);
    if (isCacheable && isKnown(headerOf(request, 'if-none-match'), etag))
      return { status: 304, headers };
  }
  if (route.status === 204) return { status: 204, headers };
  return jsonResponse(route.status, result.json, headers);
}

/** Tries the request with each of its conditions until one matches. The resource's owner evaluates the conditions. */
async function oneThatHolds<T>(
  asked: readonly input.Fields[],
  ask: (fields: input.Fields) => Promise<T>,
): Promise<T> {
  for (const fields of asked.slice(0, -1))
    try {
      return await ask(fields);
    } catch (error) {
      if (toParleyError(error).reason !== 'VERSION_CONFLICT') throw error;
    }
  return ask(asked.at(-1) ?? {});
}
