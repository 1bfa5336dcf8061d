/**
 * Checks whether Parley responds at a URL and accepts this page. Browsers report a closed port, a missing path and a
 * CORS rejection with the same error, so this makes its own requests. They carry no token.
 */
import { platformFetch } from '../../../../core/portable/platform-fetch.ts';
import { ConnectionError, type ProblemKind } from './connection-error.ts';

const PROBE_MS = 5_000;
const LOCAL_HOST = /^(127(\.\d+){3}|\[::1\]|(.+\.)?localhost)$/;

interface Meta {
  readonly featureLevel?: number;
  readonly reason?: string;
  readonly metadata?: { readonly mend?: string };
}

interface Platform {
  readonly location?: { readonly href: string; readonly protocol: string };
  readonly navigator?: { readonly onLine?: boolean };
}

/** Resolves to undefined if the server works. Never rejects. A URL that `hasWorked` is never reported as wrong. */
export async function checkServer(
  given: string,
  hasWorked = false,
): Promise<ConnectionError | undefined> {
  const { location } = globalThis as Platform;
  // The WebSocket transport also accepts the URL of its own endpoint.
  const url = given.replace(/^ws(.*)\/v1\/ws$/, 'http$1').replace(/\/$/, '');
  const fail = (kind: ProblemKind, text: string): ConnectionError =>
    new ConnectionError(kind, 'BACKEND_UNAVAILABLE', `url is ${JSON.stringify(given)}, ${text}`);
  const isRelative = location !== undefined && /^(\/|$)/.test(url);
  if (!hasWorked && !isRelative && !/^https?:\/\//i.test(url))
    return fail('wrong-url', 'but it must start with http:// or https://');
  if (!URL.canParse(url, location?.href))
    return fail('wrong-url', 'which is not a valid URL: check its host and port');
  const { origin, protocol, hostname } = new URL(url, location?.href);

  const meta = await fetchMeta(url);
  if (meta?.reason === 'ORIGIN_DENIED') {
    const fix = meta.metadata?.mend ?? 'add it to PARLEY_ALLOWED_ORIGINS';
    const message = `the server at ${origin} does not allow this page's origin: on the server, ${fix}`;
    return new ConnectionError('origin', 'ORIGIN_DENIED', message);
  }
  if (meta !== undefined) return undefined;
  if (hasWorked || isDeviceOffline()) return createOfflineError();
  if (url !== origin && (await fetchMeta(origin)) !== undefined)
    return fail('wrong-url', `but Parley is at ${origin}: remove the rest of the URL`);
  // An opaque response shows that something is listening, even if it sends no CORS headers.
  if ((await request(url, 'no-cors')) !== undefined)
    return fail(
      'wrong-url',
      'but the response from there is not from Parley: check the host and port, and that any proxy forwards /v1 to a running server',
    );
  if (location?.protocol === 'https:' && protocol === 'http:' && !LOCAL_HOST.test(hostname))
    return fail(
      'wrong-url',
      'but browsers block http:// on an HTTPS page: serve Parley over HTTPS',
    );
  return fail(
    'unreachable',
    'but nothing responds there: check the scheme, host and port, that Parley is running, and that no Content-Security-Policy blocks it',
  );
}

export function isDeviceOffline(): boolean {
  return (globalThis as Platform).navigator?.onLine === false;
}

export function createOfflineError(): ConnectionError {
  const message = 'the network or the server is unavailable: try again later';
  return new ConnectionError('offline', 'BACKEND_UNAVAILABLE', message);
}

/** Resolves to undefined unless the response is from Parley. */
async function fetchMeta(url: string): Promise<Meta | undefined> {
  const response = await request(url, 'cors');
  const meta = (await response?.json().catch(() => undefined)) as Meta | null | undefined;
  return meta?.featureLevel !== undefined || meta?.reason === 'ORIGIN_DENIED' ? meta : undefined;
}

function request(url: string, mode: 'cors' | 'no-cors'): Promise<Response | undefined> {
  const signal = AbortSignal.timeout(PROBE_MS);
  return platformFetch(`${url}/v1/meta`, { mode, signal, credentials: 'omit' }).catch(
    () => undefined,
  );
}
