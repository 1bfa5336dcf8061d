/**
 * A gateway's listeners: the HTTP port, which serves all HTTP-based protocols, and the WebSocket-only port. To add an
 * HTTP-based protocol, add it to the list of services here.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Reason } from '../../core/errors.ts';
import type { Link } from '../../core/wire/link.ts';
import type { Logger, MetricSample } from '../../core/monitoring/observe.ts';
import type { SharedTable } from '../../core/collections/shared-table.ts';
import { ClientAddresses } from '../../core/client-addresses.ts';
import { ConnectService } from '../../gateways/connect/connect-service.ts';
import { SessionHost } from '../../gateways/edge/session-host.ts';
import type { Gateway } from '../../gateways/live/gateway.ts';
import type { FastPortOffer } from '../../gateways/live/protocol/server-frames.ts';
import type { TokenLookup } from '../../api/admission/service-tokens.ts';
import { Admission } from '../../api/admission/admission.ts';
import { HttpPort, STOP_MS, type PortTls } from '../../gateways/http/http-port.ts';
import type { HttpService } from '../../gateways/http/exchange.ts';
import { HttpRouter, type HttpPages } from '../../gateways/http/http-router.ts';
import { TlsCertificate } from '../../gateways/http/tls-certificate.ts';
import { HttpsRedirect } from '../../gateways/http/https-redirect.ts';
import { HTTP_LISTENER } from '../../gateways/http/listen.ts';
import { LongPoll } from '../../gateways/long-poll/long-poll.ts';
import type { Origins } from '../../gateways/http/origins.ts';
import type {
  HookVerifier,
  IdentityPort,
  OperatorPort,
  ServerApiPort,
  TokenVerifier,
} from '../../api/routines/ports.ts';
import type { ConnectionLimits } from '../../api/validation/limits.ts';
import { JsonCalls } from '../../gateways/rest/calls.ts';
import { IncomingHooks } from '../../gateways/rest/hooks/incoming-hooks.ts';
import { FailedUpgradeHandler } from '../../gateways/rest/failed-upgrades.ts';
import { computeLoad, type GatewayAddress } from '../../gateways/rest/gateway-list.ts';
import { RestService } from '../../gateways/rest/rest.ts';
import { ServerRestService } from '../../gateways/rest/server-api.ts';
import { BuildPage } from '../../gateways/rest/build-page.ts';
import { StaticFiles } from '../../gateways/rest/static-files.ts';
import { ForwardedHandler } from '../../gateways/live/sessions/forwarded-handler.ts';
import { Sessions } from '../../gateways/live/sessions/sessions.ts';
import type { SessionForwarder } from '../../gateways/live/sessions/session-forwarder.ts';
import { UnaryCalls } from '../../api/runtime/unary-calls.ts';
import { loadUws } from '../../gateways/websocket/uws-library.ts';
import { WsTransport } from '../../gateways/websocket/ws-socket.ts';
import { AssistantRoutes } from '../routes/assistant-routes.ts';
import type { AssistantSettings } from '../../services/team/assistant/contract.ts';
import type { ExportCalls } from '../../services/import-export/export/export-calls.ts';
import { withAppSignIn } from '../routes/app-sign-in-page.ts';
import { ExportPages } from '../routes/export-pages.ts';
import { PieceUploads } from '../routes/piece-uploads.ts';
import { FilePages } from '../routes/file-pages.ts';
import { openDirectoryStore } from '../../services/media/file-directory.ts';
import { ImageLinks } from '../routes/image-links.ts';
import { PlaintextFiles } from '../routes/plaintext-files.ts';
import type { SetupCalls } from '../../services/team/setup/contract.ts';
import { SetupRoutes } from '../routes/setup-routes.ts';
import type { UnsubscribeCalls } from '../../services/push/email/contract.ts';
import { UnsubscribePage } from '../routes/unsubscribe-page.ts';
import { OpsPages } from '../monitoring/ops-page.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';
import { getHttpUrl, getWebSocketUrl } from './web-socket-url.ts';
import { openFastPort, type FastPort } from './fast-port.ts';
import { planFastPort } from './fast-port-plan.ts';
import type { WebSocketState } from '../../admin/server-status.ts';
import { countApplicationRequest } from '../../api/admission/application-rate.ts';
import type { ApplicationWorkPort } from '../../api/admission/application-work.ts';
import type { DirectorySlice } from '../../platform/config/media-settings.ts';
import type { HttpSlice, MetricsSlice } from '../../platform/config/config-slices.ts';

export interface HttpFrontendSettings extends HttpSlice {
  readonly limits: ConnectionLimits;
  readonly assistant: AssistantSettings;
  readonly metricsAccess: MetricsSlice;
  readonly webDir: string;
  /** The port that uWebSockets.js prefers while `wsPort` is 0. */
  readonly defaultWsPort: number;
  /** Sent in `ready` frames if the WebSocket port is offered. */
  readonly fastPortOffer: Omit<FastPortOffer, 'port'>;
  /** The files that this server serves directly. Undefined if files are stored elsewhere or there are none. */
  readonly files: DirectorySlice | undefined;
  /** Other origins that clients load files from. */
  readonly fileOrigins: readonly string[];
}

export interface GatewayPorts {
  readonly httpPort: number;
  /** 0 if there is no dedicated port and WebSockets use the HTTP port. */
  readonly wsPort: number;
}

interface HttpFrontendOptions {
  readonly settings: HttpFrontendSettings;
  readonly gateway: Gateway;
  readonly identity: IdentityPort;
  readonly verifier: TokenVerifier & HookVerifier;
  readonly verifyServiceToken: TokenLookup;
  readonly origins: Origins;
  readonly log: Logger;
  /** Returns the reasons why the gateway is not ready, or an empty list if it is serving requests. */
  readonly notReady: () => readonly string[];
  /** Returns problems that do not prevent the gateway from serving requests. */
  readonly getWarnings: () => readonly string[];
  readonly renderMetrics: () => Promise<string>;
  readonly exports: ExportCalls;
  readonly unsubscribe: UnsubscribeCalls;
  readonly setup: SetupCalls;
  readonly operators: OperatorPort;
  readonly serverApi: ServerApiPort & ApplicationWorkPort;
  /** Returns the gateways on other nodes. */
  readonly getRemoteGateways: () => readonly GatewayAddress[];
  /** Provides access to sessions on other gateways. */
  readonly elsewhere: SessionForwarder;
  /** Undefined if this is the node's only gateway thread. */
  readonly inUse: SharedTable | undefined;
}

export class HttpFrontend {
  /** Serves the clients of processes with the `edge` role. */
  readonly sessionHost: SessionHost;
  readonly #options: HttpFrontendOptions;
  readonly #addresses: ClientAddresses;
  readonly #webSockets: WsTransport;
  readonly #sessions: Sessions;
  readonly #http: HttpRouter;
  readonly #relayedHttp: HttpRouter;
  #assistant: AssistantRoutes | undefined;
  #connect: ConnectService | undefined;
  #certificate: TlsCertificate | undefined;
  #port: HttpPort | undefined;
  #fastPort: FastPort | undefined;
  #ports: GatewayPorts = { httpPort: 0, wsPort: 0 };
  /** The ports that `GET /v1/meta` may name. */
  #advertised: GatewayPorts = this.#ports;

  constructor(options: HttpFrontendOptions) {
    this.#options = options;
    this.#addresses = new ClientAddresses(options.settings.trustedProxies);
    this.#webSockets = new WsTransport(options.gateway, this.#addresses);
    const { gateway, verifier, elsewhere } = options;
    this.#sessions = new Sessions({ gateway, verifier, timers: REAL_TIMERS, elsewhere });
    const services = this.#createServices();
    this.#http = this.#createHttpRouter(
      [this.#createOpsPages(), ...services],
      this.#createStaticFiles(() => [...this.#getConnectSources(), ...this.#getGatewaySources()]),
    );
    // Relayed requests get neither this node's operator pages nor its WebSocket port. The edge has already resolved the
    // client's address, so X-Forwarded-For must not be applied again.
    const relayedPages = this.#createStaticFiles(() => []);
    this.#relayedHttp = this.#createHttpRouter(services, relayedPages, new ClientAddresses([]));
    this.sessionHost = new SessionHost({
      gateway,
      handle: (request) => this.#relayedHttp.handle(request),
      isReady: () => options.notReady().length === 0,
      timers: REAL_TIMERS,
    });
  }

  /** All ports are 0 before startup. */
  get ports(): GatewayPorts {
    return this.#ports;
  }

  getWebSocketState(): WebSocketState {
    const fastPort = this.#fastPort;
    return {
      port: fastPort?.port ?? 0,
      whyNotUws: fastPort?.whyNot ?? 'the server is starting',
      reachedLimits: this.#options.gateway.overload.listRecentCauses(),
      nodeTlsConnections:
        (this.#port?.tlsConnectionCount ?? 0) + (fastPort?.countNodeTlsConnections() ?? 0),
    };
  }

  /** Rejects with BACKEND_UNAVAILABLE if a port or a certificate cannot be used. */
  async start(shared: GatewayPorts | undefined): Promise<GatewayPorts> {
    const { settings, gateway, log } = this.#options;
    const { host, httpIdleTimeoutMs: idleTimeoutMs } = settings;
    const webSockets = this.#webSockets;
    const tls = this.#loadTls();
    this.#port = new HttpPort({
      handle: (request) => this.#http.handle(request),
      webSockets,
      admitSocket: (port) => gateway.admitSocket(port),
      idleTimeoutMs,
      tls,
    });
    const httpPort = await this.#port.listen({
      ...HTTP_LISTENER,
      host,
      port: shared?.httpPort ?? settings.httpPort,
      reusePort: shared !== undefined,
    });
    const uws = loadUws();
    const { isOpened, isAdvertised, isOffered } = planFastPort(settings, uws.isBundled);
    this.#fastPort = await openFastPort({
      uws,
      isOpened,
      isOffered,
      defaultPort: settings.defaultWsPort,
      offer: settings.fastPortOffer,
      acceptor: gateway,
      webSockets,
      host,
      port: settings.wsPort,
      sharedPort: shared?.wsPort,
      addresses: this.#addresses,
      limits: settings.limits,
      idleTimeoutMs,
      tls,
      webSocketUrl: settings.webSocketUrl,
      log,
    });
    const { port } = this.#fastPort;
    this.#ports = { httpPort, wsPort: port };
    this.#advertised = { httpPort, wsPort: isAdvertised ? port : 0 };
    this.sessionHost.start();
    return this.#ports;
  }

  /** Ends the topic subscriptions, and makes HTTP/2 clients reconnect. */
  endStreams(): void {
    this.#port?.closeHttp2Sessions();
    this.#connect?.endStreams();
  }

  async stop(): Promise<void> {
    this.#certificate?.stop();
    this.#fastPort?.stop();
    this.#webSockets.stop();
    this.#connect?.stop();
    await Promise.all([this.#port?.stop(), this.sessionHost.stop(STOP_MS)]);
  }

  /** Serves requests that another gateway has forwarded from this gateway's clients. */
  serveForwarded(link: Link): void {
    new ForwardedHandler({ link, sessions: this.#sessions, timers: REAL_TIMERS }).serve();
  }

  metrics(): readonly MetricSample[] {
    const parts = [
      this.#http,
      this.#relayedHttp,
      this.sessionHost,
      this.#certificate,
      this.#assistant,
    ];
    return parts.flatMap((part) => part?.metrics() ?? []);
  }

  /** Returns the HTTP-based protocols. */
  #createServices(): readonly HttpService[] {
    const { settings, gateway, identity, verifier, getRemoteGateways, operators, serverApi, log } =
      this.#options;
    const admission = new Admission({
      countApplication: (id, request) => countApplicationRequest(id, gateway, request),
      verifyToken: this.#options.verifyServiceToken,
      serverApi,
      applicationWork: serverApi,
      rates: gateway.rates,
      clock: REAL_CLOCK,
      users: {
        verifier,
        context: gateway.surroundings,
        work: gateway.work,
        activity: gateway.activity,
        onCaller: (caller) => gateway.seen.touch(caller),
      },
    });
    const rest = new RestService({
      runner: gateway.runner,
      surroundings: gateway.surroundings,
      admission,
      identity,
      media: gateway.media,
      webSocketUrl: (host) => getWebSocketUrl(host, { ...settings, ...this.#advertised }),
      getUrl: (host) => this.#getUrl(host),
      listGateways: (host) => [
        {
          url: settings.gatewayUrl || this.#getUrl(host),
          region: settings.region,
          load: computeLoad(gateway.nodeConnectionCount, settings.limits.connectionsMax),
          draining: gateway.isDraining,
        },
        ...getRemoteGateways(),
      ],
    });
    const { runner, surroundings: context } = gateway;
    const sessions = this.#sessions;
    const onRejected = (reason: Reason): void => gateway.quality.recordRejection(reason);
    const connect = new ConnectService({
      ...{
        runner,
        surroundings: context,
        admission,
        sessions,
        operators,
        log,
        onRejected,
      },
      isReady: () => this.#options.notReady().length === 0,
      timers: REAL_TIMERS,
    });
    this.#connect = connect;
    const longPoll = new LongPoll(sessions, admission);
    const lostUpgrades = new FailedUpgradeHandler(REAL_CLOCK, log);
    const exports = new ExportPages(admission, this.#options.exports);
    const hooks = new IncomingHooks({
      wallMs: () => context.wallMs(),
      calls: new JsonCalls(runner, context, admission),
      admission,
      isEnabled: () => context.features.includes('bots'),
    });
    this.#assistant = this.#createAssistant(admission);
    const unsubscribe = new UnsubscribePage(admission, this.#options.unsubscribe);
    const pages = [...this.#createFilePages(admission), this.#assistant, unsubscribe];
    const serverRest = new ServerRestService(admission);
    const setup = new SetupRoutes(admission, this.#options.setup);
    return [...pages, lostUpgrades, longPoll, hooks, exports, setup, serverRest, rest, connect];
  }

  #createAssistant(admission: Admission): AssistantRoutes {
    const { gateway, settings, log } = this.#options;
    return new AssistantRoutes({
      admission,
      log,
      settings: settings.assistant,
      inUse: this.#options.inUse,
      calls: new UnaryCalls(gateway.runner, gateway.surroundings),
      rate: gateway.rates.create('assistant', () => settings.assistant.requestsPerMinute),
      isEnabled: () => gateway.surroundings.features.includes('assistant'),
    });
  }

  #createFilePages(admission: Admission): readonly HttpService[] {
    const { files } = this.#options.settings;
    const { media } = this.#options.gateway;
    return [
      ...(files === undefined
        ? []
        : [new FilePages({ ...openDirectoryStore(files), admission, clock: REAL_CLOCK })]),
      ...(media === undefined
        ? []
        : [
            new ImageLinks(media),
            new PlaintextFiles({ media, admission }),
            new PieceUploads({ media, admission }),
          ]),
    ];
  }

  #createOpsPages(): OpsPages {
    const { notReady, getWarnings, renderMetrics, settings } = this.#options;
    const sources = { notReady, warnings: getWarnings, metrics: renderMetrics };
    return new OpsPages(sources, settings.metricsAccess);
  }

  /** In a multi-region cluster, the web client may connect to any gateway. */
  #getGatewaySources(): readonly string[] {
    const { gateway, settings, getRemoteGateways } = this.#options;
    if (!gateway.surroundings.features.includes('regions')) return [];
    const urls = [settings.gatewayUrl, ...getRemoteGateways().map(({ url }) => url)];
    const origins = new Set(urls.flatMap((url) => URL.parse(url)?.origin ?? []));
    return [...origins].flatMap((origin) => [origin, origin.replace('http', 'ws')]);
  }

  #createStaticFiles(connectSources: () => readonly string[]): HttpPages {
    const { webDir: dir, publicUrl } = this.#options.settings;
    const files = new StaticFiles({
      dir,
      connectSources,
      fileSources: this.#options.settings.fileOrigins,
    });
    if (existsSync(`${dir}.status`))
      return withAppSignIn(publicUrl, new BuildPage(`${dir}.status`, files));
    return withAppSignIn(publicUrl, existsSync(join(dir, 'index.html')) ? files : undefined);
  }

  #createHttpRouter(
    services: readonly HttpService[],
    pages?: HttpPages,
    addresses = this.#addresses,
  ): HttpRouter {
    const { origins, gateway, log } = this.#options;
    return new HttpRouter({
      onRejected: (reason) => gateway.quality.recordRejection(reason),
      services,
      pages,
      origins,
      addresses,
      clock: REAL_CLOCK,
      log,
    });
  }

  /** Returns undefined if the ports do not use TLS. */
  #loadTls(): PortTls | undefined {
    const { tlsCertFile: certFile, tlsKeyFile: keyFile } = this.#options.settings;
    if (certFile === '') return undefined;
    const files = { settings: 'PARLEY_TLS', certFile, keyFile };
    this.#certificate = new TlsCertificate(files, this.#options.log);
    this.#certificate.start();
    // Health checks from the same machine do not use TLS.
    const inClear = this.#createHttpRouter([
      this.#createOpsPages(),
      new HttpsRedirect((host) => this.#getUrl(host)),
    ]);
    return {
      certificate: this.#certificate,
      handlePlaintext: (request) => inClear.handle(request),
    };
  }

  #getUrl(host: string): string {
    return getHttpUrl(host, { ...this.#options.settings, ...this.#ports });
  }

  /**
   * Returns the sources that the page's CSP allows in addition to its own origin, namely the fast port on each of its
   * hostnames.
   */
  #getConnectSources(): readonly string[] {
    const { webSocketUrl, tlsCertFile } = this.#options.settings;
    if (webSocketUrl !== '') return parseOrigins(webSocketUrl);
    const scheme = tlsCertFile === '' ? 'ws' : 'wss';
    return this.#ports.wsPort === 0 ? [] : [`${scheme}://*:${this.#ports.wsPort}`];
  }
}

/** Returns the origin (scheme, host and port) of a configured URL, or an empty list if the URL is empty. */
export function parseOrigins(url: string): readonly string[] {
  if (!URL.canParse(url)) return [];
  const { protocol, host } = new URL(url);
  return [`${protocol}//${host}`];
}
