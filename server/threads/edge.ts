/**
 * A gateway's listeners: the edge port, which serves all HTTP-based protocols, and the WebSocket-only port. To add an
 * HTTP-based protocol, add it to the list of services here.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Reason } from '../../core/errors.ts';
import type { Link } from '../../core/link.ts';
import type { Logger, MetricSample } from '../../core/observe.ts';
import { ClientAddresses } from '../../gateways/client-addresses.ts';
import { ConnectService } from '../../gateways/connect/connect-service.ts';
import type { Gateway } from '../../gateways/gateway.ts';
import { Admission } from '../../gateways/http/admission.ts';
import { EdgePort, type PortTls } from '../../gateways/http/edge-port.ts';
import type { HttpService } from '../../gateways/http/exchange.ts';
import { HttpEdge, type HttpPages } from '../../gateways/http/http-edge.ts';
import { TlsCertificate } from '../../gateways/http/tls-certificate.ts';
import { ToTls } from '../../gateways/http/to-tls.ts';
import { LongPoll } from '../../gateways/long-poll/long-poll.ts';
import type { Origins } from '../../gateways/origins.ts';
import type {
  HookVerifier,
  IdentityPort,
  OperatorPort,
  TokenVerifier,
} from '../../gateways/ports.ts';
import type { ConnectionLimits } from '../../gateways/api/limits.ts';
import { Calls } from '../../gateways/rest/calls.ts';
import { IncomingHooks } from '../../gateways/rest/hooks/incoming-hooks.ts';
import { LostUpgrades } from '../../gateways/rest/lost-upgrades.ts';
import { loadOf, type GatewayAddress } from '../../gateways/rest/gateway-list.ts';
import { Rest } from '../../gateways/rest/rest.ts';
import { StaticFiles } from '../../gateways/rest/static-files.ts';
import { Guests } from '../../gateways/sessions/guests.ts';
import { Sessions } from '../../gateways/sessions/sessions.ts';
import type { SessionsElsewhere } from '../../gateways/sessions/sessions-elsewhere.ts';
import { loadUws } from '../../gateways/websocket/uws-library.ts';
import { WsCarrier } from '../../gateways/websocket/ws-socket.ts';
import type { ExportCalls } from '../../services/history/export-calls.ts';
import { ExportPages } from '../../services/history/export-pages.ts';
import { FilePages } from '../../services/media/file-pages.ts';
import { directoryStore, type DirectorySlice } from '../../services/media/file-directory.ts';
import { PictureLinks } from '../../services/media/picture-links.ts';
import { OpsPages } from '../monitoring/ops-page.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../services/system/real-time.ts';
import { httpUrlFor, webSocketUrlFor } from './web-socket-url.ts';
import { openFastPort, type FastPort } from './fast-port.ts';

export interface EdgeSettings {
  readonly host: string;
  readonly httpPort: number;
  readonly wsPort: number;
  readonly httpIdleTimeoutMs: number;
  /** Empty if the ports do not use TLS. */
  readonly tlsCertFile: string;
  readonly tlsKeyFile: string;
  readonly trustedProxies: readonly string[];
  /** The URL that users open when the server is behind a proxy. If empty, the listen addresses are used. */
  readonly publicUrl: string;
  readonly webSocketUrl: string;
  /** The URL of this specific gateway when there are several. If empty, `publicUrl` is used. */
  readonly gatewayUrl: string;
  readonly region: string;
  readonly limits: ConnectionLimits;
  readonly webDir: string;
  /** The files that this server serves directly. Undefined if files are stored elsewhere or there are none. */
  readonly files: DirectorySlice | undefined;
  /** Origins other than this server from which clients load files. */
  readonly fileOrigins: readonly string[];
}

export interface GatewayPorts {
  readonly httpPort: number;
  /** 0 if there is no dedicated port and WebSockets use the HTTP port. */
  readonly wsPort: number;
}

interface EdgeParts {
  readonly settings: EdgeSettings;
  readonly gateway: Gateway;
  readonly identity: IdentityPort;
  readonly verifier: TokenVerifier & HookVerifier;
  readonly verifyServiceToken: (token: string) => Promise<unknown>;
  readonly origins: Origins;
  readonly log: Logger;
  /** Returns the reasons why the gateway is not ready, or an empty list if it is serving requests. */
  readonly notReady: () => readonly string[];
  /** Returns problems that do not prevent the gateway from serving requests. */
  readonly amiss: () => readonly string[];
  readonly metricsPage: () => Promise<string>;
  readonly exports: ExportCalls;
  readonly operators: OperatorPort;
  /** Returns the gateways on other nodes. */
  readonly others: () => readonly GatewayAddress[];
  /** Sessions on other gateways. */
  readonly elsewhere: SessionsElsewhere;
}

export const HTTP_LISTENER = {
  what: 'HTTP',
  hostSetting: 'PARLEY_HOST',
  portSetting: 'PARLEY_HTTP_PORT',
} as const;

export class Edge {
  readonly #parts: EdgeParts;
  readonly #addresses: ClientAddresses;
  readonly #webSockets: WsCarrier;
  readonly #sessions: Sessions;
  readonly #http: HttpEdge;
  #certificate: TlsCertificate | undefined;
  #port: EdgePort | undefined;
  #fastPort: FastPort | undefined;
  #ports: GatewayPorts = { httpPort: 0, wsPort: 0 };

  constructor(parts: EdgeParts) {
    this.#parts = parts;
    this.#addresses = new ClientAddresses(parts.settings.trustedProxies);
    this.#webSockets = new WsCarrier(parts.gateway, this.#addresses);
    const { gateway, verifier, elsewhere } = parts;
    this.#sessions = new Sessions({ gateway, verifier, timers: REAL_TIMERS, elsewhere });
    this.#http = this.#httpEdge(this.#services(), this.#pages());
  }

  /** All ports are 0 before startup. */
  get ports(): GatewayPorts {
    return this.#ports;
  }

  /** Rejects with BACKEND_UNAVAILABLE if a port or a certificate cannot be used. */
  async start(): Promise<GatewayPorts> {
    const { settings, gateway, log } = this.#parts;
    const { host, httpIdleTimeoutMs: idleTimeoutMs } = settings;
    const webSockets = this.#webSockets;
    const tls = this.#tls();
    this.#port = new EdgePort({
      answer: (request) => this.#http.answer(request),
      webSockets,
      idleTimeoutMs,
      tls,
    });
    const httpPort = await this.#port.listen({ ...HTTP_LISTENER, host, port: settings.httpPort });
    this.#fastPort = await openFastPort({
      uws: loadUws(),
      acceptor: gateway,
      webSockets,
      host,
      port: settings.wsPort,
      addresses: this.#addresses,
      limits: settings.limits,
      idleTimeoutMs,
      tls,
      webSocketUrl: settings.webSocketUrl,
      log,
    });
    this.#ports = { httpPort, wsPort: this.#fastPort.port };
    return this.#ports;
  }

  async stop(): Promise<void> {
    this.#certificate?.stop();
    this.#fastPort?.stop();
    this.#webSockets.stop();
    await this.#port?.stop();
  }

  /** Serves requests that this gateway's clients sent to another gateway. */
  serveGuests(link: Link): void {
    new Guests({ link, sessions: this.#sessions, timers: REAL_TIMERS }).serve();
  }

  metrics(): readonly MetricSample[] {
    return [...this.#http.metrics(), ...(this.#certificate?.metrics() ?? [])];
  }

  /** Returns the HTTP-based protocols and the operator pages. */
  #services(): readonly HttpService[] {
    const { settings, gateway, identity, verifier, others, operators, log } = this.#parts;
    const admission = new Admission({
      verifier,
      verifyServiceToken: this.#parts.verifyServiceToken,
      tokens: gateway.rates.tokens,
      clock: REAL_CLOCK,
      rate: gateway.rates.requests,
      seen: (caller) => gateway.seen.saw(caller),
    });
    const rest = new Rest({
      runner: gateway.runner,
      surroundings: gateway.surroundings,
      admission,
      identity,
      media: gateway.media,
      webSocketUrl: (host) => webSocketUrlFor(host, { ...settings, ...this.#ports }),
      url: (host) => this.#urlFor(host),
      gateways: (host) => [
        {
          url: settings.gatewayUrl || this.#urlFor(host),
          region: settings.region,
          load: loadOf(gateway.connectionCount, settings.limits.connectionsMax),
          draining: gateway.isDraining,
        },
        ...others(),
      ],
    });
    const { runner, surroundings } = gateway;
    const sessions = this.#sessions;
    const refused = (reason: Reason): void => gateway.quality.refused(reason);
    const connect = new ConnectService({
      ...{ runner, surroundings, admission, sessions, operators, log, refused },
    });
    const longPoll = new LongPoll(sessions);
    const lostUpgrades = new LostUpgrades(REAL_CLOCK, log);
    const exports = new ExportPages(admission, this.#parts.exports);
    const hooks = new IncomingHooks({
      calls: new Calls(runner, surroundings),
      verifier,
      tokens: gateway.rates.tokens,
      admission,
      isOffered: () => surroundings.features.includes('bots'),
    });
    const pages = [this.#opsPages(), ...this.#filePages(admission)];
    return [...pages, lostUpgrades, longPoll, hooks, exports, rest, connect];
  }

  #filePages(admission: Admission): readonly HttpService[] {
    const { files } = this.#parts.settings;
    const { media } = this.#parts.gateway;
    return [
      ...(files === undefined
        ? []
        : [new FilePages({ ...directoryStore(files), admission, clock: REAL_CLOCK })]),
      ...(media === undefined ? [] : [new PictureLinks(media)]),
    ];
  }

  #opsPages(): OpsPages {
    const { notReady, amiss, metricsPage } = this.#parts;
    return new OpsPages({ notReady, amiss, metrics: metricsPage });
  }

  #pages(): HttpPages | undefined {
    const dir = this.#parts.settings.webDir;
    if (!existsSync(join(dir, 'index.html'))) return undefined;
    return new StaticFiles({
      dir,
      connectSources: () => this.#connectSources(),
      fileSources: this.#parts.settings.fileOrigins,
    });
  }

  #httpEdge(services: readonly HttpService[], pages?: HttpPages): HttpEdge {
    const { origins, gateway, log } = this.#parts;
    return new HttpEdge({
      refused: (reason) => gateway.quality.refused(reason),
      services,
      pages,
      origins,
      addresses: this.#addresses,
      clock: REAL_CLOCK,
      log,
    });
  }

  /** Returns undefined if the ports do not use TLS. */
  #tls(): PortTls | undefined {
    const { tlsCertFile: certFile, tlsKeyFile: keyFile } = this.#parts.settings;
    if (certFile === '') return undefined;
    const files = { settings: 'PARLEY_TLS', certFile, keyFile };
    this.#certificate = new TlsCertificate(files, this.#parts.log);
    this.#certificate.start();
    // Health checks from the same machine do not use TLS.
    const inClear = this.#httpEdge([this.#opsPages(), new ToTls((host) => this.#urlFor(host))]);
    return {
      certificate: this.#certificate,
      answerInClear: (request) => inClear.answer(request),
    };
  }

  #urlFor(host: string): string {
    return httpUrlFor(host, { ...this.#parts.settings, ...this.#ports });
  }

  /** Returns the sources that the page's CSP allows in addition to its own origin: the fast port, under each of its hostnames. */
  #connectSources(): readonly string[] {
    const { webSocketUrl, tlsCertFile } = this.#parts.settings;
    if (webSocketUrl !== '') return originsOf(webSocketUrl);
    const scheme = tlsCertFile === '' ? 'ws' : 'wss';
    return this.#ports.wsPort === 0 ? [] : [`${scheme}://*:${this.#ports.wsPort}`];
  }
}

/** Returns the origin (scheme, host and port) of a configured URL, or an empty list if the URL is empty. */
export function originsOf(url: string): readonly string[] {
  if (!URL.canParse(url)) return [];
  const { protocol, host } = new URL(url);
  return [`${protocol}//${host}`];
}
