/**
 * Makes a single request to a URL supplied by a user or an operator. It enforces the address rules, an overall deadline
 * and a limit on the response size.
 */
import { request as httpRequest, type IncomingHttpHeaders } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { ProxyError } from '../../core/monitoring/diagnosis.ts';
import { ParleyError } from '../../core/errors.ts';
import { createGuardedAgents, validateUrl, type AddressRules } from './public-address.ts';

export interface PublicRequest {
  readonly url: string;
  readonly method: 'GET' | 'POST';
  /** These headers are also sent when following redirects. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array | string;
  /** The maximum size of the response body. Anything beyond this is not read, and the connection is closed. */
  readonly bytesMax: number;
  /** Covers everything from the DNS lookup to the end of the response, including redirects. */
  readonly deadlineMs: number;
  /**
   * By default, redirects are not followed. If this is set, they are followed for GET requests only, and each target is
   * validated in the same way as the original URL.
   */
  readonly redirectsMax?: number;
  /** Receives the body of a response with status 200, which is then not kept in memory. It must not throw. */
  readonly onData?: (chunk: Buffer, position: number) => void;
}

export interface PublicResponse {
  /** The final URL, after all redirects. */
  readonly url: string;
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
  /** The number of body bytes received. */
  readonly bytes?: number;
  /** True if the body was truncated. */
  readonly isCut: boolean;
}

const REDIRECTIONS: ReadonlySet<number> = new Set([301, 302, 303, 307, 308]);

export class PublicFetch {
  readonly #rules: AddressRules;
  readonly #agents: ReturnType<typeof createGuardedAgents>;
  #isStopped = false;

  constructor(rules: AddressRules) {
    this.#rules = rules;
    this.#agents = createGuardedAgents(rules);
  }

  /**
   * Resolves for any HTTP status. Rejects with BAD_FIELD if the rules forbid the request, DEADLINE on timeout, and
   * BACKEND_UNAVAILABLE if the host does not respond.
   */
  async fetch(request: PublicRequest): Promise<PublicResponse> {
    // `AbortSignal.timeout` would retain each finished request until its deadline, and then wake the thread.
    const deadline = new AbortController();
    const timer = setTimeout(() => deadline.abort(), request.deadlineMs).unref();
    try {
      return await this.#followRedirects(request, deadline.signal);
    } finally {
      clearTimeout(timer);
    }
  }

  async #followRedirects(request: PublicRequest, signal: AbortSignal): Promise<PublicResponse> {
    const redirectsMax = request.method === 'GET' ? (request.redirectsMax ?? 0) : 0;
    let { url } = request;
    for (let redirects = 0; ; redirects++) {
      const fault = validateUrl(url, this.#rules);
      if (fault !== undefined) throw new ParleyError('BAD_FIELD', `invalid URL: ${fault}`);
      const answer = await this.#send({ ...request, url }, signal).catch((thrown: unknown) => {
        throw signal.aborted
          ? new ParleyError('DEADLINE', `no response within ${request.deadlineMs / 1000} s`)
          : toFetchError(thrown);
      });
      const next = redirects < redirectsMax ? getRedirectUrl(answer) : undefined;
      if (next === undefined) return answer;
      url = next;
    }
  }

  /** Closes the keep-alive connections. In-flight requests fail. */
  stop(): void {
    this.#isStopped = true;
    this.#agents.http.destroy();
    this.#agents.https.destroy();
  }

  #send(request: PublicRequest, signal: AbortSignal): Promise<PublicResponse> {
    const { url, method, headers, body, bytesMax, onData } = request;
    const isTls = new URL(url).protocol === 'https:';
    return new Promise((done, fail) => {
      // Listen for the abort ourselves. Node only reports it once the request has a socket, not during a DNS lookup or
      // while the request is queued in the agent.
      signal.addEventListener('abort', () => fail(new Error('the request timed out')));
      signal.throwIfAborted();
      let hasResponse = false;
      const outgoing = (isTls ? httpsRequest : httpRequest)(
        url,
        { method, headers: { ...headers }, agent: this.#agents[isTls ? 'https' : 'http'], signal },
        (response) => {
          hasResponse = true;
          const chunks: Buffer[] = [];
          let bytes = 0;
          const end = (isCut: boolean): void =>
            done({
              ...{ url, status: response.statusCode ?? 0, headers: response.headers },
              ...{ body: Buffer.concat(chunks).subarray(0, bytesMax), bytes, isCut },
            });
          response.on('error', fail);
          response.on('end', () => end(false));
          response.on('data', (chunk: Buffer) => {
            if (onData !== undefined && response.statusCode === 200) onData(chunk, bytes);
            else chunks.push(chunk);
            bytes += chunk.length;
            if (bytes <= bytesMax) return;
            end(true);
            response.destroy();
          });
        },
      );
      outgoing.on('error', (error) => {
        // Retry if the host closed a keep-alive connection just as we reused it, since that does not mean that the host
        // is down.
        const wasClosed = outgoing.reusedSocket && 'code' in error && error.code === 'ECONNRESET';
        if (wasClosed && !hasResponse && !signal.aborted && !this.#isStopped)
          this.#send(request, signal).then(done, fail);
        else fail(error);
      });
      outgoing.end(body);
    });
  }
}

/**
 * Parses a Retry-After value, which is either a number of seconds or a date (RFC 9110 §10.2.3). Returns 0 if no value
 * was given.
 */
export function parseRetryAfter(header: string): number {
  const seconds = /^\d+$/.test(header) ? Number(header) : (Date.parse(header) - Date.now()) / 1000;
  return Number.isFinite(seconds) ? Math.min(Math.max(0, seconds), 24 * 3600) * 1000 : 0;
}

export function getRedirectUrl({ status, headers, url }: PublicResponse): string | undefined {
  const { location } = headers;
  if (!REDIRECTIONS.has(status) || location === undefined) return undefined;
  return URL.canParse(location, url) ? new URL(location, url).href : undefined;
}

export function toFetchError(thrown: unknown): ParleyError {
  if (thrown instanceof ParleyError) return thrown;
  if (thrown instanceof ProxyError)
    return new ParleyError('BACKEND_UNAVAILABLE', thrown.message, {}, { cause: thrown });
  const isNamed = thrown instanceof Error && 'code' in thrown;
  const text = isNamed ? String(thrown.code) : 'the connection failed';
  return new ParleyError('BACKEND_UNAVAILABLE', text, {}, { cause: thrown });
}
