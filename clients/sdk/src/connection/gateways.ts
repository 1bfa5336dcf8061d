/**
 * Chooses which server URL to connect to. Normally this is the URL that the application configured. While that URL is
 * unreachable, it falls back to one of the gateways that the server advertised during the last connection.
 */
import { platformFetch } from '../../../../core/portable/platform-fetch.ts';
export class Gateways {
  readonly #primary: string;
  #urls: readonly string[];

  constructor(url: string) {
    this.#primary = url;
    this.#urls = [url];
  }

  /** The URL that is currently in use. */
  get url(): string {
    return this.#urls[0] ?? this.#primary;
  }

  /** The fallback gateway's URL, or undefined while the application's URL is in use. */
  get other(): string | undefined {
    return this.url === this.#primary ? undefined : this.url;
  }

  setUrls(urls: readonly string[]): void {
    const allowed = urls.filter((url) => !isDowngrade(this.#primary, url));
    this.#urls = [...new Set([this.url, this.#primary, ...allowed])];
  }

  /** Moves these URLs to the front, so that the next connection uses the first of them. */
  prefer(urls: readonly string[]): void {
    this.#urls = [...new Set([...urls, ...this.#urls])];
  }

  /** Moves on to the next URL because the current one is unreachable. */
  failed(): void {
    const [first = this.#primary, ...others] = this.#urls;
    this.#urls = [...others, first];
  }
}

const TLS_URL = /^(https|wss):/i;

/** A client that uses TLS must not send its tokens to a gateway without TLS. */
export function isDowngrade(from: string, to: string): boolean {
  return TLS_URL.test(from) && !TLS_URL.test(to);
}

/**
 * Returns the HTTP URLs of the server's gateways, any of which can be used instead of the current one. The server lists
 * draining gateways last rather than omitting them, because they may be back up by the time they are needed.
 */
export async function fetchGateways(url: string): Promise<readonly string[]> {
  // Limitation: outside multi-region clusters (gateway-selector.ts), a web page does not
  // fail over to other hostnames, because they would have to allow its origin.
  if ('location' in globalThis || !url.startsWith('http')) return [];
  const answer = await platformFetch(`${url.replace(/\/$/, '')}/v1/gateways`);
  const gateways = (await answer.json()) as { readonly url: string }[];
  return gateways.map((gateway) => gateway.url);
}
