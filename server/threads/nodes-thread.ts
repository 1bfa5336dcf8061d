/**
 * The thread that communicates with the other nodes in the cluster. On a broker it also runs the store, which reads and
 * writes its Links without waking another thread (docs/decisions/0059). Gateway threads dial other stores themselves
 * (store-dialer.ts). Links between gateways, and the main thread's Links on a node without a store, are piped to a port.
 */
import { flushCompileCache } from 'node:module';
import { MessageChannel, parentPort, workerData, type MessagePort } from 'node:worker_threads';
import type { Timer } from '../../core/clock.ts';
import { ParleyError } from '../../core/errors.ts';
import { counter, gauge, type Logger, type MetricSample } from '../../core/monitoring/observe.ts';
import { TlsCertificate, type PemBundle } from '../../gateways/http/tls-certificate.ts';
import { findNodeMethod } from '../../cluster/links/node-methods.ts';
import { MessagePortLink } from '../../cluster/links/message-port-link.ts';
import { createNodeCertificates } from '../../cluster/links/node-certificates.ts';
import type { UserHint } from '../../core/wire/user-hint.ts';
import { parseHost } from '../../platform/config/node-address.ts';
import { NodeLinks, type Introduction, type NodeLane } from '../../cluster/links/node-links.ts';
import { checkOwnCertificate } from '../../cluster/links/node-trust.ts';
import { pipe } from '../../cluster/links/pipe.ts';
import { createLogger } from '../monitoring/log.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';
import { createRpcClient, serveCalls, markTransferable } from '../../cluster/links/rpc.ts';
import { sampleThreadTime } from '../monitoring/thread-time.ts';
import type { RelayLink } from '../../cluster/links/credit-window.ts';
import type { StoreHost, StoreThreadOptions } from './store-host.ts';
import type {
  NodesThreadOptions,
  NodesCalls,
  InboundHandlers,
} from '../../cluster/links/nodes-calls.ts';

const CHECKPOINT_MS = 1000;
/** The store sends its `clock` records on the full second. A checkpoint that is written shortly before is not delayed. */
const CHECKPOINT_OFFSET_MS = 800;

class NodesThread implements NodesCalls {
  readonly #options: NodesThreadOptions;
  readonly #main: InboundHandlers;
  readonly log: Logger;
  #links: NodeLinks | undefined;
  #store: StoreHost | undefined;
  #certificate: TlsCertificate | undefined;
  #checkpointTimer: Timer | undefined;
  #pipedSlabs = 0;
  #introduction: Introduction = { clusterFile: '', isFounding: false };

  constructor(options: NodesThreadOptions) {
    this.#options = options;
    this.#main = createRpcClient<InboundHandlers>(options.main);
    this.log = createLogger(options.logLevel, options.name);
  }

  async start(introduction: Introduction): Promise<void> {
    this.#introduction = introduction;
    this.#links = new NodeLinks({
      ...this.#options,
      getIntroduction: () => this.#introduction,
      certificates: await this.#loadCertificates(),
      log: this.log,
      handleCall: (method, request) => this.#main.onRequest(method.name, request),
      onGatewayChange: (node) => this.#main.onGatewayChange(node),
      onHint: (hint) => this.#main.onHint(hint),
      redeem: (proof) => this.#main.redeem(proof),
      accept: (link, lane) => this.#accept(link, lane),
    });
    await this.#links.start();
  }

  /** Only brokers load the store's modules. */
  async hostStore(store: StoreThreadOptions): Promise<void> {
    const { StoreHost } = await import('./store-host.ts');
    this.#store = new StoreHost(store, (node, lane) => this.#dial(node, lane), {
      getOwn: () => this.#links?.checkpoints.durable ?? 0,
      onPeer: (node, checkpoint) => this.#links?.recordCheckpoint(node, checkpoint),
    });
    flushCompileCache();
  }

  #accept(link: RelayLink, lane: NodeLane): void {
    if (lane === 'gateway' || lane === 'raft' || lane === 'state') {
      if (this.#store === undefined) link.close();
      else this.#store.accept(link, lane);
      return;
    }
    const { port1, port2 } = new MessageChannel();
    this.#pipe(link, port1);
    this.#main.onLink(lane, markTransferable(port2)).catch(() => port1.close());
  }

  #pipe(link: RelayLink, port: MessagePort): void {
    pipe(link, new MessagePortLink(port, { isRelay: true }), () => this.#pipedSlabs++);
  }

  #dial(node: number, lane: NodeLane): RelayLink {
    if (this.#links !== undefined) return this.#links.dial(node, lane);
    throw new ParleyError('BACKEND_UNAVAILABLE', 'the node is starting');
  }

  /** Rejects with BACKEND_UNAVAILABLE if the certificate files are unusable or would not be accepted by other nodes. */
  async #loadCertificates(): Promise<PemBundle> {
    const { secret, tls, addresses, node } = this.#options;
    if (tls.certFile === '') return createNodeCertificates(secret, REAL_CLOCK);
    const host = parseHost(addresses.get(node) ?? '');
    const validate = (found: PemBundle): string | undefined =>
      checkOwnCertificate(found, host, REAL_CLOCK.nowMs());
    const files = { settings: 'PARLEY_NODE_TLS', ...tls, validate };
    this.#certificate = new TlsCertificate(files, this.log);
    this.#certificate.onChange((changed) => this.#links?.setCertificates(changed));
    this.#certificate.start();
    return this.#certificate.current;
  }

  setIntroduction(introduction: Introduction): Promise<void> {
    this.#introduction = introduction;
    return Promise.resolve();
  }

  fetchIntroduction(node: number): Promise<Introduction | undefined> {
    return this.#links?.fetchIntroduction(node) ?? Promise.resolve(undefined);
  }

  getLinkedNodes(): Promise<readonly number[]> {
    return Promise.resolve(this.#links?.linked ?? []);
  }

  setCluster(clusterId: string): Promise<void> {
    this.#links?.setCluster(clusterId);
    return Promise.resolve();
  }

  setMembers(addresses: ReadonlyMap<number, string>): Promise<void> {
    this.#links?.setMembers(addresses);
    return Promise.resolve();
  }

  async setDistantPeers(nodes: ReadonlySet<number>): Promise<void> {
    this.#links?.setDistantPeers(nodes);
  }

  async shareDialSettings(port: MessagePort): Promise<void> {
    this.#links?.shareDialSettings(port);
  }

  async dial(node: number, lane: NodeLane, port: MessagePort): Promise<void> {
    this.#pipe(this.#dial(node, lane), port);
  }

  callNode(node: number, name: string, request: Uint8Array): Promise<Uint8Array> {
    const method = findNodeMethod(name);
    if (this.#links === undefined || method === undefined)
      return Promise.reject(new ParleyError('PROTOCOL_UNSUPPORTED', `unknown method ${name}`));
    return this.#links.call(node, method, request);
  }

  async notifyGatewayChange(node: number): Promise<void> {
    await this.#links?.notify(node, { kind: 'gateway', from: this.#options.node });
  }

  async sendHint(node: number, hint: UserHint): Promise<void> {
    await this.#links?.notify(node, { kind: 'hint', from: this.#options.node, ...hint });
  }

  async startCheckpoints(): Promise<void> {
    await this.#links?.checkpoints.advance(0);
    const advance = (): void => {
      const syncCount = this.#store?.syncCount;
      if (syncCount !== undefined) void this.#links?.checkpoints.advance(syncCount);
    };
    this.#checkpointTimer = REAL_TIMERS.every(CHECKPOINT_MS, () =>
      REAL_TIMERS.after(CHECKPOINT_OFFSET_MS, advance),
    );
  }

  async stopCheckpoints(): Promise<void> {
    this.#checkpointTimer?.cancel();
    await this.#links?.checkpoints.stop();
  }

  getCaFingerprint(): Promise<Uint8Array> {
    return this.#links === undefined
      ? Promise.reject(new ParleyError('BACKEND_UNAVAILABLE', 'the node is starting'))
      : Promise.resolve(this.#links.authority);
  }

  getRejections(): Promise<ReadonlyMap<number, string>> {
    return Promise.resolve(this.#links?.refusals ?? new Map());
  }

  metrics(): Promise<readonly MetricSample[]> {
    const { refused = 0, distrusted = 0 } = this.#links ?? {};
    return Promise.resolve([
      counter(
        'parley_node_links_refused_total',
        'Rejected connections from nodes that are not members of this cluster',
        refused,
      ),
      counter(
        'parley_node_certificates_refused_total',
        'Peer connections rejected because the certificate does not identify a node of this cluster',
        distrusted,
      ),
      counter(
        'parley_node_slabs_piped_total',
        'Batches of records that crossed an extra thread on their way to or from another node',
        this.#pipedSlabs,
      ),
      ...[...(this.#links?.calls ?? [])].map(([method, count]) => ({
        ...counter('parley_node_calls_total', 'gRPC calls to other nodes', count),
        labels: { method },
      })),
      gauge(
        'parley_node_peers_relayed',
        'Nodes that this node can only reach through another node',
        this.#links?.relayed.length ?? 0,
      ),
      ...(this.#links?.bus?.metrics() ?? []),
      ...(this.#certificate?.metrics() ?? []),
      // On a broker, the store reports this thread's time.
      ...sampleThreadTime('nodes').map((time) => (this.#store ? { ...time, value: 0 } : time)),
    ]);
  }

  stop(): Promise<void> {
    this.#certificate?.stop();
    this.#links?.stop();
    return Promise.resolve();
  }
}

// The cast is safe because only the main thread starts this worker and sets its options.
// oxlint-disable-next-line typescript/no-unsafe-type-assertion
const options = workerData as NodesThreadOptions;
const thread = new NodesThread(options);
serveCalls(options.control, thread.log, thread);
parentPort?.once('message', (store: StoreThreadOptions) => void thread.hostStore(store));
// Node only saves a thread's compile cache when the thread exits on its own, but this thread gets terminated.
flushCompileCache();
