/** Sends one Connect request with `fetch`, which works through any HTTP proxy and in any JavaScript runtime. */
import { type DescMethod, fromBinary } from '@bufbuild/protobuf';
import { base64Decode } from '@bufbuild/protobuf/wire';
import { platformFetch } from '../../../core/portable/platform-fetch.ts';
import { ErrorInfoSchema } from '../../../proto/gen/parley/v1/errors_pb.ts';
import { ParleyError } from './errors.ts';
import { decodeResponse } from './messages.ts';

export interface Endpoint {
  readonly url: string;
  readonly token: string;
}

interface Attempt {
  readonly method: DescMethod;
  readonly body: Uint8Array<ArrayBuffer>;
  readonly idempotencyKey: string;
  readonly timeoutMs: number;
  /** How long the response may take to start. */
  readonly silenceMs: number;
  readonly signal: AbortSignal | undefined;
}

interface ErrorBody {
  readonly code?: string;
  readonly message?: string;
  readonly details?: readonly { readonly type: string; readonly value: string }[];
}

const CHECK_URL = "check that url is your Parley server's address";
const CHECK_PROXY = 'check the server and its proxy';
const RAISE_LIMIT = "raise the proxy's limit on the request size, or send a smaller request";
/** Omits `not_found` and `unimplemented`, which do indicate a wrong URL. */
const CONNECT_CODES =
  /^(canceled|unknown|invalid_argument|deadline_exceeded|already_exists|permission_denied|resource_exhausted|failed_precondition|aborted|out_of_range|internal|unavailable|data_loss|unauthenticated)$/;
const QUOTED_CHARS_MAX = 500;

/** The errors never quote the values, which are secret if they were swapped. */
export function parseEndpoint(url = '', token = ''): Endpoint {
  const parsed = URL.canParse(url) ? new URL(url) : undefined;
  const base = parsed && parsed.origin + parsed.pathname;
  if (base === undefined || !/^https?:/.test(base) || parsed?.href !== base)
    throw new ParleyError(
      'BAD_OPTION',
      'url must be an address such as https://chat.example.org, without a query or password',
    );
  if (!/^[!-~]+$/.test(token.trim()))
    throw new ParleyError(
      'BAD_OPTION',
      'token must be a service token; create one with `parley token create --app NAME --scope server`',
    );
  return { url: base.replace(/\/+$/, ''), token: token.trim() };
}

export async function sendRequest({ url, token }: Endpoint, attempt: Attempt): Promise<object> {
  const { method, signal, timeoutMs } = attempt;
  signal?.throwIfAborted();
  const controller = new AbortController();
  const abort = (): void => controller.abort();
  const timer = setTimeout(abort, timeoutMs);
  const silence = setTimeout(abort, attempt.silenceMs);
  signal?.addEventListener('abort', abort);
  let response: Response;
  let bytes: Uint8Array;
  try {
    response = await platformFetch(`${url}/${method.parent.typeName}/${method.name}`, {
      method: 'POST',
      headers: {
        authorization: `Bearer ${token}`,
        'content-type': 'application/proto',
        'connect-protocol-version': '1',
        'user-agent': 'parley-server-node/0.8.0',
        'idempotency-key': attempt.idempotencyKey,
      },
      body: attempt.body,
      signal: controller.signal,
      redirect: 'manual',
      // Next.js can otherwise cache the response, even of a POST request.
      cache: 'no-store',
    });
    clearTimeout(silence);
    bytes = new Uint8Array(await response.arrayBuffer());
  } catch (error) {
    signal?.throwIfAborted();
    if (!controller.signal.aborted) throw toNetworkError(url, error);
    throw new ParleyError(
      'DEADLINE',
      `${url} did not respond to ${method.name} in time; check the server, or raise timeoutMs`,
    );
  } finally {
    clearTimeout(timer);
    clearTimeout(silence);
    signal?.removeEventListener('abort', abort);
  }
  if (response.ok && response.headers.get('content-type') === 'application/proto')
    return decodeResponse(method.output, bytes);
  throw parseServerError(bytes) ?? toHttpError(url, response, bytes);
}

function toNetworkError(url: string, error: unknown): ParleyError {
  const { code = '', message = String(error) } = ((error as Error).cause ?? error) as {
    code?: string;
    message?: string;
  };
  return new ParleyError(
    'UNREACHABLE',
    `the request to ${url} failed (${message || code}); ${CHECK_URL}, and that the server is running`,
    { cause: error, retryable: !/CERT|ERR_SSL|UNABLE_TO_VERIFY/.test(code) },
  );
}

function parseServerError(bytes: Uint8Array): ParleyError | undefined {
  try {
    const { message = '', details } = JSON.parse(new TextDecoder().decode(bytes)) as ErrorBody;
    const detail = details?.find(({ type }) => type === ErrorInfoSchema.typeName);
    if (detail === undefined) return undefined;
    const info = fromBinary(ErrorInfoSchema, base64Decode(detail.value));
    const advice = info.reason === 'PROTOCOL_UNSUPPORTED' ? `; ${CHECK_URL}` : '';
    return new ParleyError(info.reason, message + advice, {
      requestId: info.requestId,
      retryAfterMs: Number(info.retryAfterMs),
      metadata: info.metadata,
    });
  } catch {
    return undefined;
  }
}

/** Describes an error from the Connect protocol layer, which has no reason. Returns undefined for any other body. */
function describeConnectError(bytes: Uint8Array): string | undefined {
  try {
    const { code = '', message = '' } = JSON.parse(new TextDecoder().decode(bytes)) as ErrorBody;
    return CONNECT_CODES.test(code)
      ? `(${code}: ${message.slice(0, QUOTED_CHARS_MAX)})`
      : undefined;
  } catch {
    return undefined;
  }
}

export function getRetryAfterMs(headers: Headers): number {
  const retryAfter = headers.get('retry-after') ?? '';
  const waitMs = /^\d+$/.test(retryAfter)
    ? Number(retryAfter) * 1000
    : Date.parse(retryAfter) - Date.now();
  return waitMs > 0 ? waitMs : 0;
}

/** Describes a response from a proxy, or from something other than Parley. */
function toHttpError(url: string, { status, headers }: Response, bytes: Uint8Array): ParleyError {
  // Proxies report an outage with various statuses, such as Cloudflare's 521. A static file server rejects POST with 501.
  const retryable = status === 408 || status === 429 || (status >= 500 && status !== 501);
  const cause = describeConnectError(bytes);
  let advice = retryable || cause !== undefined ? CHECK_PROXY : CHECK_URL;
  if (status === 413) advice = RAISE_LIMIT;
  return new ParleyError(
    retryable ? 'UNREACHABLE' : 'BAD_RESPONSE',
    `${url} returned HTTP ${status} ${cause ?? 'instead of an API response'}; ${advice}`,
    { retryable, retryAfterMs: getRetryAfterMs(headers) },
  );
}
