/**
 * The admin.v1 handlers for the cluster. The operator talks to one node, which forwards requests for other nodes over
 * the inter-node Links.
 */
import { createHash, randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { DescMethod } from '@bufbuild/protobuf';
import { ParleyError, toParleyError } from '../../core/errors.ts';
import type { Metered } from '../../core/observe.ts';
import type { SlowMoment } from '../../core/slow-moments.ts';
import { idsOf, joinIds } from '../../gateways/api/changes.ts';
import { loadOf, type GatewayAddress } from '../../gateways/rest/gateway-list.ts';
import type { Fields, Plain } from '../../proto/codec.ts';
import { DecodeError } from '../../proto/decode-error.ts';
import type { SetValue } from '../../services/identity/adapters/pg-settings.ts';
import type {
  FindHopsRequest,
  FindHopsResponse,
} from '../../proto/gen/parley/admin/v1/trace_pb.ts';
import type { Trouble } from '../../proto/gen/parley/admin/v1/troubles_pb.ts';
import type { IdentityService } from '../../services/identity/contract.ts';
import type { ProviderFailure } from '../../services/identity/sign-in/provider.ts';
import { FEATURE_LEVEL } from '../../broker/conversation/features.ts';
import { identityOf, type Cluster } from '../storage/cluster.ts';
import { brokerNodes, clusterAddresses, hasRole, toldRoles } from '../config/config.ts';
import type { LiveConnection } from '../../services/push/live-people.ts';
import type { Config, Role } from '../config/config-table.ts';
import type { GatewayCalls } from '../threads/gateway-thread.ts';
import { programVersion } from '../monitoring/version.ts';
import {
  answerCall,
  callsVia,
  type AdminCalls,
  type AdminHandlers,
} from '../../services/admin/admin-calls.ts';
import type { ClusterHandlers, MemberHandlers } from './admin-service.ts';
import { REPLICAS_UNSAID, clusterView, type AskedNode } from './cluster-view.ts';
import { diskOf } from '../../services/system/disk-use.ts';
import { clusterHint } from './local-nodes.ts';
import { LogService, type LogsOfOperator } from './log-service.ts';
import { nodeMethod } from '../links/node-methods.ts';
import { ServiceChecks } from './service-checks.ts';
import {
  certificateTroubles,
  providerTroubles,
  SLOW_WITHIN_MS,
  troublesOf,
  upgradeTroubles,
} from './troubles.ts';

export interface ClusterServiceParts {
  readonly config: Config;
  /** Returns undefined until this node knows its cluster. */
  readonly cluster: () => Cluster | undefined;
  readonly state: () => Promise<{
    readonly notReady: readonly string[];
    readonly connections: number;
    readonly addresses: { readonly url: string } | undefined;
  }>;
  /** Returns undefined until the accounts are available. */
  readonly identity: () => IdentityService | undefined;
  readonly providerFailure: () => ProviderFailure | undefined;
  readonly store: () => StoreOfOperator | undefined;
  /** Returns undefined if no gateway runs on this node. */
  readonly gateway: () => GatewayOfOperator | undefined;
  /** The workers that run alongside the gateway: push, search and webhooks. */
  readonly workers: () => Metered | undefined;
  /** Returns undefined on a standalone node. */
  readonly links: () => LinksOfOperator | undefined;
  readonly nowMs: () => number;
  /** The admin.v1 handler. */
  readonly listSettings: AdminHandlers['listSettings'];
}

type GatewayOfOperator = Pick<GatewayCalls, 'drain' | 'undrain' | 'liveDevices' | 'hops'>;

export interface LinksOfOperator {
  /** Calls another node. Rejects with its error or with the connection error. */
  ask(node: number, method: DescMethod, request: Uint8Array): Promise<Uint8Array>;
  refusals(): Promise<ReadonlyMap<number, string>>;
}

export interface StoreOfOperator extends LogsOfOperator {
  slowMoments(fromMs: number, throughMs: number): Promise<readonly SlowMoment[]>;
  drain(isDrained: boolean): Promise<void>;
  transferShard(shard: number, node: number): Promise<void>;
}

/** If a part of the response takes longer than this, the response is sent without it. */
const PART_MS = 1000;
const GATEWAYS_MS = 3000;
const DOES: Readonly<Record<'broker' | 'gateway', string>> = {
  broker: 'stores conversations',
  gateway: 'serves clients',
};

export class ClusterService implements ClusterHandlers {
  readonly #parts: ClusterServiceParts;
  readonly #logs: LogService;
  readonly #checks: ServiceChecks;
  #isDrained = false;
  #watch: NodeJS.Timeout | undefined;

  constructor(parts: ClusterServiceParts) {
    this.#parts = parts;
    this.#checks = new ServiceChecks(parts.config, (node) => this.#callsOf(node));
    this.#logs = new LogService({
      config: parts.config,
      store: () => this.#store(),
      callsOf: (node) => this.#callsOf(node),
      level: () => parts.cluster()?.level,
    });
  }

  get isDrained(): boolean {
    return this.#isDrained;
  }

  /** Handles the methods that nodes call on each other. */
  answer(name: string, request: Uint8Array): Promise<Uint8Array> {
    const method = nodeMethod(name);
    if (method === undefined)
      return Promise.reject(new ParleyError('PROTOCOL_UNSUPPORTED', `unknown method ${name}`));
    return answerCall(this, method, request);
  }

  /** Nodes without accounts call this on other nodes. */
  readonly listSettings: AdminHandlers['listSettings'] = (request) =>
    this.#parts.listSettings(request);

  readonly getCluster: ClusterHandlers['getCluster'] = async () =>
    clusterView(await this.#askAll());

  readonly getNode: ClusterHandlers['getNode'] = async () => {
    const { config, cluster, identity, store, links, state, nowMs } = this.#parts;
    const [report, keys, refusals, disk, { notReady, connections, addresses }] = await Promise.all([
      inTime(store()?.report()),
      inTime(identity()?.verificationKeys()),
      inTime(links()?.refusals()),
      diskOf(config.dataDir),
      state(),
    ]);
    const known = cluster();
    const held = report?.shards.filter(({ isAbsent }) => !isAbsent) ?? [];
    const ids = keys?.keys.map(({ keyId }) => keyId).toSorted();
    return {
      state: {
        version: programVersion(),
        notReady:
          report === undefined && hasRole(config, 'broker')
            ? [...notReady, 'its store is not responding']
            : notReady,
        drained: this.#isDrained,
        connections,
        clusterId: known === undefined ? '' : identityOf(known),
        clusterNodes: config.clusterNodes,
        // Nodes running the previous version cannot parse a state with unknown fields.
        clusterReplicas:
          config.clusterReplicas === REPLICAS_UNSAID ? undefined : config.clusterReplicas,
        accounts: ids && createHash('sha256').update(ids.join()).digest('hex').slice(0, 16),
        diskFreeBytes: disk.freeBytes,
        diskTotalBytes: disk.totalBytes,
        diskFreePercentMin: config.diskFreePercentMin,
        shardsLacking: report?.lacking,
        lackingSilentMs: Math.round(report?.silentMs ?? 0),
        timeMs: nowMs(),
        refuses: [...(refusals ?? [])].map(([node, why]) => ({ node, why })),
        // Report only an explicitly configured address, because any other may belong to an internal network.
        gatewayUrl: addresses === undefined ? '' : config.gatewayUrl || config.publicUrl,
        gatewayLoadPercent: Math.round(100 * loadOf(connections, config.connectionsMax)),
        roles: toldRoles(config),
        clusterGateways: config.clusterGateways,
        region: config.region,
      },
      replicas: held.map(({ shard, leader, hasFailed, followers }) => ({
        shard,
        leader,
        stopped: hasFailed,
        followers: followers.map(({ replica, behind, isWell }) => ({
          node: replica,
          entriesBehind: behind,
          well: isWell,
        })),
      })),
    };
  };

  readonly getFeatureLevel: ClusterHandlers['getFeatureLevel'] = () =>
    Promise.resolve({ level: this.#parts.cluster()?.level ?? FEATURE_LEVEL.first });

  /** Whether every node in the cluster responds and has reached this feature level. */
  async allKnow(level: number): Promise<boolean> {
    const { config } = this.#parts;
    const nodes = new Set([config.nodeId, ...clusterAddresses(config).keys()]);
    const known = [...nodes].map((node) =>
      this.#callsOf(node)
        .getFeatureLevel({})
        .then(
          (answer) => answer.level >= level,
          () => false,
        ),
    );
    return (await Promise.all(known)).every(Boolean);
  }

  /** Periodically reports the client addresses of the other serving nodes, until `stop` is called. */
  watchGateways(tell: (others: readonly GatewayAddress[]) => Promise<void>): void {
    if (this.#parts.config.clusterNodes.length === 0) return;
    const look = (): void => {
      // A gateway that stops in the meantime does not need the list.
      this.#otherGateways()
        .then(tell)
        .catch(() => undefined);
    };
    this.#watch = setInterval(look, GATEWAYS_MS).unref();
  }

  stop(): void {
    clearInterval(this.#watch);
  }

  async #otherGateways(): Promise<readonly GatewayAddress[]> {
    const asked = await this.#askAll();
    return asked.flatMap(({ node, answer }) => {
      if (node === this.#parts.config.nodeId || typeof answer === 'string') return [];
      const { state } = answer;
      if (state === undefined || state.gatewayUrl === '' || !does(state, 'gateway')) return [];
      if (state.notReady.length > 0 && !state.drained) return [];
      const { gatewayUrl: url, region, gatewayLoadPercent, drained: draining } = state;
      return [{ url, region, load: gatewayLoadPercent / 100, draining }];
    });
  }

  readonly drainNode: ClusterHandlers['drainNode'] = async ({ node }) => {
    if (!this.#isThis(node)) return this.#callsOf(node).drainNode({ node });
    if (this.#isDrained) return { changed: false };
    await this.#othersServe();
    await this.#drain(true);
    return { changed: true };
  };

  readonly undrainNode: ClusterHandlers['undrainNode'] = async ({ node }) => {
    if (!this.#isThis(node)) return this.#callsOf(node).undrainNode({ node });
    if (!this.#isDrained) return { changed: false };
    await this.#drain(false);
    return { changed: true };
  };

  readonly transferShard: ClusterHandlers['transferShard'] = async ({ shard, node }) => {
    const { config, cluster } = this.#parts;
    const { nodeId } = config;
    this.#isThis(node);
    if (!brokerNodes(config).includes(node))
      throw new ParleyError(
        'BAD_FIELD',
        `node ${node} stores no conversations, so it cannot lead a shard`,
      );
    const known = cluster();
    if (known === undefined) throw starting();
    if (shard >= known.shards)
      throw new ParleyError(
        'BAD_FIELD',
        `shard ${shard} does not exist: shards are numbered 0 to ${known.shards - 1}`,
      );
    const own = hasRole(config, 'broker') ? await this.#store().report() : undefined;
    if (own?.shards[shard]?.isLeading === true) {
      if (node !== nodeId) await this.#store().transferShard(shard, node);
      return { from: nodeId };
    }
    const { shards } = clusterView(await this.#askAll());
    const leader = shards.find((one) => one.shard === shard)?.leader ?? 0;
    if (leader === 0 || leader === nodeId)
      throw new ParleyError('SHARD_UNAVAILABLE', `shard ${shard} currently has no leader`);
    return this.#callsOf(leader).transferShard({ shard, node });
  };

  readonly getLogs: ClusterHandlers['getLogs'] = (request) => this.#logs.getLogs(request);
  readonly moveLogs: ClusterHandlers['moveLogs'] = (request) => this.#logs.moveLogs(request);
  readonly stepLogMove: ClusterHandlers['stepLogMove'] = (step) => this.#logs.stepLogMove(step);

  readonly findDevices: ClusterHandlers['findDevices'] = async ({ users }) => {
    const devices = (await this.#parts.gateway()?.liveDevices(idsOf(users))) ?? [];
    return {
      devices: devices.map(({ user, device, heardMs, usedMs }) => ({
        user,
        device,
        heardMs: Math.round(heardMs),
        usedMs: Number.isFinite(usedMs) ? Math.round(usedMs) : -1,
      })),
    };
  };

  /** Returns the users' live connections on the given node. */
  async liveAt(node: number, users: readonly Uint8Array[]): Promise<readonly LiveConnection[]> {
    if (node === this.#parts.config.nodeId)
      return (await this.#parts.gateway()?.liveDevices(users)) ?? [];
    const { devices } = await this.#callsOf(node).findDevices({ users: joinIds(users) });
    return devices.map((one) => ({ ...one, usedMs: one.usedMs < 0 ? Infinity : one.usedMs }));
  }

  /** Fetches another node's view of the settings that were changed at runtime. Returns undefined if there is no response. */
  async settingsElsewhere(): Promise<readonly SetValue[] | undefined> {
    const { config } = this.#parts;
    const others = [...clusterAddresses(config).keys()].filter((node) => node !== config.nodeId);
    const node = others[randomInt(Math.max(1, others.length))];
    if (node === undefined) return undefined;
    try {
      const { settings } = await this.#callsOf(node).listSettings({ setOnly: true });
      return settings.map(({ name, value, origin, setTimeMs: timeMs }) => {
        return { name, value: origin === 'settings' ? value : undefined, timeMs };
      });
    } catch {
      return undefined;
    }
  }

  readonly findHops: ClusterHandlers['findHops'] = async (request) => {
    const { conversation, sequence, fromTimeMs: fromMs, throughTimeMs: throughMs } = request;
    const [known, slow] = await Promise.all([
      this.#parts.gateway()?.hops({ conversation, sequence, fromMs, throughMs }),
      inTime(this.#parts.store()?.slowMoments(fromMs, throughMs)),
    ]);
    return {
      sinceTimeMs: known?.sinceMs ?? 0,
      hops: (known?.hops ?? []).map(({ kind, timeMs, tookMs, count, user, device }) => ({
        ...{ kind, timeMs, count, user, device },
        tookMs: Math.round(tookMs),
      })),
      slow: [...(slow ?? []), ...(known?.slow ?? [])].map(({ tookMs, ...moment }) => ({
        ...moment,
        tookMs: Math.round(tookMs),
      })),
    };
  };

  /** Returns the hops recorded on the given node. */
  hopsAt(node: number, request: Fields<FindHopsRequest>): Promise<Plain<FindHopsResponse>> {
    return this.#callsOf(node).findHops(request);
  }

  readonly listTroubles: ClusterHandlers['listTroubles'] = async ({ own }) => {
    if (own) return { troubles: await this.#ownTroubles() };
    const { config } = this.#parts;
    const nodes = [...clusterAddresses(config).keys()];
    const asked = (nodes.length === 0 ? [config.nodeId] : nodes).map((node) =>
      // The cluster view reports nodes that do not respond. Older versions do not report problems.
      this.#callsOf(node)
        .listTroubles({ own: true })
        .catch(() => ({ troubles: [] })),
    );
    return { troubles: (await Promise.all(asked)).flatMap(({ troubles }) => troubles) };
  };

  readonly checkServices: ClusterHandlers['checkServices'] = async ({ own }) => ({
    troubles: await (own ? this.#checks.checkThisNode() : this.#checks.checkAllNodes()),
  });

  async #ownTroubles(): Promise<readonly Fields<Trouble>[]> {
    const { config, store, workers, nowMs } = this.#parts;
    const now = nowMs();
    const slow = await inTime(store()?.slowMoments(now - SLOW_WITHIN_MS, now));
    const found = [
      ...troublesOf(workers()?.metrics() ?? [], slow ?? []),
      ...((await inTime(this.#logs.troubles())) ?? []),
      ...(await certificateTroubles(config, now)),
      ...providerTroubles(this.#parts.providerFailure(), now),
      ...upgradeTroubles(this.#parts.cluster()?.level),
    ];
    return found.map((trouble) => ({ node: config.nodeId, ...trouble }));
  }

  async #drain(isDrained: boolean): Promise<void> {
    if (hasRole(this.#parts.config, 'broker')) await this.#store().drain(isDrained);
    const gateway = this.#parts.gateway();
    await (isDrained ? gateway?.drain() : gateway?.undrain());
    this.#isDrained = isDrained;
  }

  /** Rejects if no other node could take over this node's role. */
  async #othersServe(): Promise<void> {
    const { config } = this.#parts;
    const { nodeId } = config;
    const others = (await this.#askAll()).flatMap(({ node, answer }) =>
      node === nodeId || typeof answer === 'string' ? [] : [answer.state],
    );
    for (const role of ['gateway', 'broker'] as const) {
      if (!hasRole(config, role)) continue;
      if (!others.some((state) => state?.notReady.length === 0 && does(state, role)))
        throw new ParleyError(
          'SHARD_UNAVAILABLE',
          `no other node currently ${DOES[role]}, so node ${nodeId} was not drained`,
        );
    }
  }

  #askAll(): Promise<readonly AskedNode[]> {
    const { config, nowMs } = this.#parts;
    const addresses = clusterAddresses(config);
    const nodes = addresses.size === 0 ? [config.nodeId] : [...addresses.keys()];
    return Promise.all(
      nodes.map(async (node) => {
        const askedMs = nowMs();
        const answer = await this.#callsOf(node).getNode({}).catch(whyNot);
        return { node, address: addresses.get(node) ?? '', answer, askedMs, answeredMs: nowMs() };
      }),
    );
  }

  #callsOf(node: number): AdminCalls {
    const { config, links } = this.#parts;
    const others = links();
    return callsVia((method, request) =>
      node === config.nodeId || others === undefined
        ? answerCall(this, method, request)
        : others.ask(node, method, request),
    );
  }

  #store(): StoreOfOperator {
    const store = this.#parts.store();
    if (store !== undefined) return store;
    throw starting();
  }

  /** Throws if no node has this number. */
  #isThis(node: number): boolean {
    const { config } = this.#parts;
    const nodes = [...clusterAddresses(config).keys()];
    if (node === config.nodeId) return true;
    if (nodes.includes(node)) return false;
    throw new ParleyError(
      'BAD_FIELD',
      nodes.length === 0
        ? `node ${node} does not exist: this is a standalone server with node ID ${config.nodeId}`
        : `node ${node} does not exist: ${config.clusterGateways.length === 0 ? 'PARLEY_CLUSTER_NODES lists' : 'PARLEY_CLUSTER_NODES and PARLEY_CLUSTER_GATEWAYS list'} ${nodes.join(', ')}`,
    );
  }
}

function starting(): ParleyError {
  return new ParleyError('BACKEND_UNAVAILABLE', 'the server is starting: try again in a moment');
}

function does({ roles }: { readonly roles: readonly string[] }, role: Role): boolean {
  return roles.length === 0 || roles.includes(role);
}

/** A newer version may send fields that this version cannot decode. */
function whyNot(error: unknown): string {
  return error instanceof DecodeError
    ? 'it runs an incompatible version'
    : toParleyError(error).message;
}

/** Returns undefined if the work fails or times out. */
async function inTime<T>(work: Promise<T> | undefined): Promise<T | undefined> {
  const late = sleep(PART_MS, undefined, { ref: false });
  return Promise.race([work?.catch(() => undefined), late]);
}

/** The admin.v1 cluster handlers for when no server is running here. */
export function noCluster({ dataDir }: Config): ClusterHandlers & MemberHandlers {
  const refuse = (): Promise<never> =>
    Promise.reject(
      new ParleyError(
        'BACKEND_UNAVAILABLE',
        `no server is running on ${dataDir}: run this command on a running cluster node${clusterHint(dataDir)}`,
      ),
    );
  return {
    getCluster: refuse,
    getNode: refuse,
    getFeatureLevel: refuse,
    drainNode: refuse,
    undrainNode: refuse,
    transferShard: refuse,
    getLogs: refuse,
    moveLogs: refuse,
    stepLogMove: refuse,
    findDevices: refuse,
    findHops: refuse,
    listTroubles: refuse,
    checkServices: refuse,
    addNode: refuse,
    removeNode: refuse,
  };
}
