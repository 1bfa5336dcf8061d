/** Serves the server-side API under /v1/server. */
import { invariant } from '../../core/invariant.ts';
import type { Admission } from '../../api/admission/admission.ts';
import {
  getHeader,
  type HttpExchange,
  type HttpResponse,
  type HttpService,
} from '../http/exchange.ts';
import { jsonResponse } from '../http/http-error.ts';
import { INLINE_BYTES_MAX, SERVER_METHODS } from '../../api/codecs/server-methods.ts';
import { badField } from '../../api/validation/field-errors.ts';
import { toPeer } from '../http/peer.ts';
import { readBytes } from '../http/request-body.ts';
import { readQuery } from './request-input.ts';
import { compilePattern, matchPatterns } from './routes.ts';
import { readSafetyHeaders } from '../../api/codecs/server-headers.ts';
import { encodeRestRequest } from './server-request.ts';

const PATTERNS = SERVER_METHODS.map((method) =>
  compilePattern(method.http.path, { ...method, verb: method.http.verb }),
);

export class ServerRestService implements HttpService {
  readonly #admission: Admission;

  constructor(admission: Admission) {
    this.#admission = admission;
  }

  getMethods(path: string): readonly string[] {
    if (!path.startsWith('/v1/server/')) return [];
    return PATTERNS.filter(({ regex }) => regex.test(path)).map(({ route }) => route.verb);
  }

  getRoute(path: string, verb: string): string | undefined {
    return matchPatterns(PATTERNS, verb, path)?.pattern;
  }

  async handle(exchange: HttpExchange): Promise<HttpResponse> {
    const { verb, request, address } = exchange;
    const match = matchPatterns(PATTERNS, verb, request.path);
    invariant(match !== undefined, 'rest.server-method-announced', { verb });
    const { descriptor, output, http, rule } = match.route;
    const { serviceToken = '' } = await this.#admission.admit(rule, toPeer(exchange));
    // Ignoring the condition would overwrite the resource that it protects (RFC 9110 §13.1.2).
    if (verb !== 'GET' && getHeader(request, 'if-none-match') === '*')
      throw badField(
        'If-None-Match',
        'is not supported on writes: remove it, and use If-Match for a conditional update',
      );
    const query = verb === 'GET' || verb === 'DELETE' ? readQuery(request.query) : {};
    const body = verb === 'GET' ? new Uint8Array() : await readBytes(request, rule.bytesMax);
    const params = {
      query,
      path: match.path,
      idempotencyKey: getHeader(request, 'idempotency-key'),
    };
    const { response, headers, isJson } = await this.#admission.handleServerCall({
      method: descriptor.name,
      address,
      serviceToken,
      acceptsJson: true,
      ...(body.length > INLINE_BYTES_MAX
        ? { request: body, json: params }
        : { request: encodeRestRequest(match.route, body, params) }),
      ...readSafetyHeaders(request.headers),
    });
    return isJson === true
      ? { ...jsonResponse(http.status, {}, headers), body: response }
      : jsonResponse(http.status, output.toJson(response), headers);
  }
}
