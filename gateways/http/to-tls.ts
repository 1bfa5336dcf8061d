/** Redirects plaintext requests on a TLS port to the same URL with https. */
import { headerOf, type HttpExchange, type HttpResponse, type HttpService } from './exchange.ts';
import { HttpRefusal } from './refusal.ts';

const ALL_METHODS = ['GET', 'POST', 'PUT', 'PATCH', 'DELETE'];

export class ToTls implements HttpService {
  readonly #urlOf: (host: string) => string;

  /** `urlOf` returns this server's URL for a client that reached it as `host` (a Host header). */
  constructor(urlOf: (host: string) => string) {
    this.#urlOf = urlOf;
  }

  methods(): readonly string[] {
    return ALL_METHODS;
  }

  answer({ request }: HttpExchange): Promise<HttpResponse> {
    const base = this.#urlOf(headerOf(request, 'host')).replace(/\/$/, '');
    const query = request.query.size === 0 ? '' : `?${request.query.toString()}`;
    const refusal = new HttpRefusal('PROTOCOL_UNSUPPORTED', `this port requires TLS: use ${base}`, {
      status: 308,
      headers: { location: `${base}${request.path}${query}` },
    });
    return Promise.reject(refusal);
  }
}
