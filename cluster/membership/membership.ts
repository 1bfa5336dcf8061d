/**
 * This node's view of the cluster's members. It follows the cluster map (broker/placement/cluster-map.ts), and uses the
 * configured node lists until a map exists. It also keeps the node's own entry in the map up to date.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import {
  findMember,
  getBrokers,
  isNewerMap,
  isWideMap,
  type ClusterMap,
  type ClusterMember,
  type ListedNode,
  type MapChange,
  type NodeList,
} from '../../broker/placement/cluster-map.ts';
import { decodeClusterMap } from '../../broker/runtime/map-codec.ts';
import { resolveMembers } from '../../broker/placement/node-list.ts';
import { isQuiet } from '../../broker/runtime/peers/near-peers.ts';
import { ParleyError, toParleyError } from '../../core/errors.ts';
import { BYTE_NODE_ID_MAX } from '../../core/wire/node-ids.ts';
import type { Logger } from '../../core/monitoring/observe.ts';
import { hasRole, parseNodeAddresses, type Config } from '../../platform/config/config.ts';
import { getConfiguredList } from '../../platform/config/node-lists.ts';
import { readNodeList } from '../links/previous-nodes.ts';
import {
  isMarkedRemoved,
  markRemoved,
  readCachedMap,
  writeCachedMap,
} from '../../platform/data-directory/map-cache.ts';
import { assertListIsUsable, recordOutdatedList } from './outdated-list.ts';

export interface MembershipOptions {
  readonly config: Config;
  readonly log: Logger;
  /** Returns undefined if this node has no store. */
  readonly store: () => { changeClusterMap(change: MapChange): Promise<ClusterMap> } | undefined;
  /** Returns a broker's encoded map, after it has applied the change if there is one. */
  readonly callBroker: (node: number, change?: MapChange) => Promise<Uint8Array>;
  readonly onChange: () => void;
  readonly onRemoved: () => void;
}

const JOIN_RETRY_MS = 1000;
const SYNC_MS = 3000;
const POLLED_BROKERS_MAX = 8;
const REMOVED =
  'this node was removed from the cluster: you can switch off the machine. To use it again, empty its data directory and run parley node add with the same address';

export class Membership {
  readonly #options: MembershipOptions;
  #list: NodeList;
  #map: ClusterMap | undefined;
  #epoch: number | undefined;
  #isRecovered = false;
  #isStopped = false;
  #lastProblem = '';
  #polls = 0;

  constructor(options: MembershipOptions) {
    this.#options = options;
    this.#list = getConfiguredList(options.config);
  }

  /** Undefined on a standalone server, and until the first shard has committed a map. */
  get map(): ClusterMap | undefined {
    return this.#map;
  }

  /** With PARLEY_NODE_ADDRESS, the configured list holds only seeds, so it must never count as an edit. */
  get list(): NodeList {
    const hasSeeds = this.#options.config.nodeAddress !== '';
    return hasSeeds && this.#map ? { ...this.#list, nodes: this.#map.list.nodes } : this.#list;
  }

  /** Includes this node, unless it is a standalone server. */
  get members(): readonly ClusterMember[] {
    if (this.#list.nodes.length === 0) return [];
    const own = this.#own;
    const others = resolveMembers(this.#map, this.list).filter(({ id }) => id !== own.id);
    return [...others, own].toSorted((a, b) => a.id - b.id);
  }

  get addresses(): ReadonlyMap<number, string> {
    return new Map(this.members.map(({ id, address }) => [id, address]));
  }

  /** The address that this node listens on, and the addresses that it dials. */
  get dialAddresses(): ReadonlyMap<number, string> {
    const { nodeId, nodeDialAddresses } = this.#options.config;
    const overrides = new Map(parseNodeAddresses(nodeDialAddresses));
    overrides.delete(nodeId);
    return new Map(this.members.map(({ id, address }) => [id, overrides.get(id) ?? address]));
  }

  /** The IDs of all nodes. Never empty. */
  get nodes(): readonly number[] {
    const { members } = this;
    return members.length === 0 ? [this.#options.config.nodeId] : members.map(({ id }) => id);
  }

  /** The IDs of the nodes that store conversations, with this node first if it is among them. */
  get brokers(): readonly number[] {
    const { members } = this;
    const { nodeId } = this.#options.config;
    if (members.length === 0) return [nodeId];
    return getBrokers(members).toSorted((a, b) => Number(b === nodeId) - Number(a === nodeId));
  }

  /** The brokers to query during cluster discovery. A node that has yet to add itself is not among them. */
  get knownBrokers(): readonly number[] {
    return getBrokers(resolveMembers(this.#map, this.list));
  }

  /** Settings take precedence over the map, because each node owns its entry. */
  get #own(): ClusterMember {
    const { config } = this.#options;
    const { nodeId: id, nodeAddress, region, zone, nodeHost: host } = config;
    const address = nodeAddress || (this.#list.nodes.find((node) => node.id === id)?.address ?? '');
    const state = (this.#map && findMember(this.#map, id))?.state ?? 'active';
    return {
      id,
      address,
      role: hasRole(config, 'broker') ? 'broker' : 'gateway',
      region,
      zone,
      ...(host === '' ? {} : { host }),
      state,
    };
  }

  /** Reads what the previous run knew. Throws if this node was removed or could not find its cluster. */
  load(): void {
    const { dataDir, nodeAddress } = this.#options.config;
    if (isMarkedRemoved(dataDir)) throw new ParleyError('BAD_FIELD', REMOVED);
    this.#map = readCachedMap(dataDir);
    if (this.#map === undefined) assertListIsUsable(this.#options.config);
    if (nodeAddress === '') return;
    // Data from 0.2.0 has no map, and its Helm chart listed every pod. The seeds alone would shrink that cluster.
    const { nodes } = this.#list;
    const earlier = readNodeList(dataDir)
      .filter(([id]) => nodes.every((node) => node.id !== id))
      .map(([id, address]): ListedNode => ({ id, address, role: 'broker' }));
    this.#list = { ...this.#list, nodes: [...nodes, ...earlier] };
  }

  /** Discards a map from before a recovery. */
  setEpoch(epoch: number, isRecovered = false): void {
    this.#isRecovered = isRecovered;
    this.#epoch = epoch;
    if (this.#map === undefined || this.#map.epoch === epoch) return;
    this.#map = undefined;
    this.#options.onChange();
  }

  /** Resolves once this node may start its store. A node that is in neither its list nor the map first adds itself. */
  async join(isNew: boolean): Promise<void> {
    const { id } = this.#own;
    const isMember = (): boolean =>
      resolveMembers(this.#map, this.list).some((one) => one.id === id);
    // The node may have been added since it cached a map without itself.
    if (this.#map === undefined ? isNew : !isMember()) await this.#fetchMap();
    while (!isMember() || this.#isLeftOut) {
      if (!isMember() && this.#options.config.nodeAddress === '')
        throw new ParleyError(
          'BAD_FIELD',
          `node ${id} was removed from the cluster: run parley node add with its address. If that command prints another node ID, move this node's data directory, key file and settings file aside before you use the code`,
        );
      if (this.#isStopped)
        throw new ParleyError(
          'BACKEND_UNAVAILABLE',
          'the node was stopped before it joined its cluster',
        );
      await this.change({ kind: 'add', ...this.#own }).catch((error: unknown) => {
        this.#report('this node cannot add itself to the cluster yet', error);
        return sleep(JOIN_RETRY_MS);
      });
    }
  }

  /** Runs until `stop`. Polling lets a node find out that it was removed while it had no Links. */
  async follow(getLinkedNodes: () => Promise<readonly number[]>): Promise<void> {
    while (!this.#isStopped) {
      try {
        const awaitsFirstMap = this.#isRecovered && this.#map === undefined;
        if (awaitsFirstMap || !this.#receivesMaps(await getLinkedNodes())) await this.#pollMap();
        if (this.#isLeftOut) await this.#changeRemotely({ kind: 'add', ...this.#own });
        await this.#publishOwnEntry();
      } catch (error) {
        if (!this.#isStopped)
          this.#report('this node cannot update its entry in the cluster map yet', error);
      }
      await sleep(SYNC_MS, undefined, { ref: false });
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Ignores outdated maps and maps of other epochs. */
  accept(map: ClusterMap): void {
    if (this.#isStopped || map.epoch !== this.#epoch || !isNewerMap(map, this.#map)) return;
    const { config, log, onChange, onRemoved } = this.#options;
    if (this.#map && findMember(this.#map, config.nodeId) && !findMember(map, config.nodeId)) {
      this.stop();
      log.warn(REMOVED);
      this.#persist(() => markRemoved(config.dataDir));
      return onRemoved();
    }
    this.#map = map;
    this.#persist(() => writeCachedMap(config.dataDir, map));
    this.#persist(() => recordOutdatedList(config, map));
    onChange();
  }

  /** Applies the change through this node's store, or else through the first broker that can. */
  async change(change: MapChange): Promise<void> {
    const store = this.#options.store();
    if (store === undefined) return this.#changeRemotely(change);
    this.accept(await store.changeClusterMap(change));
  }

  async #changeRemotely(change: MapChange): Promise<void> {
    let failure = new ParleyError('SHARD_UNAVAILABLE', 'no other node stores conversations');
    for (const node of this.#otherBrokers)
      try {
        return this.accept(decodeClusterMap(await this.#options.callBroker(node, change)));
      } catch (error) {
        failure = toParleyError(error);
        if (failure.reason === 'BAD_FIELD') break;
      }
    throw failure;
  }

  /**
   * Whether a recovery took the members from a list that lacks this node. The node then adds itself, because it would
   * otherwise serve clients without ever receiving a replica. The first node with an ID above 255 does the same, because
   * an edited list never makes the map wide.
   */
  get #isLeftOut(): boolean {
    const { id } = this.#own;
    if (this.#map === undefined || findMember(this.#map, id)) return false;
    if (!this.#isRecovered && (id <= BYTE_NODE_ID_MAX || isWideMap(this.#map))) return false;
    return resolveMembers(this.#map, this.list).some((member) => member.id === id);
  }

  get #otherBrokers(): readonly number[] {
    return this.brokers.filter((node) => node !== this.#options.config.nodeId);
  }

  /**
   * A broker receives every new map over its Links, unless it is dropped before the last map reaches it. A few Links are
   * not enough, because removed nodes still accept each other.
   */
  #receivesMaps(linked: readonly number[]): boolean {
    const { role, state } = this.#own;
    const others = this.#otherBrokers;
    const reachable = new Set(linked);
    const count = others.filter((node) => reachable.has(node)).length;
    return role === 'broker' && state === 'active' && 2 * count > others.length;
  }

  /** Polls the brokers in rotation. Each node starts at a different broker. A large map is fetched from one at a time. */
  #pollMap(): Promise<void> {
    const brokers = this.#otherBrokers;
    const { nodeId, scopedRoutesNodesMin } = this.#options.config;
    const count = this.#map && isQuiet(this.#map, scopedRoutesNodesMin) ? 1 : POLLED_BROKERS_MAX;
    const first = (nodeId + this.#polls++) * count;
    return this.#fetchMap(brokers.filter((_, i) => (first + i) % brokers.length < count));
  }

  async #fetchMap(brokers = this.#otherBrokers): Promise<void> {
    // Ignore brokers that are down or have no map.
    await Promise.allSettled(
      brokers.map(async (node) =>
        this.accept(decodeClusterMap(await this.#options.callBroker(node))),
      ),
    );
  }

  async #publishOwnEntry(): Promise<void> {
    const { id, address, role, region, zone, host = '' } = this.#own;
    const known = this.#map && findMember(this.#map, id);
    if (known === undefined) return;
    const { leaderRegion } = this.#options.config;
    const isInLeaderRegion = role === 'broker' && region !== '' && region === leaderRegion;
    const hasMoved =
      known.address !== address ||
      known.region !== region ||
      known.zone !== zone ||
      (known.host ?? '') !== host;
    if (hasMoved || isInLeaderRegion !== (known.isInLeaderRegion ?? false))
      await this.change({ kind: 'update', id, address, region, zone, host, isInLeaderRegion });
  }

  /** A full disk must not keep the node from following the map. */
  #persist(write: () => void): void {
    try {
      write();
    } catch (error) {
      this.#report('cannot save the cluster map on disk', error);
    }
  }

  #report(message: string, error: unknown): void {
    const cause = String(error);
    if (cause !== this.#lastProblem) this.#options.log.warn(message, { cause });
    this.#lastProblem = cause;
  }
}
