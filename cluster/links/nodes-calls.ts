/** The calls between the main thread and the thread that communicates with other nodes. */
import type { MessagePort } from 'node:worker_threads';
import type { Run } from './known-runs.ts';
import type { Config } from '../../platform/config/config-table.ts';
import type { MetricSample } from '../../core/monitoring/observe.ts';
import type { UserHint } from '../../core/wire/user-hint.ts';
import type { NatsAccess } from './nats/nats-access.ts';
import type { Introduction, NodeLane } from './node-links.ts';

export interface NodesThreadOptions {
  readonly name: string;
  /** Calls from the main thread: NodesCalls. */
  readonly control: MessagePort;
  /** Calls to the main thread: InboundHandlers. */
  readonly main: MessagePort;
  readonly node: number;
  readonly addresses: ReadonlyMap<number, string>;
  readonly dataDir: string;
  readonly run: Run;
  /** The secret from the key file, which all nodes share. */
  readonly secret: Uint8Array;
  /** The certificates that nodes use to authenticate each other. If all are '', certificates are derived from the key file. */
  readonly tls: { readonly certFile: string; readonly keyFile: string; readonly caFile: string };
  readonly nats: NatsAccess | undefined;
  readonly logLevel: Config['logLevel'];
}

export interface NodesCalls {
  /** Starts listening and responds to identity queries from other nodes. */
  start(introduction: Introduction): Promise<void>;
  setIntroduction(introduction: Introduction): Promise<void>;
  fetchIntroduction(node: number): Promise<Introduction | undefined>;
  /** Returns the nodes that have a Link to this node. */
  getLinkedNodes(): Promise<readonly number[]>;
  /** Enables Links between the nodes of this cluster. */
  setCluster(clusterId: string): Promise<void>;
  setMembers(addresses: ReadonlyMap<number, string>): Promise<void>;
  setDistantPeers(nodes: ReadonlySet<number>): Promise<void>;
  /** Posts the settings for a StoreDialer on the port, now and after every change. */
  shareDialSettings(port: MessagePort): Promise<void>;
  /** Connects the port to a new Link to the given node. */
  dial(node: number, lane: NodeLane, port: MessagePort): Promise<void>;
  /** Calls another node on behalf of an operator. `method` is one of NODE_METHODS. */
  callNode(node: number, method: string, request: Uint8Array): Promise<Uint8Array>;
  /** Asks the node to refresh its record of this node's gateway. Resolves when it has, or after a short timeout. */
  notifyGatewayChange(node: number): Promise<void>;
  sendHint(node: number, hint: UserHint): Promise<void>;
  /** Writes a checkpoint now, and then in every second in which the store has synced (run-checkpoints.ts). */
  startCheckpoints(): Promise<void>;
  stopCheckpoints(): Promise<void>;
  /** Returns the fingerprint of the CA that nodes use to authenticate each other. */
  getCaFingerprint(): Promise<Uint8Array>;
  /** Returns the nodes whose Links this node is rejecting, along with the reasons. */
  getRejections(): Promise<ReadonlyMap<number, string>>;
  metrics(): Promise<readonly MetricSample[]>;
  stop(): Promise<void>;
}

export interface InboundHandlers {
  /** Called when another node opens a Link to a gateway. `port` is the local end. */
  onLink(lane: NodeLane, port: MessagePort): Promise<void>;
  /** Handles a call that another node makes on behalf of an operator. */
  onRequest(method: string, request: Uint8Array): Promise<Uint8Array>;
  /** Called when another node is drained or undrained, or shuts down. */
  onGatewayChange(node: number): Promise<void>;
  onHint(hint: UserHint): Promise<void>;
  /** Handles a join request from a new machine that presents proof of its join code. */
  redeem(proof: string): Promise<Uint8Array>;
}
