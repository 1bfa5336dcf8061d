/** Helpers for JSON over HTTP, including error responses. */
import type { Json, Rejection } from './transport.ts';

export interface HttpReply {
  readonly status: number;
  readonly headers: Headers;
  readonly body: Json;
}

export interface HttpRequest {
  /** For example, `GET /v1/meta`. */
  readonly line: string;
  readonly token?: string;
  readonly body?: Json;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal;
}

const ANSWER_MS_MAX = 40_000;

export async function fetchJson(base: string, request: HttpRequest): Promise<HttpReply> {
  const [method = 'GET', target = '/'] = request.line.split(' ');
  const headers = new Headers(request.headers);
  if (request.token) headers.set('authorization', `Bearer ${request.token}`);
  if (request.body !== undefined) headers.set('content-type', 'application/json');
  const late = AbortSignal.timeout(ANSWER_MS_MAX);
  const response = await fetch(new URL(target, base), {
    method,
    headers,
    signal: request.signal === undefined ? late : AbortSignal.any([late, request.signal]),
    ...(request.body !== undefined && { body: JSON.stringify(request.body) }),
  });
  const text = await response.text();
  const body = text === '' ? {} : (JSON.parse(text) as Json);
  return { status: response.status, headers: response.headers, body };
}

export function parseRejection({ body }: HttpReply): Rejection {
  const { reason, code, message, metadata = {}, retryAfterMs = 0 } = body;
  return {
    reason: String(reason),
    code: String(code),
    message: String(message),
    metadata: metadata as Rejection['metadata'],
    retryAfterMs: Number(retryAfterMs),
  };
}
