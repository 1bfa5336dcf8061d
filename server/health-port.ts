/** The HTTP port of a node that does not serve users. It serves /livez, /readyz and /metrics in cleartext. */
import { createServer, type Server } from 'node:http';
import type { Logger } from '../core/observe.ts';
import { ClientAddresses } from '../gateways/client-addresses.ts';
import { HttpEdge } from '../gateways/http/http-edge.ts';
import { listenerOf } from '../gateways/http/node-http.ts';
import { addressOf, listenOn } from '../gateways/listening.ts';
import { Origins } from '../gateways/origins.ts';
import type { Config } from './config/config-table.ts';
import { OpsPages, type OpsSources } from './monitoring/ops-page.ts';
import { REAL_CLOCK } from '../services/system/real-time.ts';
import { HTTP_LISTENER } from './threads/edge.ts';
import { reachable } from './threads/web-socket-url.ts';

interface HealthPortParts extends OpsSources {
  readonly config: Config;
  readonly log: Logger;
}

export class HealthPort {
  readonly #parts: HealthPortParts;
  readonly #server: Server;

  constructor(parts: HealthPortParts) {
    const { config, log } = parts;
    this.#parts = parts;
    const edge = new HttpEdge({
      services: [new OpsPages(parts)],
      pages: undefined,
      origins: new Origins({ allowed: [], httpPort: () => config.httpPort, log }),
      addresses: new ClientAddresses(config.trustedProxies),
      clock: REAL_CLOCK,
      log,
    });
    this.#server = createServer(listenerOf((request) => edge.answer(request)));
  }

  /** Returns the URL. Rejects with BACKEND_UNAVAILABLE if the port cannot be used. */
  async start(): Promise<string> {
    const { host, httpPort } = this.#parts.config;
    const port = await listenOn(this.#server, { ...HTTP_LISTENER, host, port: httpPort });
    return `http://${addressOf(reachable(host), port)}`;
  }

  stop(): void {
    this.#server.close();
    this.#server.closeAllConnections();
  }
}
