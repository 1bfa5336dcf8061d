/**
 * The main thread's side of cluster membership. It manages the thread that talks to other nodes, responds to cluster
 * discovery requests, and accepts the Links that other nodes open to the local gateway.
 */
import {
  MessageChannel,
  type MessagePort,
  type Transferable,
  type Worker,
} from 'node:worker_threads';
import type { UserHint } from '../../core/wire/user-hint.ts';
import type { DescMethod } from '@bufbuild/protobuf';
import type { Logger, MetricSample } from '../../core/monitoring/observe.ts';
import { formatIdentity, type Cluster } from '../../platform/data-directory/cluster.ts';
import { hasRole } from '../../platform/config/config.ts';
import type { Config } from '../../platform/config/config-table.ts';
import {
  discoverCluster,
  clearClusterFile,
  readIntroduction,
  hasMarker,
  assertSameBootstrap,
  removeMarker,
} from './cluster-discovery.ts';
import type { Membership } from './membership.ts';
import { withPreviousNodes } from '../links/previous-nodes.ts';
import { beginRun } from '../links/known-runs.ts';
import { createNatsAccess } from '../links/nats/nats-access.ts';
import type { NodeLane } from '../links/node-links.ts';
import { REAL_RANDOM, REAL_TIMERS } from '../../platform/system/real-time.ts';
import { StoreDialer } from '../links/store-dialer.ts';
import { findDistantPeers } from './distant-peers.ts';
import { EpochFence } from './epoch-fence.ts';
import { PgEpochs } from './pg-epochs.ts';
import { RecoveryWatch } from './recovery-watch.ts';
import { createRpcClient, serveCalls, markTransferable } from '../links/rpc.ts';
import { createClusterReader } from './restore-cluster.ts';
import type { NodesThreadOptions, NodesCalls, InboundHandlers } from '../links/nodes-calls.ts';

export interface ClusterLinksOptions {
  readonly config: Config;
  readonly membership: Membership;
  readonly log: Logger;
  /** The secret from the key file. */
  readonly secret: Uint8Array;
  readonly spawn: (name: string, options: object, transfer: Transferable[]) => Worker;
  readonly isStopping: () => boolean;
  /** Exits the process. */
  readonly onFatal: (code: number) => void;
  /** Called when another node opens a Link to this node's gateway. */
  readonly onLink: InboundHandlers['onLink'];
  readonly onRequest: InboundHandlers['onRequest'];
  readonly onGatewayChange: InboundHandlers['onGatewayChange'];
  readonly onHint: InboundHandlers['onHint'];
  readonly redeem: InboundHandlers['redeem'];
}

/** EX_DATAERR from sysexits.h. */
const EXIT_OLD_DATA = 65;

export class ClusterLinks {
  readonly #options: ClusterLinksOptions;
  readonly #calls: NodesCalls;
  readonly #worker: Worker;
  readonly #recoveries: RecoveryWatch;
  #fence: EpochFence | undefined;

  constructor(deps: ClusterLinksOptions) {
    const { config, membership, log, secret, spawn } = deps;
    const { onLink, onRequest, onGatewayChange, onHint, redeem } = deps;
    this.#options = deps;
    membership.load();
    const listed = new Map(membership.list.nodes.map(({ id, address }) => [id, address]));
    const previous = withPreviousNodes(config.dataDir, listed);
    const control = new MessageChannel();
    const main = new MessageChannel();
    const options: NodesThreadOptions = {
      name: 'nodes',
      control: control.port2,
      main: main.port2,
      node: config.nodeId,
      addresses: new Map([...(membership.map ? [] : previous), ...membership.dialAddresses]),
      secret,
      tls: {
        certFile: config.nodeTlsCertFile,
        keyFile: config.nodeTlsKeyFile,
        caFile: config.nodeTlsCaFile,
      },
      dataDir: config.dataDir,
      run: beginRun(config.dataDir, REAL_RANDOM),
      nats:
        config.linksNatsUrl.length > 0
          ? createNatsAccess(config.linksNatsUrl, config.nodeId, secret)
          : undefined,
      logLevel: config.logLevel,
    };
    const handlers: InboundHandlers = { onLink, onRequest, onGatewayChange, onHint, redeem };
    serveCalls(main.port1, log, handlers);
    this.#worker = spawn('nodes-thread', options, [options.control, options.main]);
    this.#calls = createRpcClient<NodesCalls>(control.port1);
    this.#recoveries = new RecoveryWatch({
      get others() {
        return membership.brokers.filter((node) => node !== config.nodeId);
      },
      getLinkedNodes: () => this.#calls.getLinkedNodes(),
      getLocalIntroduction: () => readIntroduction(config.dataDir),
      fetchIntroduction: (node) => this.#calls.fetchIntroduction(node),
      timers: REAL_TIMERS,
      log,
      shutDown: () => deps.onFatal(EXIT_OLD_DATA),
    });
  }

  /** Starts the store on the thread that owns the Links. `stop` terminates that thread. */
  hostStore(options: object, transfer: Transferable[]): Worker {
    this.#worker.postMessage(options, transfer);
    return this.#worker;
  }

  /** Resolves once this node has found its cluster or is allowed to bootstrap a new one. */
  async discover(assertMayBootstrap: () => Promise<void>): Promise<void> {
    const { config, membership, log, isStopping, secret } = this.#options;
    const { dataDir } = config;
    const readStoredCopy = createClusterReader(config, secret);
    if (!hasRole(config, 'broker')) clearClusterFile(dataDir);
    await this.#calls.start(readIntroduction(dataDir));
    await discoverCluster({
      dataDir,
      node: config.nodeId,
      nodes: membership.knownBrokers,
      fetchIntroduction: (node) => this.#calls.fetchIntroduction(node),
      readStoredCopy,
      assertMayBootstrap,
      isStopping,
      log,
    });
  }

  async setCluster(cluster: Cluster): Promise<void> {
    const { config, membership } = this.#options;
    membership.setEpoch(cluster.epoch, cluster.isRecovered);
    if (hasRole(config, 'broker'))
      assertSameBootstrap(config.dataDir, cluster, !config.logUrl.isEmpty());
    await this.updateIntroduction();
    if (hasRole(config, 'broker')) await this.#recoveries.assertCurrentEpoch();
    await this.#startFence(cluster);
    await this.#calls.setCluster(formatIdentity(cluster));
    await membership.join(hasMarker(config.dataDir, 'joining'));
    await this.#updateDistantPeers();
  }

  /** Call this after changing the cluster file, which new nodes copy. */
  updateIntroduction(): Promise<void> {
    return this.#calls.setIntroduction(readIntroduction(this.#options.config.dataDir));
  }

  /** Keeps the node's map and its own entry up to date from now on. */
  followMap(): void {
    void this.#options.membership.follow(() => this.getLinkedNodes());
  }

  updateMembers(): void {
    const { membership, log, isStopping } = this.#options;
    const updates = [this.#calls.setMembers(membership.dialAddresses), this.#updateDistantPeers()];
    Promise.all(updates).catch((error: unknown) => {
      if (!isStopping())
        log.warn('could not update the addresses of the other nodes', { cause: String(error) });
    });
  }

  #updateDistantPeers(): Promise<void> {
    const { config, membership } = this.#options;
    return this.#calls.setDistantPeers(
      findDistantPeers(membership.map, config.nodeId, config.scopedRoutesNodesMin),
    );
  }

  async #startFence(cluster: Cluster): Promise<void> {
    const { config, log, onFatal } = this.#options;
    if (config.postgresUrl.isEmpty()) return;
    this.#fence = new EpochFence({
      cluster,
      isBroker: hasRole(config, 'broker'),
      epochs: new PgEpochs(config.postgresUrl.reveal()),
      timers: REAL_TIMERS,
      log,
      shutDown: () => onFatal(EXIT_OLD_DATA),
    });
    await this.#fence.start();
  }

  /** Call this after acquiring the store's lock and before the store starts, because its greetings include checkpoints. */
  startCheckpoints(): Promise<void> {
    return this.#calls.startCheckpoints();
  }

  /** Call this before releasing the store's lock. */
  async stopCheckpoints(): Promise<void> {
    await this.#calls.stopCheckpoints();
  }

  sendHint(node: number, hint: UserHint): Promise<void> {
    return this.#calls.sendHint(node, hint);
  }

  notifyGatewayChange(node: number): Promise<void> {
    return this.#calls.notifyGatewayChange(node);
  }

  /** Resolves once the store is allowed to open a log engine. */
  waitForEngineAccess(): Promise<void> {
    return this.#recoveries.assertCurrentEpoch();
  }

  /**
   * Marks bootstrapping as complete once all shards have leaders. From then on, the cluster is serving users, so a node
   * that joins without data is either new or has lost its data. Before that point, no users have been served, and the
   * cluster needs every node that joins.
   */
  async finishBootstrap(led: Promise<boolean>): Promise<void> {
    const { log, config } = this.#options;
    const { dataDir } = config;
    try {
      if (!(await led) || !hasMarker(dataDir, 'founding')) return;
      removeMarker(dataDir, 'founding');
      await this.updateIntroduction();
    } catch (error) {
      log.warn('could not notify other nodes that the cluster is running', {
        cause: String(error),
      });
    }
  }

  /** Returns the port for one thread's StoreDialer. On a broker, call this after `startCheckpoints`. */
  async createDialPort(): Promise<MessagePort> {
    const { port1, port2 } = new MessageChannel();
    await this.#calls.shareDialSettings(markTransferable(port2));
    return port1;
  }

  /**
   * Returns undefined on a node without a store. Its router has no Raft Links to watch, so the main thread's Links go
   * through the nodes thread, which is otherwise idle.
   */
  async createMainDialer(): Promise<StoreDialer | undefined> {
    if (!hasRole(this.#options.config, 'broker')) return undefined;
    return new StoreDialer(await this.createDialPort());
  }

  dial(node: number, lane: NodeLane, port: MessagePort): Promise<void> {
    return this.#calls.dial(node, lane, markTransferable(port));
  }

  call(node: number, method: DescMethod, request: Uint8Array): Promise<Uint8Array> {
    return this.#calls.callNode(node, method.name, request);
  }

  getCaFingerprint(): Promise<Uint8Array> {
    return this.#calls.getCaFingerprint();
  }

  getRejections(): Promise<ReadonlyMap<number, string>> {
    return this.#calls.getRejections();
  }

  getLinkedNodes(): Promise<readonly number[]> {
    return this.#calls.getLinkedNodes();
  }

  metrics(): Promise<readonly MetricSample[]> {
    return this.#calls.metrics();
  }

  async stop(): Promise<void> {
    this.#recoveries.stop();
    this.#fence?.stop();
    await this.#calls.stop();
    await this.#worker.terminate();
  }
}
