/**
 * Rejects non-upgrade requests to the WebSocket path with an explanation. A WebSocket handshake looks like an ordinary
 * request if a proxy strips its headers. Scripts in a browser cannot read the handshake response, so after a failure
 * they send an ordinary request to the same path to find out what went wrong.
 */
import type { Clock } from '../../core/clock.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import type { HttpExchange, HttpRequest, HttpResponse, HttpService } from '../http/exchange.ts';
import { isHandshake } from '../http/http-router.ts';
import { HttpError } from '../http/http-error.ts';
import { WEBSOCKET_PATH } from '../http/websocket-endpoint.ts';

const SUGGESTED_FIX =
  'configure the proxy in front of this server to forward the Upgrade and Connection headers (see docs/install/tls-and-proxies.md)';
/** How long after a failed handshake we keep explaining the failure in responses to non-upgrade requests. */
const HINT_WINDOW_MS = 60_000;

export class FailedUpgradeHandler implements HttpService {
  readonly #clock: Clock;
  readonly #log: Logger;
  #lastMs = -Infinity;

  constructor(clock: Clock, log: Logger) {
    this.#clock = clock;
    this.#log = log;
  }

  getMethods(path: string): readonly string[] {
    return path === WEBSOCKET_PATH ? ['GET'] : [];
  }

  getRoute(path: string): string {
    return path;
  }

  handle({ request }: HttpExchange): Promise<HttpResponse> {
    return Promise.reject(this.#buildRejection(request));
  }

  #buildRejection(request: HttpRequest): HttpError {
    const nowMs = this.#clock.monotonicMs();
    if (isHandshake(request)) {
      if (this.#lastMs === -Infinity)
        this.#log.warn(`WebSocket connections arrive as plain HTTP requests: ${SUGGESTED_FIX}`);
      this.#lastMs = nowMs;
    }
    const isLost = nowMs - this.#lastMs < HINT_WINDOW_MS;
    return new HttpError('PROTOCOL_UNSUPPORTED', 'this path accepts only WebSocket connections', {
      status: 426,
      headers: { upgrade: 'websocket', connection: 'upgrade' },
      details: isLost ? { mend: SUGGESTED_FIX } : {},
    });
  }
}
