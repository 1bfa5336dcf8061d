/**
 * Serves the URLs of files stored in a directory. Clients use them to upload parts and download files. No token is
 * needed, because each URL is signed.
 */
import type { Clock } from '../../core/clock.ts';
import { ParleyError, fieldError } from '../../core/errors.ts';
import type { Admission } from '../../api/admission/admission.ts';
import {
  getHeader,
  type HttpExchange,
  type HttpRequest,
  type HttpResponse,
  type HttpService,
} from '../../gateways/http/exchange.ts';
import { HttpError } from '../../gateways/http/http-error.ts';
import { FILES_PATH, type DirectoryStore } from '../../services/media/adapters/directory-store.ts';
import { formatDisposition } from '../../services/media/disposition.ts';
import type { ByteRange } from '../../services/media/ports.ts';
import type { SignedLinks } from '../../services/media/signed-links.ts';

interface FilePagesOptions {
  readonly files: DirectoryStore;
  readonly links: SignedLinks;
  readonly admission: Pick<Admission, 'admitSignedLink'>;
  readonly clock: Clock;
}

const FILE = new RegExp(`^${FILES_PATH}/([A-Za-z0-9-]+)$`);
const PART = new RegExp(`^${FILES_PATH}/([A-Za-z0-9-]+)/(\\d{1,5})$`);
/** Displayed content must never be executed or interpreted as anything other than its declared type. */
const NOTHING_RUNS = "default-src 'none'; style-src 'unsafe-inline'; sandbox";

/** Each request writes its own temporary copy of a part, which no quota counts. */
const REQUESTS_PER_PART_MAX = 2;

export class FilePages implements HttpService {
  readonly #options: FilePagesOptions;
  readonly #uploads = new Map<string, Set<HttpRequest>>();

  constructor(options: FilePagesOptions) {
    this.#options = options;
  }

  getMethods(path: string): readonly string[] {
    if (FILE.test(path)) return ['GET'];
    return PART.test(path) ? ['PUT'] : [];
  }

  getRoute(path: string): string {
    return FILE.test(path) ? `${FILES_PATH}/{key}` : `${FILES_PATH}/{key}/{part}`;
  }

  isOpenToAnyOrigin(path: string): boolean {
    return FILE.test(path);
  }

  async handle(exchange: HttpExchange): Promise<HttpResponse> {
    const { request, verb } = exchange;
    const { links, admission, clock } = this.#options;
    try {
      await admission.admitSignedLink(exchange, async () =>
        links.verify(verb, request.path, request.query, clock.nowMs()),
      );
    } catch (error) {
      if (!(error instanceof ParleyError) || error.reason === 'RATE_LIMITED') throw error;
      throw new HttpError(error.reason, error.message, { status: 403 });
    }
    return verb === 'PUT' ? this.#handleUpload(exchange) : this.#handleDownload(exchange);
  }

  async #handleUpload({ request }: HttpExchange): Promise<HttpResponse> {
    const [, key = '', number = ''] = PART.exec(request.path) ?? [];
    const sizeBytes = Number(request.query.get('size'));
    const sha256 = Buffer.from(request.query.get('sha256') ?? '', 'base64url');
    const announced = getHeader(request, 'content-length');
    if (announced !== '' && Number(announced) !== sizeBytes)
      throw fieldError('sizeBytes', `this part must have ${sizeBytes} bytes`);
    this.#replaceOldest(request);
    await this.#options.files.storePart(
      key,
      { number: Number(number), sizeBytes, sha256 },
      request.body,
    );
    return { status: 204 };
  }

  /** The newest requests win, because a client retries when its previous connection is dead. */
  #replaceOldest(request: HttpRequest): void {
    const requests = this.#uploads.get(request.path) ?? new Set();
    this.#uploads.set(request.path, requests.add(request));
    const [oldest = request] = requests;
    if (requests.size > REQUESTS_PER_PART_MAX) {
      requests.delete(oldest);
      oldest.abort();
    }
    request.onFinished(() => {
      if (requests.delete(request) && requests.size === 0) this.#uploads.delete(request.path);
    });
  }

  async #handleDownload({ request }: HttpExchange): Promise<HttpResponse> {
    const { files, clock } = this.#options;
    const { query } = request;
    const [, key = ''] = FILE.exec(request.path) ?? [];
    const size = Number(query.get('size'));
    const etag = `"${key}"`;
    const maxAge = Math.max(0, Math.floor((Number(query.get('expires')) - clock.nowMs()) / 1000));
    const headers = {
      etag,
      'accept-ranges': 'bytes',
      // A file's content never changes, but its permissions can, so it must not be cached for longer than the URL is
      // valid.
      'cache-control': `public, max-age=${maxAge}, immutable`,
      'content-security-policy': NOTHING_RUNS,
      'cross-origin-resource-policy': 'cross-origin',
    };
    if (getHeader(request, 'if-none-match') === etag) return { status: 304, headers };
    // Check before sending anything, because afterwards an error can only be signaled by closing the connection.
    if (!(await files.isDownloadable(key)))
      throw new ParleyError('MEDIA_UNKNOWN', 'file not found');
    const range = parseRange(request.headers['range'], getHeader(request, 'if-range'), etag, size);
    const { from, until } = range ?? { from: 0, until: size };
    return {
      status: range === undefined ? 200 : 206,
      headers: {
        ...headers,
        'content-type': query.get('type') ?? 'application/octet-stream',
        'content-disposition': formatDisposition(
          query.get('name') ?? '',
          query.get('show') === 'inline',
        ),
        'content-length': String(until - from),
        ...(range === undefined ? {} : { 'content-range': `bytes ${from}-${until - 1}/${size}` }),
      },
      body: files.readRange({ key }, { from, until }),
    };
  }
}

/** Returns undefined if the whole file should be sent. A request for multiple ranges gets the whole file (RFC 9110 §14.2). */
function parseRange(
  header: string | undefined,
  condition: string,
  etag: string,
  size: number,
): ByteRange | undefined {
  if (condition !== '' && condition !== etag) return undefined;
  const found = /^bytes=(\d*)-(\d*)$/.exec((header ?? '').trim());
  const [, first = '', last = ''] = found ?? [];
  if (first === '' && last === '') return undefined;
  const from = first === '' ? Math.max(0, size - Number(last)) : Number(first);
  const until = first === '' || last === '' ? size : Math.min(size, Number(last) + 1);
  if (from < until) return { from, until };
  throw new HttpError('BAD_FIELD', `the file has ${size} bytes`, {
    status: 416,
    headers: { 'content-range': `bytes */${size}` },
  });
}
