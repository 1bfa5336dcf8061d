/**
 * The HTTP port of a node that does not serve users, or that waits for its shards before it does. It serves /livez,
 * /readyz and /metrics in cleartext.
 */
import type { Server } from 'node:http';
import { ParleyError } from '../core/errors.ts';
import type { Logger } from '../core/monitoring/observe.ts';
import { ClientAddresses } from '../core/client-addresses.ts';
import type { HttpService } from '../gateways/http/exchange.ts';
import { HttpRouter } from '../gateways/http/http-router.ts';
import { createHttp1Server } from '../gateways/http/http1-server.ts';
import { createListener } from '../gateways/http/node-http.ts';
import { formatAddress, HTTP_LISTENER, listenOn } from '../gateways/http/listen.ts';
import { Origins } from '../gateways/http/origins.ts';
import { metricsSlice } from '../platform/config/config-slices.ts';
import { hasRole } from '../platform/config/config.ts';
import type { Config } from '../platform/config/config-table.ts';
import { OpsPages, type OpsSources } from './monitoring/ops-page.ts';
import { REAL_CLOCK } from '../platform/system/real-time.ts';
import { toReachableHost } from './threads/web-socket-url.ts';

interface HealthPortOptions extends OpsSources {
  readonly config: Config;
  readonly log: Logger;
}

/** Clients and load balancers retry this response, but would treat a 404 as final. */
const NOT_SERVING_YET: HttpService = {
  getMethods: () => ['GET', 'POST', 'PUT', 'PATCH', 'DELETE'],
  handle: () =>
    Promise.reject(
      new ParleyError('BACKEND_UNAVAILABLE', 'the server is starting: try again later'),
    ),
};

export class HealthPort {
  readonly #options: HealthPortOptions;
  readonly #server: Server;

  constructor(options: HealthPortOptions) {
    const { config, log } = options;
    this.#options = options;
    const router = new HttpRouter({
      services: [
        new OpsPages(options, metricsSlice(config)),
        ...(hasRole(config, 'gateway') ? [NOT_SERVING_YET] : []),
      ],
      pages: undefined,
      origins: new Origins({ allowed: [], httpPort: () => config.httpPort, log }),
      addresses: new ClientAddresses(config.trustedProxies),
      clock: REAL_CLOCK,
      log,
    });
    this.#server = createHttp1Server(createListener((request) => router.handle(request)));
  }

  /** Returns the URL. Rejects with BACKEND_UNAVAILABLE if the port cannot be used. */
  async start(): Promise<string> {
    const { host, httpPort } = this.#options.config;
    const port = await listenOn(this.#server, { ...HTTP_LISTENER, host, port: httpPort });
    return `http://${formatAddress(toReachableHost(host), port)}`;
  }

  stop(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }
}
