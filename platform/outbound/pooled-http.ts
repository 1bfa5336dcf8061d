/**
 * Sends frequent, small POST requests over kept-alive connections, for a fraction of the CPU time of `fetch`. A request
 * can arrive twice, because it is repeated if its connection turns out to be closed. Redirects are not followed.
 */
import type { Dispatcher } from 'undici';
import type { Timers } from '../../core/clock.ts';
import { ParleyError } from '../../core/errors.ts';
import { REAL_TIMERS } from '../system/real-time.ts';
import type * as ProxyPools from './proxy-pools.ts';
import { validateUrl, type AddressRules } from './public-address.ts';
import { toFetchError } from './public-fetch.ts';

interface PooledHttpOptions {
  /** Required if users supply the URLs. The next three options apply only without rules. */
  readonly rules?: AddressRules;
  readonly usesHttp2?: boolean;
  /** A client certificate and its key, in PEM format. */
  readonly certificate?: string;
  /** Whether NODE_USE_ENV_PROXY applies, as it does to `fetch`. */
  readonly followsEnvProxy?: boolean;
  readonly timers?: Timers;
}

export interface PooledResponse {
  readonly status: number;
  /** The first value of each header. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  /** Truncated to `RESPONSE_BYTES_MAX`. */
  readonly body: string;
}

interface Pool {
  readonly origin: string;
  readonly dispatcher: Dispatcher;
  inFlight: number;
  responses: number;
}

/** Covers everything from the DNS lookup to the end of the response, including a repeat. */
const DEADLINE_MS = 10_000;
/** Shorter than the deadline, so that a configured service that cannot be reached is reported as an outage. */
const CONNECT_MS = 8_000;
/** TCP keepalive probes preserve a NAT's mapping, and close a dead connection while it is idle. */
const PROBE_AFTER_MS = 10_000;
/** Apple treats frequent reconnects as an attack. */
const RECONNECT_INTERVAL_MS = 60_000;
const RESPONSE_BYTES_MAX = 16_384;
/** Beyond this limit, the least recently used origin loses its connections once its requests have ended. */
const ORIGINS_MAX = 128;
const GUARDED_CONNECTIONS_MAX = 64;
const HTTP1 = {
  allowH2: false,
  connections: 128,
  keepAliveTimeout: 60_000,
  keepAliveMaxTimeout: 60_000,
};
const HTTP2 = {
  connections: 4,
  // Apple allows only one stream on a new connection. The pool retries the streams that Apple refuses.
  h2Options: { maxConcurrentStreams: 100 },
  // Apple asks providers to keep their connections open.
  keepAliveTimeout: 24 * 3_600_000,
};
const CLOSED_CODES: ReadonlySet<unknown> = new Set([
  'ECONNRESET',
  'EPIPE',
  'ETIMEDOUT',
  'UND_ERR_SOCKET',
]);

/** Loaded by the first request, because undici is large. */
let library: typeof ProxyPools;

export class PooledHttp {
  readonly #options: PooledHttpOptions;
  /** The pool for each origin's next request, least recently used first. */
  readonly #current = new Map<string, Pool>();
  /** Also includes the pools that are only finishing their requests. */
  readonly #open = new Set<Pool>();
  #lastUsed: Pool | undefined;
  #mayReconnect = true;
  #isStopped = false;

  constructor(options: PooledHttpOptions) {
    this.#options = options;
  }

  /**
   * Resolves for any HTTP status. Rejects with BAD_FIELD if the rules forbid the request, DEADLINE on timeout, and
   * BACKEND_UNAVAILABLE if the host does not respond.
   */
  async post(
    url: string,
    headers: Readonly<Record<string, string>>,
    body: Uint8Array | string,
  ): Promise<PooledResponse> {
    const { rules, usesHttp2, timers = REAL_TIMERS } = this.#options;
    const fault = rules && validateUrl(url, rules);
    if (fault !== undefined) throw new ParleyError('BAD_FIELD', `invalid URL: ${fault}`);
    library ??= await import('./proxy-pools.ts');
    const { origin, pathname, search } = new URL(url);
    const request = { origin, path: pathname + search, method: 'POST', headers, body };
    let pool = this.#getPool(origin);
    const responsesBefore = pool.responses;
    let attempt = new Attempt();
    const deadline = timers.after(DEADLINE_MS, () => {
      // If nothing was answered meanwhile, the pool's other connections may be dead too.
      // An aborted HTTP/2 request leaves its connection open, and the responses may have come from another one.
      if (usesHttp2 || pool.responses === responsesBefore) this.#retire(pool);
      attempt.abort(new ParleyError('DEADLINE', `no response within ${DEADLINE_MS / 1000} s`));
    });
    try {
      return await this.#send(pool, request, attempt);
    } catch (thrown) {
      if (!attempt.wasClosed || pool.responses === 0) throw thrown;
      // The repeat needs a new connection, because the others may be stale too. HTTP/2 requests share theirs.
      if (usesHttp2) {
        this.#retire(pool);
        pool = this.#getPool(origin);
      }
      attempt = new Attempt();
      return await this.#send(usesHttp2 ? pool : this.#createPool(origin), request, attempt);
    } finally {
      deadline.cancel();
    }
  }

  /** Makes later requests use new connections. Repeated calls within a minute have no effect. */
  reconnect(): void {
    if (!this.#mayReconnect) return;
    this.#mayReconnect = false;
    const { timers = REAL_TIMERS } = this.#options;
    timers.after(RECONNECT_INTERVAL_MS, () => (this.#mayReconnect = true));
    for (const pool of this.#current.values()) this.#retire(pool);
  }

  /** Closes all connections. In-flight and later requests fail. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#current.clear();
    await Promise.all([...this.#open].map(({ dispatcher }) => dispatcher.destroy()));
  }

  async #send(
    pool: Pool,
    request: Dispatcher.DispatchOptions,
    attempt: Attempt,
  ): Promise<PooledResponse> {
    pool.inFlight++;
    try {
      pool.dispatcher.dispatch(request, attempt);
      const response = await attempt.response;
      pool.responses++;
      return response;
    } finally {
      pool.inFlight--;
      this.#closeIfUnused(pool);
    }
  }

  #getPool(origin: string): Pool {
    const pool = this.#current.get(origin) ?? this.#createPool(origin);
    if (pool === this.#lastUsed) return pool;
    this.#lastUsed = pool;
    this.#current.delete(origin);
    this.#current.set(origin, pool);
    const [oldest = pool] = this.#current.values();
    if (this.#current.size > ORIGINS_MAX) this.#retire(oldest);
    return pool;
  }

  #createPool(origin: string): Pool {
    if (this.#isStopped) throw new ParleyError('BACKEND_UNAVAILABLE', 'the client has stopped');
    const pool = {
      origin,
      dispatcher: createDispatcher(origin, this.#options),
      inFlight: 0,
      responses: 0,
    };
    this.#open.add(pool);
    return pool;
  }

  #retire(pool: Pool): void {
    if (this.#current.get(pool.origin) === pool) this.#current.delete(pool.origin);
    this.#closeIfUnused(pool);
  }

  #closeIfUnused(pool: Pool): void {
    if (pool.inFlight > 0 || this.#current.get(pool.origin) === pool) return;
    if (this.#open.delete(pool)) void pool.dispatcher.destroy();
  }
}

function createDispatcher(
  origin: string,
  { rules, usesHttp2, certificate, followsEnvProxy }: PooledHttpOptions,
): Dispatcher {
  const options = {
    ...(usesHttp2 ? HTTP2 : HTTP1),
    // The deadline replaces these timers.
    headersTimeout: 0,
    bodyTimeout: 0,
    connect: {
      timeout: rules ? DEADLINE_MS : CONNECT_MS,
      keepAliveInitialDelay: PROBE_AFTER_MS,
      ...(certificate !== undefined && { cert: certificate, key: certificate }),
    },
  };
  if (rules)
    return library.createGuardedPool(
      origin,
      { ...options, connections: GUARDED_CONNECTIONS_MAX },
      rules,
    );
  const proxied = followsEnvProxy ? library.createEnvProxyPool(options) : undefined;
  return proxied ?? library.createPool(origin, options);
}

/** Collects the response to one request. */
class Attempt implements Dispatcher.DispatchHandler {
  #resolve!: (response: PooledResponse) => void;
  #reject!: (error: Error) => void;
  readonly response = new Promise<PooledResponse>((resolve, reject) => {
    this.#resolve = resolve;
    this.#reject = reject;
  });
  /** True if the connection closed after the request was written and before any response. */
  wasClosed = false;
  #controller: Dispatcher.DispatchController | undefined;
  #abortReason: Error | undefined;
  #status = 0;
  readonly #headers: Record<string, string | undefined> = {};
  readonly #chunks: Buffer[] = [];
  #bytes = 0;

  /** A request that is still waiting for a connection is never written. */
  abort(reason: Error): void {
    this.#abortReason = reason;
    this.#reject(reason);
    this.#controller?.abort(reason);
  }

  onRequestStart(controller: Dispatcher.DispatchController): void {
    this.#controller = controller;
    if (this.#abortReason !== undefined) controller.abort(this.#abortReason);
  }

  onResponseStart(
    _: unknown,
    status: number,
    headers: Record<string, string | string[] | undefined>,
  ): void {
    if (status < 200) return;
    this.#status = status;
    for (const [name, value] of Object.entries(headers))
      this.#headers[name] = Array.isArray(value) ? value[0] : value;
  }

  onResponseData(_: unknown, chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
    if (this.#bytes <= RESPONSE_BYTES_MAX) return;
    this.onResponseEnd();
    this.abort(new RangeError('the response is too large'));
  }

  onResponseEnd(): void {
    const body = Buffer.concat(this.#chunks).toString('utf8', 0, RESPONSE_BYTES_MAX);
    this.#resolve({ status: this.#status, headers: this.#headers, body });
  }

  onResponseError(_: unknown, error: Error): void {
    this.wasClosed =
      this.#controller !== undefined &&
      this.#status === 0 &&
      CLOSED_CODES.has(Reflect.get(error, 'code'));
    this.#reject(toFetchError(error));
  }
}
