/** Sends a request to the REST API and reports every failure as a ClientError. */
import { platformFetch } from '../../../../core/portable/platform-fetch.ts';
import type { WireError } from './contract.ts';
import { ClientError, toClientError } from './errors.ts';

export const REQUEST_MS = 15_000;

interface RequestOptions {
  readonly url: string;
  readonly body?: unknown;
  readonly token?: string;
  readonly timeoutMs?: number;
  readonly fetch?: typeof fetch | undefined;
}

export async function requestJson(
  method: string,
  path: string,
  o: RequestOptions,
): Promise<unknown> {
  const { url, fetch: call = platformFetch, timeoutMs = REQUEST_MS } = o;
  const headers: Record<string, string> = {};
  if (o.body !== undefined) headers['content-type'] = 'application/json';
  if (o.token !== undefined) headers['authorization'] = `Bearer ${o.token}`;
  const init: RequestInit = { method, headers, signal: AbortSignal.timeout(timeoutMs) };
  if (o.body !== undefined) init.body = JSON.stringify(o.body);
  let response: Response;
  let text: string;
  try {
    response = await call(url.replace(/\/$/, '') + path, init);
    text = await response.text();
  } catch (cause) {
    throw new ClientError('BACKEND_UNAVAILABLE', describeUnreachable(url), { cause });
  }
  const answer = text === '' ? {} : (parse(text) ?? {});
  if (!response.ok) throw toClientError(answer as WireError);
  return answer;
}

/** Browsers do not expose CORS rejections to scripts, so a rejection looks like an unreachable server. */
function describeUnreachable(url: string): string {
  const { location } = globalThis as { readonly location?: { readonly origin?: string } };
  const origin = location?.origin;
  const text = `the server cannot be reached at ${url}`;
  if (/^[\w.-]+:\d+/.test(url)) return `${text}: the URL must start with http:// or https://`;
  if (origin === undefined || !URL.canParse(url) || new URL(url).origin === origin) return text;
  return `${text}; if it is running, it may not allow the origin ${origin} (CORS): start it with PARLEY_ALLOWED_ORIGINS=${origin}`;
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    // The response is an error page from a proxy.
    return { reason: 'BACKEND_UNAVAILABLE', message: 'the response was not JSON' };
  }
}
