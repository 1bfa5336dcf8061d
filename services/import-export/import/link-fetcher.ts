/** Downloads the files, photos and emoji that an export only links to, through the outbound guards. */
import { setTimeout as sleep } from 'node:timers/promises';
import { ParleyError, toParleyError } from '../../../core/errors.ts';
import { REAL_NETWORK } from '../../../platform/outbound/public-address.ts';
import {
  getRedirectUrl,
  parseRetryAfter,
  PublicFetch,
  type PublicRequest,
  type PublicResponse,
} from '../../../platform/outbound/public-fetch.ts';
import {
  getObject,
  getObjects,
  getString,
  type Json,
  parseObject,
} from '../formats/json-fields.ts';
import { isSlackFileUrl } from './slack-hosts.ts';
import { TemporaryFile } from './temporary-file.ts';

export interface LinkFetcherOptions {
  /** A Slack token with the scopes `files:read`, `emoji:read`, `users:read` and `users:read.email`. */
  readonly token?: string | undefined;
  /** PARLEY_MEDIA_FILE_BYTES_MAX. */
  readonly fileBytesMax: number;
  /** PARLEY_SLACK_URL. */
  readonly slackUrl?: string;
  /** Holds up to four downloads at a time. Defaults to the system's temporary directory. */
  readonly directory?: string;
  /** Rejects unless the directory has room for this many bytes. */
  readonly requireSpace?: (bytes: number) => Promise<void>;
  readonly pause?: (ms: number) => Promise<void>;
}

interface Link {
  readonly url: string;
  /** The size according to the export. */
  readonly sizeBytes?: number | undefined;
}

export interface Download {
  readonly sizeBytes: number;
  readonly mimeType: string;
  open(): AsyncIterable<Uint8Array>;
  /** Frees the disk space. */
  discard(): void;
}

export interface FetchFailure {
  /** Never contains the URL, because Slack's file URLs contain a token. */
  readonly cause: string;
  /** `blocked` means that other links will probably fail too. */
  readonly kind: 'blocked' | 'deleted' | 'size' | 'other';
}

const SLACK_API = 'https://slack.com';
const REDIRECTS_MAX = 5;
const TRIES_MAX = 3;
const THROTTLED_TRIES_MAX = 8;
const THROTTLED_MS_MAX = 5 * 60_000;
const DEADLINE_MS_MIN = 30_000;
const DEADLINE_MS_MAX = 15 * 60_000;
const BYTES_PER_MS_MIN = 100;
const CHUNK_BYTES = 256 * 1024;
const API_BYTES_MAX = 16 * 1024 * 1024;
const USER_PAGES_MAX = 1000;
const EMAIL_SCOPES = 'the scopes users:read and users:read.email';
const DENIED: FetchFailure = {
  kind: 'blocked',
  cause: 'the host requires a sign-in, so provide a Slack token with the files:read scope',
};

export class LinkFetcher {
  readonly #options: LinkFetcherOptions;
  readonly #token: string;
  /** The origin of a mock of Slack, or ''. */
  readonly #mock: string;
  readonly #fetcher: PublicFetch;
  readonly #stopping = new AbortController();
  #downloadingBytes = 0;

  /** Throws BAD_FIELD if the token is malformed. */
  constructor(options: LinkFetcherOptions) {
    this.#options = options;
    this.#token = options.token?.trim() ?? '';
    if (!/^[!-~]{0,1000}$/.test(this.#token))
      throw new ParleyError('BAD_FIELD', 'the Slack token is malformed: copy it again');
    this.#mock = URL.parse(options.slackUrl ?? '')?.origin ?? '';
    this.#fetcher = new PublicFetch({ ...REAL_NETWORK, allowsPrivate: this.#mock !== '' });
  }

  /** Rejects only after `stop`, or if the temporary file cannot be written. */
  async download(
    { url, sizeBytes: expected = 0 }: Link,
    limit: number = Infinity,
  ): Promise<Download | FetchFailure> {
    const bytesMax = Math.min(limit, this.#options.fileBytesMax);
    const tooLarge = { kind: 'size', cause: `the size exceeds ${bytesMax} bytes` } as const;
    if (expected > bytesMax) return tooLarge;
    const file = new DownloadFile(this.#options.directory);
    const transferMs = (expected || bytesMax) / BYTES_PER_MS_MIN;
    const deadlineMs = Math.min(DEADLINE_MS_MAX, DEADLINE_MS_MIN + Math.round(transferMs));
    let download: Download | undefined;
    this.#downloadingBytes += expected;
    try {
      await this.#options.requireSpace?.(Math.max(1, this.#downloadingBytes));
      const answer = await this.#get({ url, bytesMax, deadlineMs, onData: file.write });
      file.throwIfFailed();
      if ('cause' in answer) return answer;
      const { headers, isCut, bytes: sizeBytes = 0 } = answer;
      const mimeType = (headers['content-type']?.split(';')[0] ?? '').trim().toLowerCase();
      // Slack answers a request without access with its sign-in page and status 200.
      const isUpload =
        /^attachment/i.test(headers['content-disposition'] ?? '') ||
        (expected > 0 && sizeBytes === expected);
      if (mimeType === 'text/html' && !isUpload) return DENIED;
      if (isCut) return tooLarge;
      if (sizeBytes === 0) return { kind: 'other', cause: 'the response is empty' };
      download = { sizeBytes, mimeType, open: () => file.read(sizeBytes), discard: file.close };
      return download;
    } finally {
      this.#downloadingBytes -= expected;
      if (download === undefined) file.close();
    }
  }

  /** Returns the `emoji` field of Slack's `emoji.list`, or undefined without a token. */
  async listEmoji(): Promise<{ readonly emoji: Json } | FetchFailure | undefined> {
    if (this.#token === '') return undefined;
    const answer = await this.#callApi('emoji.list', 'the emoji:read scope');
    return 'cause' in answer ? answer : { emoji: getObject(answer.body, 'emoji') };
  }

  /** Returns the email addresses in Slack's `users.list` by user ID, or undefined without a token. */
  async listEmails(): Promise<ReadonlyMap<string, string> | FetchFailure | undefined> {
    if (this.#token === '') return undefined;
    const emails = new Map<string, string>();
    let cursor = '';
    for (let page = 0; page < USER_PAGES_MAX; page++) {
      const query = new URLSearchParams({ limit: '200', ...(cursor && { cursor }) }).toString();
      const answer = await this.#callApi(`users.list?${query}`, EMAIL_SCOPES);
      if ('cause' in answer) return answer;
      for (const user of getObjects(answer.body, 'members')) {
        const email = getString(getObject(user, 'profile'), 'email');
        if (email !== '') emails.set(getString(user, 'id'), email);
      }
      cursor = getString(getObject(answer.body, 'response_metadata'), 'next_cursor');
      if (cursor === '') break;
    }
    if (emails.size > 0) return emails;
    // Without users:read.email, the call succeeds and omits the addresses.
    const cause = `Slack listed no addresses, so check that the token has ${EMAIL_SCOPES}`;
    return { kind: 'blocked', cause };
  }

  /** Makes current and later downloads reject, so that the import stops instead of keeping their links. */
  stop(): void {
    this.#stopping.abort();
    this.#fetcher.stop();
  }

  async #callApi(method: string, scopes: string): Promise<{ readonly body: Json } | FetchFailure> {
    const url = `${this.#mock || SLACK_API}/api/${method}`;
    const limits = { bytesMax: API_BYTES_MAX, deadlineMs: DEADLINE_MS_MIN };
    const answer = await this.#get({ url, ...limits }, true);
    if ('cause' in answer) return answer;
    const body = parseObject(answer.body.toString());
    if (body['ok'] === true) return { body };
    const code = /^[a-z_]{1,50}$/.exec(getString(body, 'error'))?.[0] ?? 'an invalid response';
    return {
      kind: 'blocked',
      cause: `Slack returned ${code}, so check that the token is valid and has ${scopes}`,
    };
  }

  async #get(request: GetRequest, isApi = false): Promise<PublicResponse | FetchFailure> {
    for (let tries = 1; ; tries++) {
      this.#throwIfStopped();
      const answer = await this.#followRedirects(request, isApi).catch(toParleyError);
      this.#throwIfStopped();
      const waitMs = getRetryDelay(answer, tries);
      if (waitMs === undefined) return checkAnswer(answer);
      const { signal } = this.#stopping;
      await (this.#options.pause?.(waitMs) ?? sleep(waitMs, 0, { signal }).catch(() => 0));
    }
  }

  /** `PublicFetch` would send the token to the target of a redirect. */
  async #followRedirects(request: GetRequest, isApi: boolean): Promise<PublicResponse> {
    let { url } = request;
    let sendsToken = this.#token !== '';
    for (let redirects = 0; ; redirects++) {
      sendsToken &&= (isApi && redirects === 0) || isSlackFileUrl(url, this.#mock);
      const headers = sendsToken ? { authorization: `Bearer ${this.#token}` } : {};
      const answer = await this.#fetcher.fetch({ ...request, url, method: 'GET', headers });
      const next = redirects < REDIRECTS_MAX ? getRedirectUrl(answer) : undefined;
      if (next === undefined) return answer;
      url = next;
    }
  }

  #throwIfStopped(): void {
    if (this.#stopping.signal.aborted)
      throw new ParleyError('BACKEND_UNAVAILABLE', 'the import was stopped');
  }
}

type GetRequest = Pick<PublicRequest, 'url' | 'bytesMax' | 'deadlineMs' | 'onData'>;

/** Returns undefined if the request should not be repeated. */
function getRetryDelay(answer: PublicResponse | ParleyError, tries: number): number | undefined {
  const backoffMs = 500 * 2 ** tries;
  if (!(answer instanceof ParleyError) && answer.status === 429) {
    const waitMs = parseRetryAfter(answer.headers['retry-after'] ?? '') || backoffMs;
    return tries < THROTTLED_TRIES_MAX && waitMs <= THROTTLED_MS_MAX ? waitMs : undefined;
  }
  const isTemporary =
    answer instanceof ParleyError ? answer.reason !== 'BAD_FIELD' : answer.status >= 500;
  return isTemporary && tries < TRIES_MAX ? backoffMs : undefined;
}

function checkAnswer(answer: PublicResponse | ParleyError): PublicResponse | FetchFailure {
  if (answer instanceof ParleyError) {
    const prefix = answer.reason === 'BACKEND_UNAVAILABLE' ? 'the connection failed with ' : '';
    return { kind: 'blocked', cause: prefix + answer.message };
  }
  const { status } = answer;
  if (status === 200) return answer;
  if (status === 401 || status === 403) return DENIED;
  if (status === 404 || status === 410)
    return { kind: 'deleted', cause: 'the host no longer has the file' };
  return { kind: 'other', cause: `the host returned status ${status}` };
}

/** Receives a response body. `write` must not throw, so it keeps its error for later. */
class DownloadFile {
  readonly #file: TemporaryFile;
  #error: Error | undefined;

  constructor(directory: string | undefined) {
    this.#file = new TemporaryFile(directory);
  }

  readonly write = (chunk: Uint8Array, position: number): void => {
    try {
      this.#file.write(chunk, position);
    } catch (thrown) {
      this.#error = thrown instanceof Error ? thrown : new Error(String(thrown));
    }
  };

  throwIfFailed(): void {
    if (this.#error !== undefined) throw this.#error;
  }

  async *read(sizeBytes: number): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < sizeBytes; at += CHUNK_BYTES)
      yield this.#file.read(at, Math.min(CHUNK_BYTES, sizeBytes - at));
  }

  readonly close = (): void => this.#file.close();
}
