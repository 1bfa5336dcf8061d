/**
 * Serves the web client's files, with headers that prevent its pages from loading, running or connecting to anything
 * from other origins. Browsers cache files with hashed names indefinitely, but request the HTML page every time.
 */
import { createHash } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import { extname, join, normalize, sep } from 'node:path';
import { gzipSync } from 'node:zlib';
import { getHeader, type HttpRequest, type HttpResponse } from '../http/exchange.ts';
import { API_PAGE, type HttpPages } from '../http/http-router.ts';
import { HttpError } from '../http/http-error.ts';
import { matchesFileEtag } from '../../api/validation/etags.ts';

interface StaticFilesOptions {
  /** The directory containing the built web client. It might not exist. */
  readonly dir: string;
  /** Additional origins that pages may connect to. In practice this is the WebSocket URL. */
  readonly connectSources: () => readonly string[];
  /** Additional origins that images, videos and other files are loaded from and uploaded to. */
  readonly fileSources?: readonly string[];
}

interface CachedFile {
  readonly modifiedMs: number;
  readonly bytes: Buffer;
  /** Compressed copies by content coding, smallest first. */
  readonly encoded: readonly (readonly [coding: string, bytes: Buffer])[];
  /** The etag, without the surrounding quotes. */
  readonly etag: string;
  readonly type: string;
}

const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.json': 'application/json; charset=utf-8',
  '.webmanifest': 'application/manifest+json; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.png': 'image/png',
  '.webp': 'image/webp',
  '.ico': 'image/x-icon',
  '.woff2': 'font/woff2',
  '.txt': 'text/plain; charset=utf-8',
  '.map': 'application/json; charset=utf-8',
};
const COMPRESSIBLE = /^(text|application|image\/svg)/;
const HASHED_NAME = /[.-][A-Za-z0-9_-]{8,}\.[a-z0-9]+$/;
/**
 * The files that other sites' pages load. They contain no user data, so every origin may read them. This also lets
 * `<parley-chat>` load on a page whose origin the API rejects, and explain the problem there.
 */
const EMBEDDED_NAME = /^(?:parley-(?:chat|sdk)\.js$|parley-chat\/|emoji\/)/;
const EMBEDDED_HEADERS = {
  'access-control-allow-origin': '*',
  'cross-origin-resource-policy': 'cross-origin',
};
const CACHED_FILES_MAX = 500;
const FILE_BYTES_MAX = 16 * 1024 * 1024;
const YEAR_S = 31_536_000;

export class StaticFiles implements HttpPages {
  readonly #dir: string;
  readonly #connectSources: () => readonly string[];
  readonly #fileSources: readonly string[];
  readonly #cache = new Map<string, CachedFile>();

  constructor(options: StaticFilesOptions) {
    this.#dir = options.dir;
    this.#connectSources = options.connectSources;
    this.#fileSources = options.fileSources ?? [];
  }

  /** Returns undefined if there is no such file. Rejects methods other than GET and HEAD. */
  async handle(request: HttpRequest): Promise<HttpResponse | undefined> {
    const { path } = request;
    const name = resolveFileName(path);
    const isPage = name !== undefined && extname(name) === '';
    const file = name === undefined || isPage ? undefined : await this.#load(name);
    if (name !== undefined && EMBEDDED_NAME.test(name)) return this.#embed(request, name, file);
    if (file !== undefined && name !== undefined)
      return this.#buildResponse(request, file, HASHED_NAME.test(name));
    if (path === API_PAGE) {
      const page = await this.#load('docs.html');
      return page && this.#buildResponse(request, page, false);
    }
    // Any other URL that a user opens is a route in the single-page app.
    const isForUsers = path === '/' || getHeader(request, 'accept').includes('text/html');
    if (!isPage || !isForUsers) return undefined;
    const page = await this.#load('index.html');
    return page && this.#buildResponse(request, page, false);
  }

  /** A page must be able to read the 404, which shows that an upgrade has replaced the file. */
  #embed(request: HttpRequest, name: string, file: CachedFile | undefined): HttpResponse {
    if (file === undefined)
      throw new HttpError(
        'PROTOCOL_UNSUPPORTED',
        'this version has no such file; reload the page',
        {
          status: 404,
          headers: EMBEDDED_HEADERS,
        },
      );
    const response = this.#buildResponse(request, file, HASHED_NAME.test(name));
    return { ...response, headers: { ...response.headers, ...EMBEDDED_HEADERS } };
  }

  #buildResponse(request: HttpRequest, file: CachedFile, isImmutable: boolean): HttpResponse {
    if (request.method !== 'GET' && request.method !== 'HEAD')
      throw new HttpError('PROTOCOL_UNSUPPORTED', 'static files support only GET and HEAD', {
        status: 405,
        headers: { allow: 'GET, HEAD' },
      });
    const [coding, body = file.bytes] =
      file.encoded.find(([one]) => acceptsCoding(request, one)) ?? [];
    // Each encoding is a separate representation with its own etag (RFC 9110 §8.8.3.3).
    const etag = coding === undefined ? file.etag : `${file.etag}-${coding}`;
    const headers = { etag: `"${etag}"`, ...this.#buildHeaders(isImmutable) };
    if (matchesFileEtag(getHeader(request, 'if-none-match'), etag)) return { status: 304, headers };
    const encoding = coding === undefined ? {} : { 'content-encoding': coding };
    return {
      status: 200,
      headers: { ...headers, 'content-type': file.type, ...encoding },
      body,
    };
  }

  #buildHeaders(isImmutable: boolean): Record<string, string> {
    return {
      vary: 'Accept-Encoding',
      'cache-control': isImmutable ? `public, max-age=${YEAR_S}, immutable` : 'no-cache',
      'content-security-policy': buildCsp(this.#connectSources(), this.#fileSources),
      'x-content-type-options': 'nosniff',
      'referrer-policy': 'no-referrer',
      'cross-origin-opener-policy': 'same-origin',
      'cross-origin-resource-policy': 'same-origin',
      'permissions-policy': 'camera=(self), microphone=(self), geolocation=()',
    };
  }

  async #load(name: string): Promise<CachedFile | undefined> {
    const path = join(this.#dir, name);
    try {
      const { mtimeMs, size } = await stat(path);
      const known = this.#cache.get(name);
      if (known?.modifiedMs === mtimeMs) return known;
      if (size > FILE_BYTES_MAX) return undefined;
      const bytes = await readFile(path);
      // Brotli is too slow to run here, so it is used only if the build has written a copy.
      const brotli = await readFile(`${path}.br`).catch(() => undefined);
      const file = createCachedFile(name, bytes, brotli, mtimeMs);
      if (this.#cache.size >= CACHED_FILES_MAX) this.#cache.clear();
      this.#cache.set(name, file);
      return file;
    } catch {
      return undefined;
    }
  }
}

function buildCsp(connectSources: readonly string[], fileSources: readonly string[]): string {
  return [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    ["img-src 'self' blob: data:", ...fileSources].join(' '),
    "font-src 'self'",
    ["media-src 'self' blob:", ...fileSources].join(' '),
    ["connect-src 'self'", ...connectSources, ...fileSources].join(' '),
    "worker-src 'self'",
    "manifest-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
    'trusted-types parley',
  ].join('; ');
}

/** Whether the client accepts a coding, either by name or through `*`. A quality value of 0 means not acceptable (RFC 9110 §12.5.3). */
function acceptsCoding(request: HttpRequest, wanted: string): boolean {
  const qualities = new Map<string, number>();
  for (const coding of getHeader(request, 'accept-encoding').toLowerCase().split(',')) {
    const [name = '', ...parameters] = coding.split(';').map((part) => part.trim());
    const quality = parameters.find((parameter) => parameter.startsWith('q='));
    qualities.set(name, quality === undefined ? 1 : Number(quality.slice(2)));
  }
  return (qualities.get(wanted) ?? qualities.get(`x-${wanted}`) ?? qualities.get('*') ?? 0) > 0;
}

/** Maps a path to a file in the directory. Returns undefined if the path is not a valid file name. */
function resolveFileName(path: string): string | undefined {
  let decoded: string;
  try {
    decoded = decodeURIComponent(path);
  } catch {
    return undefined;
  }
  if (decoded.includes('\0') || decoded.includes('\\')) return undefined;
  const name = normalize(decoded).replace(/^[/\\]+/, '');
  if (name.split(sep).some((part) => part.startsWith('.') && part !== '.')) return undefined;
  return name === '.' ? '' : name;
}

function createCachedFile(
  name: string,
  bytes: Buffer,
  brotli: Buffer | undefined,
  modifiedMs: number,
): CachedFile {
  const type = TYPES[extname(name)] ?? 'application/octet-stream';
  // Each file is compressed only once, because the result is cached.
  const encoded: [string, Buffer][] = brotli === undefined ? [] : [['br', brotli]];
  if (COMPRESSIBLE.test(type) && bytes.length > 512) encoded.push(['gzip', gzipSync(bytes)]);
  const etag = createHash('sha256').update(bytes).digest('base64url').slice(0, 22);
  return { modifiedMs, bytes, encoded, etag, type };
}
