/**
 * Request handling shared by all HTTP protocols: request IDs, CORS, unknown paths and methods, JSON errors and metrics.
 * Routes each request to the service that owns its path.
 */
import type { Clock } from '../../core/clock.ts';
import { toParleyError, type Reason } from '../../core/errors.ts';
import { newId } from '../../core/ids.ts';
import {
  counter,
  type Logger,
  type Metered,
  type MetricSample,
} from '../../core/monitoring/observe.ts';
import type { ClientAddresses } from '../../core/client-addresses.ts';
import type { Origins } from './origins.ts';
import { startSpan, endSpanAfter } from './spans.ts';
import { WEBSOCKET_PATH } from './websocket-endpoint.ts';
import {
  getHeader,
  type HttpExchange,
  type HttpRequest,
  type HttpResponse,
  type HttpService,
} from './exchange.ts';
import { API_HEADERS, HttpError, errorResponse } from './http-error.ts';
import { BodyMemory } from './body-memory.ts';

/** The interactive API documentation, which is the only page under the API's paths. */
export const API_PAGE = '/v1/docs';

/** The web client's public files and routes. */
export interface HttpPages {
  /** Returns undefined if there is no such file. */
  handle(request: HttpRequest): Promise<HttpResponse | undefined>;
}

interface HttpRouterOptions {
  /** The first service that accepts the path and method handles the request. */
  readonly services: readonly HttpService[];
  /** Undefined if this server does not serve the web client. */
  readonly pages: HttpPages | undefined;
  readonly origins: Origins;
  readonly addresses: ClientAddresses;
  readonly clock: Clock;
  readonly log: Logger;
  /** Called for each rejected request. If absent, rejections are not counted. */
  readonly onRejected?: (reason: Reason) => void;
}

const CORS_EXPOSED =
  'ETag, RateLimit, RateLimit-Policy, Retry-After, X-Request-Id, Idempotent-Replayed, Grpc-Status, Grpc-Message, Grpc-Status-Details-Bin';
const CORS_METHODS = 'GET, POST, PUT, PATCH, DELETE';
const CORS_HEADERS =
  'Authorization, Content-Type, Idempotency-Key, If-Match, If-None-Match, X-Request-Id, Connect-Protocol-Version, Connect-Timeout-Ms, Grpc-Timeout, X-Grpc-Web, X-User-Agent, Traceparent, Tracestate, Baggage';
const REQUEST_ID = /^[A-Za-z0-9_.:-]{1,128}$/;

export class HttpRouter implements Metered {
  readonly #options: HttpRouterOptions;
  readonly #bodies = new BodyMemory();
  readonly #responseCounts = new Map<number, number>();

  constructor(options: HttpRouterOptions) {
    this.#options = options;
  }

  /** Responds to every request. Never rejects. */
  async handle(request: HttpRequest): Promise<HttpResponse> {
    const exchange = this.#createExchange(request);
    const freeBody = this.#bodies.open(exchange);
    const response = await this.#respond(exchange).catch((thrown: unknown) => {
      const error = toParleyError(thrown);
      const { requestId } = exchange;
      this.#options.onRejected?.(error.reason);
      if (error.reason === 'INVARIANT')
        this.#options.log.error('a request failed', { requestId, cause: String(error.cause) });
      return errorResponse(error, requestId);
    });
    freeBody();
    const { status } = response;
    this.#responseCounts.set(status, (this.#responseCounts.get(status) ?? 0) + 1);
    return {
      ...response,
      headers: { ...Object.fromEntries(exchange.headers), ...response.headers },
    };
  }

  metrics(): readonly MetricSample[] {
    return [...this.#responseCounts].map(([status, value]) => ({
      ...counter('parley_gateway_http_requests_total', 'Completed HTTP requests, by status', value),
      labels: { status: String(status) },
    }));
  }

  #createExchange(request: HttpRequest): HttpExchange {
    const { addresses, clock } = this.#options;
    const given = getHeader(request, 'x-request-id');
    const requestId = REQUEST_ID.test(given) ? given : newId('req', clock.nowMs());
    return {
      request,
      // HEAD is treated as GET, and the body is omitted when the response is written (RFC 9110 §9.3.2).
      verb: request.method === 'HEAD' ? 'GET' : request.method,
      requestId,
      address: addresses.resolve(request.peerAddress, getHeader(request, 'x-forwarded-for')),
      headers: new Map([...Object.entries(API_HEADERS), ['x-request-id', requestId]]),
    };
  }

  async #respond(exchange: HttpExchange): Promise<HttpResponse> {
    const { request, verb } = exchange;
    const { path } = request;
    if (isHandshake(request) && path !== WEBSOCKET_PATH)
      throw unsupportedError(404, `WebSocket connections must use ${WEBSOCKET_PATH}`);
    const { services, pages } = this.#options;
    const service = services.find((one) => one.getMethods(path).includes(verb));
    const methods = new Set(services.flatMap((one) => one.getMethods(path)));
    const isApi =
      service !== undefined || (verb === 'OPTIONS' && methods.size > 0) || /^\/v1(\/|$)/.test(path);
    if (isApi) {
      const isOpen = services.some((one) => one.isOpenToAnyOrigin?.(path));
      const preflight = isOpen ? allowAnyOrigin(exchange) : this.#checkOrigin(exchange);
      if (preflight !== undefined) return preflight;
    }
    if (service !== undefined) return handleWithTrace(exchange, service);
    const page = isApi && path !== API_PAGE ? undefined : await pages?.handle(request);
    if (page !== undefined) return page;
    const error = noRouteError(methods, path);
    if (verb !== 'OPTIONS' || error.status === 404) throw error;
    return { status: 204, headers: error.headers };
  }

  /**
   * Adds CORS headers for allowed origins and rejects others with ORIGIN_DENIED. Returns the response for a preflight
   * request.
   */
  #checkOrigin({ request, headers }: HttpExchange): HttpResponse | undefined {
    const { origins } = this.#options;
    const origin = getHeader(request, 'origin');
    // A cache must not answer a page with the response to a request that had no origin.
    headers.set('vary', 'Origin');
    if (origin === '') return undefined;
    const host = getHeader(request, 'host');
    if (!origins.canConnect(origin, host)) {
      // A page may read this one rejection, so that it can distinguish a denied origin from a wrong URL.
      if (request.method === 'GET' && request.path === '/v1/meta')
        headers.set('access-control-allow-origin', '*');
      const fetchSite = getHeader(request, 'sec-fetch-site');
      throw origins.createDeniedError({ origin, host, fetchSite });
    }
    if (origins.isListed(origin)) {
      headers.set('access-control-allow-origin', origin);
      headers.set('access-control-expose-headers', CORS_EXPOSED);
    }
    if (request.method !== 'OPTIONS') return undefined;
    return {
      status: 204,
      headers: {
        'access-control-allow-methods': CORS_METHODS,
        'access-control-allow-headers': CORS_HEADERS,
        'access-control-max-age': '600',
      },
    };
  }
}

/** The headers do not depend on the request, because many CDNs ignore `Vary`. Returns the response for a preflight request. */
function allowAnyOrigin({ request, headers }: HttpExchange): HttpResponse | undefined {
  headers.set('access-control-allow-origin', '*');
  headers.set('access-control-expose-headers', '*');
  if (request.method !== 'OPTIONS') return undefined;
  return {
    status: 204,
    // The wildcard does not cover Authorization.
    headers: {
      'access-control-allow-headers': '*, Authorization',
      'access-control-max-age': '600',
    },
  };
}

/** Span names show every parameter as `{id}`, and dashboards depend on these names. */
const PARAMETER = /\{\w+\}/g;
/** These endpoints are polled automatically every few seconds. */
const OPERATORS: ReadonlySet<string> = new Set(['/livez', '/readyz', '/metrics']);

function handleWithTrace(exchange: HttpExchange, service: HttpService): Promise<HttpResponse> {
  const { request, verb, requestId } = exchange;
  if (OPERATORS.has(request.path)) return service.handle(exchange);
  const route = service.getRoute?.(request.path, verb)?.replaceAll(PARAMETER, '{id}');
  const span = startSpan(
    route === undefined ? verb : `${verb} ${route}`,
    getHeader(request, 'traceparent'),
    {
      'http.request.method': verb,
      'http.route': route,
      'parley.request_id': requestId,
    },
  );
  const answer = service.handle(exchange).then((response) => {
    span.setAttribute('http.response.status_code', response.status);
    return response;
  });
  return endSpanAfter(span, answer);
}

/** Whether a request is a WebSocket handshake. Proxies forward this header because it is not hop-by-hop. */
export function isHandshake(request: HttpRequest): boolean {
  return request.headers['sec-websocket-key'] !== undefined;
}

/** Returns 404, or 405 with the path's allowed methods (RFC 9110 §15.5.5, §15.5.6). */
function noRouteError(methods: ReadonlySet<string>, path: string): HttpError {
  if (methods.size === 0 && path.startsWith('/parley.broker.v1.'))
    return unsupportedError(404, 'broker.v1 is served on the port set by PARLEY_GRPC_PORT');
  if (methods.size === 0 && /^\/v1\/server\/(users|conversations)$/.test(path))
    return unsupportedError(404, `path not found: to get a list, call POST ${path}:query`);
  if (methods.size === 0) return unsupportedError(404, 'path not found');
  const head = methods.has('GET') ? ['HEAD'] : [];
  const allow = [...new Set([...methods, ...head, 'OPTIONS'])].sort().join(', ');
  return unsupportedError(405, `this path supports only ${allow}`, { allow });
}

function unsupportedError(status: number, message: string, headers = {}): HttpError {
  return new HttpError('PROTOCOL_UNSUPPORTED', message, { status, headers });
}
