/**
 * Creates HTTP/1.1 servers. Node rejects some requests before they reach a handler, with an empty body. These servers
 * send the standard JSON error instead.
 */
import type { Server, ServerOptions, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { newId } from '../../core/ids.ts';
import { API_HEADERS, HttpError, errorResponse, type JsonResponse } from './http-error.ts';
import { createListener, type NodeListener } from './node-http.ts';

/** An `import` would evaluate the module's lazy `WebSocket` export, which loads several megabytes of unused code. */
const { createServer, maxHeaderSize, STATUS_CODES } = process.getBuiltinModule('node:http');

/** The limit for a request's URL and headers together. Node's default of 16 KiB is too small for some valid queries. */
export const REQUEST_HEAD_BYTES_MAX: number = Math.max(32 * 1024, maxHeaderSize);
/** How long a rejected client may keep sending. Closing a socket with unread data resets it, which can discard the response. */
const LINGER_MS = 2000;
/** Node's default, which it would drop together with `requestTimeout`. */
const HEADERS_MS = 60_000;

interface ClientError extends Error {
  readonly code?: string;
  /** The parser's description of the problem. It never includes request data. */
  readonly reason?: string;
}

export function createHttp1Server(listener: NodeListener, options: ServerOptions = {}): Server {
  const rejectHost = createRejecter(400, 'the Host header is missing: add it to the request');
  // A slow upload can take any time, so node-http.ts limits a body's progress instead.
  const timeouts = { requestTimeout: 0, headersTimeout: HEADERS_MS };
  const settings = {
    ...timeouts,
    ...options,
    maxHeaderSize: REQUEST_HEAD_BYTES_MAX,
    requireHostHeader: false,
  };
  const server = createServer(settings, (incoming, outgoing) => {
    // RFC 9112 §3.2
    const lacksHost = incoming.httpVersion === '1.1' && incoming.headers.host === undefined;
    (lacksHost ? rejectHost : listener)(incoming, outgoing);
  });
  server.on(
    'checkExpectation',
    createRejecter(417, 'the Expect header supports only 100-continue: remove the header'),
  );
  server.on('clientError', rejectConnection);
  return server;
}

function createRejecter(status: number, message: string): NodeListener {
  return createListener(() =>
    Promise.resolve(toClosingResponse(new HttpError('MALFORMED', message, { status }))),
  );
}

function rejectConnection(
  cause: ClientError,
  socket: Duplex & { readonly _httpMessage?: ServerResponse | null },
): void {
  const isParseError = cause.code?.startsWith('HPE_') === true;
  // A failed parser reports its error again for every chunk that it discards.
  if (isParseError && socket.writableEnded) return;
  // Like Node's default handler, never write into a response that has already started.
  if (!socket.writable || socket['_httpMessage']?.headersSent === true) {
    socket.destroy();
    return;
  }
  socket.end(serializeResponse(toClosingResponse(toHttpError(cause))));
  if (isParseError) {
    const timer = setTimeout(() => socket.destroy(), LINGER_MS).unref();
    socket.once('close', () => clearTimeout(timer));
  }
  // After a timeout, the parser still works and would accept the rest of the rejected request.
  else socket.destroy();
}

function toHttpError({ code, reason = 'unreadable data' }: ClientError): HttpError {
  if (code === 'HPE_HEADER_OVERFLOW')
    return new HttpError(
      'PAYLOAD_TOO_LARGE',
      `the URL and headers exceed ${REQUEST_HEAD_BYTES_MAX} bytes: split long lists across several requests, or remove large headers and cookies`,
      { status: 431 },
    );
  if (code === 'HPE_CHUNK_EXTENSIONS_OVERFLOW')
    return new HttpError(
      'PAYLOAD_TOO_LARGE',
      'the chunk extensions are too large: remove them',
      {},
    );
  if (code === 'ERR_HTTP_REQUEST_TIMEOUT')
    return new HttpError(
      'DEADLINE',
      'the request took too long to arrive: check the connection and retry',
      { status: 408 },
    );
  return new HttpError(
    'MALFORMED',
    `the request is not valid HTTP/1.1 (${reason}): check the URL encoding, the headers and the body length`,
    {},
  );
}

function toClosingResponse(error: HttpError): JsonResponse {
  const requestId = newId('req', Date.now());
  const response = errorResponse(error, requestId);
  const headers = {
    ...response.headers,
    ...API_HEADERS,
    'x-request-id': requestId,
    connection: 'close',
  };
  return { ...response, headers };
}

function serializeResponse({ status, headers, body }: JsonResponse): string {
  const fields = Object.entries({ ...headers, 'content-length': Buffer.byteLength(body) });
  const lines = fields.map(([name, value]) => `${name}: ${value}`);
  return [`HTTP/1.1 ${status} ${STATUS_CODES[status]}`, ...lines, '', body].join('\r\n');
}
