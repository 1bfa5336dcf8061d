/** Converts errors to HTTP responses in the format that all clients receive. */
import { ParleyError, getReasonRule, type ErrorDetails, type Reason } from '../../core/errors.ts';
import { toErrorDetails, toMetadata } from './error-details.ts';
import type { HttpHeaders, HttpResponse } from './exchange.ts';

/** API responses must not be cached or MIME-sniffed. */
export const API_HEADERS = {
  'cache-control': 'no-store',
  'x-content-type-options': 'nosniff',
} as const;

export interface JsonResponse extends HttpResponse {
  readonly body: string;
}

/** An error that overrides the default HTTP status or headers for its reason. */
export class HttpError extends ParleyError {
  readonly status: number;
  readonly headers: HttpHeaders;

  constructor(
    reason: Reason,
    message: string,
    http: {
      readonly status?: number;
      readonly headers?: HttpHeaders;
      readonly details?: ErrorDetails;
    },
  ) {
    super(reason, message, http.details);
    this.status = http.status ?? getReasonRule(reason).http;
    this.headers = http.headers ?? {};
  }
}

export function errorResponse(error: ParleyError, requestId: string): JsonResponse {
  const { reason, code, message, retryAfterMs = 0 } = error;
  const metadata = toMetadata(error);
  const own = error instanceof HttpError ? error : undefined;
  const wait = retryAfterMs > 0 ? { 'retry-after': String(Math.ceil(retryAfterMs / 1000)) } : {};
  const json = {
    code,
    reason,
    message,
    requestId,
    ...(retryAfterMs > 0 ? { retryAfterMs } : {}),
    ...(Object.keys(metadata).length > 0 ? { metadata } : {}),
    details: toErrorDetails(error, requestId).map(({ type, value }) => ({
      type,
      value: Buffer.from(value).toString('base64'),
    })),
  };
  return jsonResponse(own?.status ?? getReasonRule(reason).http, json, {
    ...wait,
    ...own?.headers,
  });
}

export function jsonResponse(
  status: number,
  json: unknown,
  headers: HttpHeaders = {},
): JsonResponse {
  const type = { 'content-type': 'application/json; charset=utf-8' };
  return { status, headers: { ...type, ...headers }, body: JSON.stringify(json) };
}
