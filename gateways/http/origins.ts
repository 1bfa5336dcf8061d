/**
 * Decides which web pages may connect. Pages from the server's own origin and from origins that the operator has
 * allowed are accepted. If a proxy causes the operator's own pages to be rejected, the error explains why and how to
 * fix it.
 */
import { ParleyError } from '../../core/errors.ts';
import type { Logger } from '../../core/monitoring/observe.ts';

interface OriginsOptions {
  /** The origins that the operator allows in addition to the server's own. */
  readonly allowed: readonly string[];
  /** The HTTP server's port, or 0 if unknown. Pages served from it also connect to the faster WebSocket port. */
  readonly httpPort: () => number;
  readonly log: Logger;
}

/** The Origin, Host and Sec-Fetch-Site headers of a browser request. Missing headers are represented as ''. */
interface OriginHeaders {
  readonly origin: string;
  readonly host: string;
  readonly fetchSite: string;
}

/** The maximum number of rejected origins to log, since clients can claim any origin they like. */
const LOGGED_MAX = 20;
/** Matches an origin in the format that browsers send. Header values that do not match are never echoed back. */
const ORIGIN = /^[a-z][a-z\d+.-]{0,30}:\/\/[\w.:[\]-]{1,260}$/i;

export class Origins {
  readonly #allowed: ReadonlySet<string>;
  readonly #httpPort: () => number;
  readonly #log: Logger;
  readonly #logged = new Set<string>();

  constructor(options: OriginsOptions) {
    this.#allowed = new Set(options.allowed.map((origin) => origin.toLowerCase()));
    this.#httpPort = options.httpPort;
    this.#log = options.log;
  }

  /** Only browsers send an Origin header, and only they need this protection. */
  canConnect(origin: string, host: string): boolean {
    return origin === '' || this.isSameOrigin(origin, host) || this.isListed(origin);
  }

  isListed(origin: string): boolean {
    return this.#allowed.has(origin.toLowerCase());
  }

  /** True if the page was loaded from the address that it is calling, or from this host's HTTP port. */
  isSameOrigin(origin: string, host: string): boolean {
    const page = parseUrl(origin);
    const called = parseUrl(`http://${host}`);
    if (page === undefined || called === undefined || page.hostname !== called.hostname)
      return false;
    return page.host === called.host || getPort(page) === this.#httpPort();
  }

  /** Returns the error for a page that is not allowed to connect. Each origin is logged only once. */
  createDeniedError(page: OriginHeaders): ParleyError {
    const origin = ORIGIN.test(page.origin) ? page.origin : 'null';
    const fix = suggestFix(page.fetchSite, origin);
    if (this.#logged.size < LOGGED_MAX && !this.#logged.has(origin)) {
      this.#logged.add(origin);
      this.#log.warn(`rejected a request from another origin: ${fix}`, {
        origin,
        host: page.host,
      });
    }
    return new ParleyError('ORIGIN_DENIED', 'this origin is not allowed to connect', { mend: fix });
  }
}

/**
 * Browsers indicate in Sec-Fetch-Site whether a page is calling its own server. If such a page is still rejected, a
 * proxy is hiding the server's hostname.
 */
function suggestFix(fetchSite: string, origin: string): string {
  const asOwn = `set PARLEY_PUBLIC_URL=${origin}`;
  const asOther = `set PARLEY_ALLOWED_ORIGINS=${origin}`;
  if (fetchSite === 'same-origin')
    return `${asOwn}, because a proxy hides that host name from this server`;
  if (fetchSite !== '') return `${asOther} to allow that site to connect`;
  return `${asOwn} if that is the address of this server, or ${asOther} to allow another site to connect`;
}

function parseUrl(url: string): URL | undefined {
  return URL.canParse(url) ? new URL(url) : undefined;
}

/** A URL omits the default port of its scheme. */
function getPort({ port, protocol }: URL): number {
  return port === '' ? (protocol === 'https:' ? 443 : 80) : Number(port);
}
