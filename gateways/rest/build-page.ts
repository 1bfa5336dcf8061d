/** Replaces the web client while a clone builds it, because a browser must not load or cache half of a build. */
import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { getHeader, type HttpRequest, type HttpResponse } from '../http/exchange.ts';
import { API_PAGE, type HttpPages } from '../http/http-router.ts';

const BUILDING = `<h1>Parley is almost ready</h1>
<p>The web client is being built, and this page will open it automatically.
<p>If this takes more than a few minutes, run <code>npm run build</code> on the server.`;
const FAILED = `<h1>The web client could not be built</h1>
<p>Run <code>npm run build</code> on the server to see the error and try again.`;
const RETRY_SECONDS = '2';
/** A reload keeps the fragment of the setup link. A `Refresh` header may only scroll to it. */
const RELOAD = `setTimeout(() => location.reload(), ${RETRY_SECONDS}000)`;
const RELOAD_HASH = createHash('sha256').update(RELOAD).digest('base64');

export class BuildPage implements HttpPages {
  readonly #statusFile: string;
  readonly #built: HttpPages;
  #isBuilt = false;

  /** The status file contains `building` or `failed`, and tools/setup.mjs removes it after a successful build. */
  constructor(statusFile: string, built: HttpPages) {
    this.#statusFile = statusFile;
    this.#built = built;
  }

  async handle(request: HttpRequest): Promise<HttpResponse | undefined> {
    if (this.#isBuilt) return this.#built.handle(request);
    const status = await readFile(this.#statusFile, 'utf8').catch(() => undefined);
    this.#isBuilt = status === undefined;
    if (this.#isBuilt) return this.#built.handle(request);
    const isPage =
      ['/', API_PAGE].includes(request.path) || getHeader(request, 'accept').includes('text/html');
    if (!isPage && !/\.\w+$/.test(request.path)) return undefined;
    return {
      status: 503,
      headers: {
        'content-type': 'text/html; charset=utf-8',
        'cache-control': 'no-store',
        'content-security-policy': `default-src 'none'; script-src 'sha256-${RELOAD_HASH}'`,
        'retry-after': RETRY_SECONDS,
      },
      body: `<!doctype html><html lang="en"><meta name="viewport" content="width=device-width">
<meta name="color-scheme" content="light dark"><title>Parley</title>
${status === 'failed' ? FAILED : BUILDING}
<script>${RELOAD}</script>`,
    };
  }
}
