/**
 * The main thread's side of cluster membership. Manages the thread that talks to other nodes, the responses to nodes
 * that are discovering their cluster, and the Links that other nodes open to the local store.
 */
import {
  MessageChannel,
  type MessagePort,
  type Transferable,
  type Worker,
} from 'node:worker_threads';
import type { DescMethod } from '@bufbuild/protobuf';
import type { Logger, MetricSample } from '../../core/observe.ts';
import { identityOf, type Cluster } from '../storage/cluster.ts';
import { brokerNodes, clusterAddresses, hasRole } from '../config/config.ts';
import type { Config } from '../config/config-table.ts';
import {
  findCluster,
  forgetCluster,
  introductionFrom,
  isMarked,
  mustFoundAlike,
  unmark,
} from './joining.ts';
import { withFormerNodes } from '../links/former-nodes.ts';
import { beginRun } from '../links/known-runs.ts';
import type { NodeLane } from '../links/node-links.ts';
import { REAL_RANDOM, REAL_TIMERS } from '../../services/system/real-time.ts';
import { RecoveryWatch } from './recovery-watch.ts';
import { callsTo, serveCalls, transferred } from '../links/rpc.ts';
import { keptClusterOf } from './recall-cluster.ts';
import type { NodeArrivals, NodesCalls, NodesThreadOptions } from '../threads/nodes-thread.ts';
import { collectLessOften } from '../threads/spawn.ts';

export interface ClusterLinksParts {
  readonly config: Config;
  readonly log: Logger;
  /** The secret from the key file. */
  readonly secret: Uint8Array;
  readonly spawn: (name: string, options: object, transfer: Transferable[]) => Worker;
  readonly isStopping: () => boolean;
  /** Exits the process. */
  readonly fatal: (code: number) => void;
  /** Called when another node opens a Link to this node's store. */
  readonly arrived: NodeArrivals['arrived'];
  readonly asked: NodeArrivals['asked'];
  readonly redeem: NodeArrivals['redeem'];
}

/** EX_DATAERR from sysexits.h. */
const EXIT_OLD_DATA = 65;

export class ClusterLinks {
  readonly #parts: ClusterLinksParts;
  readonly #calls: NodesCalls;
  readonly #worker: Worker;
  readonly #recoveries: RecoveryWatch;

  constructor(parts: ClusterLinksParts) {
    const { config, log, secret, spawn, arrived, asked, redeem } = parts;
    this.#parts = parts;
    const control = new MessageChannel();
    const main = new MessageChannel();
    const options: NodesThreadOptions = {
      name: 'nodes',
      control: control.port2,
      main: main.port2,
      node: config.nodeId,
      addresses: withFormerNodes(config.dataDir, clusterAddresses(config)),
      secret,
      tls: {
        certFile: config.nodeTlsCertFile,
        keyFile: config.nodeTlsKeyFile,
        caFile: config.nodeTlsCaFile,
      },
      dataDir: config.dataDir,
      run: beginRun(config.dataDir, REAL_RANDOM),
      logLevel: config.logLevel,
    };
    serveCalls(main.port1, log, { arrived, asked, redeem } satisfies NodeArrivals);
    collectLessOften();
    this.#worker = spawn('nodes-thread', options, [options.control, options.main]);
    this.#calls = callsTo<NodesCalls>(control.port1);
    this.#recoveries = new RecoveryWatch({
      others: brokerNodes(config).filter((node) => node !== config.nodeId),
      linked: () => this.#calls.linked(),
      own: () => introductionFrom(config.dataDir),
      introductionOf: (node) => this.#calls.introductionOf(node),
      timers: REAL_TIMERS,
      log,
      end: () => parts.fatal(EXIT_OLD_DATA),
    });
  }

  /** Resolves once this node has found its cluster or may bootstrap it. */
  async find(): Promise<void> {
    const { config, log, isStopping, secret } = this.#parts;
    const { dataDir } = config;
    const kept = keptClusterOf(config, secret);
    if (!hasRole(config, 'broker')) forgetCluster(dataDir);
    await this.#calls.start(introductionFrom(dataDir));
    await findCluster({
      dataDir,
      node: config.nodeId,
      nodes: brokerNodes(config),
      introductionOf: (node) => this.#calls.introductionOf(node),
      kept,
      isStopping,
      log,
    });
  }

  async belong(cluster: Cluster): Promise<void> {
    const { config } = this.#parts;
    if (hasRole(config, 'broker'))
      mustFoundAlike(config.dataDir, cluster, !config.logUrl.isEmpty());
    await this.#calls.introduce(introductionFrom(config.dataDir));
    if (hasRole(config, 'broker')) await this.#recoveries.admit();
    await this.#calls.belong(identityOf(cluster));
  }

  /** Resolves when the store may open a log engine. */
  admitToEngine(): Promise<void> {
    return this.#recoveries.admit();
  }

  /**
   * Once all shards have leaders, the cluster is serving users, so a node that joins without data is either new or has
   * lost its data. Before that point, no users have been served, and the cluster needs every node that joins.
   */
  async founded(led: Promise<boolean>): Promise<void> {
    const { log, config } = this.#parts;
    const { dataDir } = config;
    try {
      if (!(await led) || !isMarked(dataDir, 'founding')) return;
      unmark(dataDir, 'founding');
      await this.#calls.introduce(introductionFrom(dataDir));
    } catch (error) {
      log.warn('could not notify other nodes that the cluster is running', {
        cause: String(error),
      });
    }
  }

  dial(node: number, lane: NodeLane, port: MessagePort): Promise<void> {
    return this.#calls.dial(node, lane, transferred(port));
  }

  ask(node: number, method: DescMethod, request: Uint8Array): Promise<Uint8Array> {
    return this.#calls.ask(node, method.name, request);
  }

  authority(): Promise<Uint8Array> {
    return this.#calls.authority();
  }

  refusals(): Promise<ReadonlyMap<number, string>> {
    return this.#calls.refusals();
  }

  metrics(): Promise<readonly MetricSample[]> {
    return this.#calls.metrics();
  }

  async stop(): Promise<void> {
    this.#recoveries.stop();
    await this.#calls.stop();
    await this.#worker.terminate();
  }
}
