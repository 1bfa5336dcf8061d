/** Calls the REST API that OpenSearch and Elasticsearch have in common, and diagnoses its errors. */
import { readFileSync } from 'node:fs';
import type { Pool } from 'undici';
import {
  diagnoseNetworkError,
  diagnoseTimeout,
  type Diagnosis,
} from '../../../../core/monitoring/diagnosis.ts';
import { getErrorCode, ParleyError } from '../../../../core/errors.ts';
import { parseSearchUrl, type SearchTarget } from '../../../../platform/outbound/search-url.ts';
import { decodeKeyFile } from '../../../../core/decode-text.ts';

/** The error of a response, or of one item in it. Its `reason` can quote the request, so it is never reported. */
export interface EngineFailure {
  readonly status?: number;
  readonly error?: { readonly type?: string };
}

const READ_MS_MAX = 10_000;
const WRITE_MS_MAX = 40_000;
const CONNECTIONS_MAX = 16;
const PENDING_MAX = 1_000;
const CHECK_HEALTH = 'check the health of the search cluster, and read its log';
const CHECK_BLOCKS = 'check the health, free disk space and index blocks of the search cluster';
const FIXES: Readonly<Record<number, string>> = {
  401: 'check the user and password in the URL, or that api_key is the encoded key and has not expired',
  403: 'grant the user or API key bulk and multi-get requests, and all permissions on the indexes with this prefix',
  429: 'add capacity to the search cluster',
};

export class EngineError extends ParleyError {
  readonly diagnosis: Diagnosis;
  /** The engine's name for the error, such as `index_not_found_exception`. */
  readonly type: string;

  constructor(diagnosis: Diagnosis, type = '') {
    super(
      'BACKEND_UNAVAILABLE',
      `cannot use the search engine: ${diagnosis.cause}; ${diagnosis.fix}`,
    );
    this.diagnosis = diagnosis;
    this.type = type;
  }
}

export function toEngineError({ status = 500, error }: EngineFailure): EngineError {
  const cause = `it returned status ${status}${error?.type === undefined ? '' : ` (${error.type})`}`;
  const fix = error?.type === 'cluster_block_exception' ? CHECK_BLOCKS : FIXES[status];
  return new EngineError({ cause, fix: fix ?? CHECK_HEALTH }, error?.type);
}

/** Idle connections close by themselves. Redirects are not followed. */
export class RestClient {
  readonly #target: SearchTarget;
  #pool: Pool | undefined;

  constructor(target: SearchTarget) {
    this.#target = target;
  }

  /** A string body is sent as newline-delimited JSON. Every failure is an EngineError. */
  async request<T>(method: string, path: string, body?: object | string): Promise<T> {
    const { authorization } = this.#target;
    const isBulk = typeof body === 'string';
    const deadlineMs = isBulk || method === 'PUT' ? WRITE_MS_MAX : READ_MS_MAX;
    const signal = AbortSignal.timeout(deadlineMs);
    try {
      const pool = await this.#getPool();
      if (pool.stats.size >= PENDING_MAX)
        throw new EngineError({ cause: 'too many requests are pending', fix: CHECK_HEALTH });
      const response = await pool.request({
        method,
        path,
        signal,
        headers: {
          'content-type': isBulk ? 'application/x-ndjson' : 'application/json',
          ...(authorization !== '' && { authorization }),
        },
        body: typeof body === 'object' ? JSON.stringify(body) : (body ?? null),
      });
      if (response.statusCode < 300) return (await response.body.json()) as T;
      const failure = (await response.body.json().catch(() => ({}))) as EngineFailure;
      throw toEngineError({ ...failure, status: response.statusCode });
    } catch (thrown) {
      if (thrown instanceof EngineError) throw thrown;
      throw new EngineError(signal.aborted ? diagnoseTimeout(deadlineMs) : diagnoseError(thrown));
    }
  }

  /** Returns the names of the indexes that have the configured prefix. */
  async listIndexes(): Promise<readonly string[]> {
    return Object.keys(
      await this.request<object>('GET', `/${this.#target.prefix}-*/_settings/index.uuid`),
    );
  }

  async #getPool(): Promise<Pool> {
    const { origin, caFile } = this.#target;
    const { createPool } = await import('../../../../platform/outbound/proxy-pools.ts');
    this.#pool ??= createPool(origin, {
      connections: CONNECTIONS_MAX,
      // With HTTP/2, the number of connections would not limit concurrent requests.
      allowH2: false,
      connect: caFile === '' ? {} : { ca: decodeKeyFile(readFileSync(caFile)) },
    });
    return this.#pool;
  }
}

/** Checks the address, the certificate and the credentials, for `parley doctor`. */
export async function checkSearchEngine(url: string): Promise<Diagnosis | undefined> {
  try {
    await new RestClient(parseSearchUrl(url)).listIndexes();
    return undefined;
  } catch (thrown) {
    if (thrown instanceof EngineError) return thrown.diagnosis;
    throw thrown;
  }
}

function diagnoseError(thrown: unknown): Diagnosis {
  const code = String(getErrorCode(thrown));
  if (/^(ENOENT|EACCES|EISDIR)$/.test(code))
    return { cause: `cannot read the CA file (${code})`, fix: 'check ca= in the URL' };
  return (
    diagnoseNetworkError(thrown, 'add ca=<CA file> to the URL') ?? {
      cause: 'the response was incomplete or not JSON',
      fix: 'check that the URL names the REST port, and whether that port expects https://',
    }
  );
}
