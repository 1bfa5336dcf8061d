/** Test helper: an HTTP request as a plain value. */
import type { HttpRequest } from '../http/exchange.ts';

export interface RequestOptions {
  readonly token?: string;
  /** A string is sent as is. Anything else is sent as JSON. */
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
  readonly signal?: AbortSignal;
}

/** Returns the headers that a client would send for these options. */
export function buildHeaders({ token, body, headers }: RequestOptions): Record<string, string> {
  return {
    ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
    ...(body === undefined ? {} : { 'content-type': 'application/json' }),
    ...headers,
  };
}

export function encodeBody({ body }: RequestOptions): string | undefined {
  return typeof body === 'string' || body === undefined ? body : JSON.stringify(body);
}

/** `line` is the method and request target, such as `GET /v1/meta`. */
export function buildRequest(line: string, options: RequestOptions = {}): HttpRequest {
  const [method = 'GET', target = '/'] = line.split(' ');
  const { pathname, searchParams } = new URL(target, 'http://parley');
  const text = encodeBody(options);
  return {
    httpVersion: '1.1',
    method,
    path: pathname,
    query: searchParams,
    headers: { host: 'parley', ...buildHeaders(options) },
    peerAddress: '127.0.0.1',
    body: toAsyncIterable(text === undefined ? [] : [Buffer.from(text)]),
    signal: options.signal ?? new AbortController().signal,
    onFinished: (done) => done(),
    abort: () => undefined,
  };
}

async function* toAsyncIterable(chunks: readonly Uint8Array[]): AsyncIterable<Uint8Array> {
  yield* chunks;
}
