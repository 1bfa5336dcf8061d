/**
 * The process with the `edge` role: one port for clients, and one stream to each upstream node. Every import counts
 * towards its memory, so it must not load the broker, the services or the frame codecs.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { setLogger } from '@grpc/grpc-js';
import { ParleyError, toParleyError } from '../../core/errors.ts';
import { newId } from '../../core/ids.ts';
import { counter, gauge, type Logger, type MetricSample } from '../../core/monitoring/observe.ts';
import { ClientAddresses } from '../../core/client-addresses.ts';
import { RequestRelay, type ClientDescription } from '../../gateways/edge/relay-request.ts';
import { Upstream } from '../../gateways/edge/upstream.ts';
import { Capacity, type PortSockets } from '../../gateways/live/capacity.ts';
import { OverloadReport } from '../../gateways/live/overload-report.ts';
import { getProcessResources } from '../../platform/system/process-resources.ts';
import { WebSocketRelay } from '../../gateways/edge/websocket-relay.ts';
import { HttpPort, type PortTls } from '../../gateways/http/http-port.ts';
import type { HttpHandler, HttpRequest } from '../../gateways/http/exchange.ts';
import { errorResponse } from '../../gateways/http/http-error.ts';
import { HttpsRedirect } from '../../gateways/http/https-redirect.ts';
import { TlsCertificate } from '../../gateways/http/tls-certificate.ts';
import { HTTP_LISTENER } from '../../gateways/http/listen.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';
import { metricsSlice } from '../../platform/config/config-slices.ts';
import type { Config } from '../../platform/config/config-table.ts';
import { MetricsPage } from '../monitoring/metrics.ts';
import { OpsPages, type OpsSources } from '../monitoring/ops-page.ts';
import { getHttpUrl, toReachableHost } from '../threads/web-socket-url.ts';
import { createUpstreamCredentials } from './upstream-credentials.ts';

const DRAIN_POLL_MS = 50;
/** The time that a client needs to reconnect elsewhere. */
const LEAVE_MS = 2000;
/** The shares of the shutdown deadline for moving clients, and then for closing the remaining connections. */
const DRAIN_SHARE = 0.7;
const CLOSE_SHARE = 0.15;

export class EdgeServer {
  readonly #config: Config;
  readonly #log: Logger;
  readonly #addresses: ClientAddresses;
  readonly #upstreams: Upstream[] = [];
  readonly #capacity: Capacity;
  readonly #overload: OverloadReport;
  readonly #webSockets: WebSocketRelay;
  readonly #metricsPage = new MetricsPage(() => Promise.resolve(this.#collectMetrics()));
  readonly #opsPages: OpsPages;
  #certificate: TlsCertificate | undefined;
  #port: HttpPort | undefined;
  #requestCount = 0;

  constructor({ config, log }: { readonly config: Config; readonly log: Logger }) {
    this.#config = config;
    this.#log = log;
    this.#addresses = new ClientAddresses(config.trustedProxies);
    const sources: OpsSources = {
      notReady: () => this.#getNotReadyReasons(),
      warnings: () =>
        this.#upstreams.every(({ isReady }) => isReady) ? [] : ['an upstream node is not ready'],
      metrics: () => this.#metricsPage.render(),
    };
    this.#opsPages = new OpsPages(sources, metricsSlice(config));
    const clock = REAL_CLOCK;
    this.#capacity = new Capacity({ clock, limits: config, resources: getProcessResources() });
    this.#overload = new OverloadReport({ clock, log });
    this.#webSockets = new WebSocketRelay({
      upstreams: this.#upstreams,
      capacity: this.#capacity,
      overload: this.#overload,
      clock,
      describeClient: (request) => this.#describeClient(request),
    });
  }

  /** Resolves with the listening URL once a node has accepted the edge. Rejects if a node rejects its token first. */
  async start(): Promise<string> {
    const config = this.#config;
    // Unusable certificate files must stop the startup, instead of being retried.
    for (const url of config.edgeUpstreams) createUpstreamCredentials(url, config);
    const requests = new RequestRelay({
      upstreams: this.#upstreams,
      connectionsMax: config.connectionsMax,
      timers: REAL_TIMERS,
    });
    this.#port = new HttpPort({
      handle: this.#withOpsPages((request) => {
        this.#requestCount++;
        return requests.relay(request, this.#describeClient(request));
      }),
      webSockets: this.#webSockets,
      admitSocket: (port) => this.#admitSocket(port),
      idleTimeoutMs: config.httpIdleTimeoutMs,
      tls: this.#loadTls(),
    });
    const { host } = config;
    const httpPort = await this.#port.listen({ ...HTTP_LISTENER, host, port: config.httpPort });
    await this.#connectUpstreams();
    return getHttpUrl('', { ...config, httpPort, host: toReachableHost(host), publicUrl: '' });
  }

  async stop(): Promise<void> {
    const { drainDeadlineMs } = this.#config;
    const drainMs = drainDeadlineMs * DRAIN_SHARE;
    const notifyMs = this.#webSockets.drain(Math.max(0, drainMs - LEAVE_MS));
    const untilMs = REAL_CLOCK.monotonicMs() + Math.min(drainMs, notifyMs + LEAVE_MS);
    while (this.#webSockets.connectionCount > 0 && REAL_CLOCK.monotonicMs() < untilMs)
      await sleep(DRAIN_POLL_MS);
    this.#webSockets.stop();
    this.#certificate?.stop();
    await Promise.race([this.#port?.stop(), sleep(drainDeadlineMs * CLOSE_SHARE)]);
    for (const upstream of this.#upstreams) upstream.stop();
  }

  #admitSocket(port: PortSockets): boolean {
    if (this.#capacity.admitSocket(port)) return true;
    this.#overload.record('files');
    return false;
  }

  #connectUpstreams(): Promise<void> {
    const [config, log] = [this.#config, this.#log];
    // The library would write unstructured lines to stderr.
    setLogger({ error: (...words: unknown[]) => log.debug('grpc', { cause: words.join(' ') }) });
    return new Promise((resolve, reject) => {
      for (const url of config.edgeUpstreams) {
        const upstream = new Upstream({
          address: new URL(url).host,
          token: config.edgeToken.reveal(),
          createCredentials: () => createUpstreamCredentials(url, config),
          onConnected: resolve,
          onTokenRejected: (problem) => reject(new ParleyError('TOKEN_INVALID', problem)),
          timers: REAL_TIMERS,
          log,
        });
        this.#upstreams.push(upstream);
        upstream.start();
      }
    });
  }

  /** Also converts the handler's errors to responses. */
  #withOpsPages(handle: HttpHandler): HttpHandler {
    return (request) =>
      this.#opsPages.getMethods(request.path).length > 0
        ? this.#opsPages.handle({ request })
        : handle(request).catch((error: unknown) =>
            errorResponse(toParleyError(error), newId('req', REAL_CLOCK.nowMs())),
          );
  }

  #describeClient(request: Pick<HttpRequest, 'peerAddress' | 'headers'>): ClientDescription {
    const { host = '', origin, 'x-forwarded-for': forwardedFor = '' } = request.headers;
    const url = URL.parse(getHttpUrl(host, this.#config));
    return {
      // The node expects an address, and reduces an IPv6 address to its network itself.
      clientAddress: this.#addresses.resolve(request.peerAddress, forwardedFor).replace('/64', ''),
      // A page at PARLEY_PUBLIC_URL must pass the node's same-origin check even if a proxy rewrote the Host header.
      host: url !== null && origin === url.origin ? url.host : host,
      edgeOrigin: url?.origin ?? '',
    };
  }

  #loadTls(): PortTls | undefined {
    const { tlsCertFile: certFile, tlsKeyFile: keyFile } = this.#config;
    if (certFile === '') return undefined;
    const files = { settings: 'PARLEY_TLS', certFile, keyFile };
    this.#certificate = new TlsCertificate(files, this.#log);
    this.#certificate.start();
    const redirect = new HttpsRedirect((host) => getHttpUrl(host, this.#config));
    return {
      certificate: this.#certificate,
      handlePlaintext: this.#withOpsPages((request) => redirect.handle({ request })),
    };
  }

  #getNotReadyReasons(): readonly string[] {
    if (this.#webSockets.isDraining) return ['draining'];
    const isReady = this.#upstreams.some((upstream) => upstream.isReady);
    return isReady ? [] : ['no upstream node is ready: check the nodes and the log of this edge'];
  }

  #collectMetrics(): readonly MetricSample[] {
    const readyCount = this.#upstreams.filter(({ isReady }) => isReady).length;
    const { connectionCount } = this.#webSockets;
    return [
      gauge('parley_edge_connections', 'Open WebSockets on an edge', connectionCount),
      gauge(
        'parley_edge_connections_max',
        'The edge’s connection limit: PARLEY_CONNECTIONS_MAX, or less if open files or memory limit it',
        this.#capacity.measureLimit(connectionCount),
      ),
      gauge('parley_edge_upstreams_ready', 'Upstream nodes that are ready', readyCount),
      counter('parley_edge_http_requests_total', 'HTTP requests to an edge', this.#requestCount),
      ...this.#overload.listCounts().map(([limit, count]) => ({
        ...counter(
          'parley_edge_rejected_connections_total',
          'New connections that an edge rejected, by the limit that was reached',
          count,
        ),
        labels: { limit },
      })),
      ...(this.#certificate?.metrics() ?? []),
    ];
  }
}
