/**
 * This store's copy of the cluster map, and the path by which the map changes. Any store computes the next version and
 * submits it to the leader of the first shard, which commits it only if it directly follows the stored version. Stores
 * pass committed maps on to each other, so a store needs neither a replica of the first shard nor its leader to work.
 */
import { EMPTY } from '../../../core/bytes.ts';
import { decodeCommand, encodeCommand } from '../../../core/commands/command-codec.ts';
import { COMMAND_KIND, NO_ID } from '../../../core/commands/command.ts';
import { ParleyError } from '../../../core/errors.ts';
import type { ReplicaId } from '../../../core/ids.ts';
import {
  applyChange,
  getBrokers,
  isNewerMap,
  type ClusterMap,
  type MapChange,
} from '../../placement/cluster-map.ts';
import { assertMapHasRoom, decodeClusterMap, encodeClusterMap } from '../map-codec.ts';
import { resolveMembers } from '../../placement/node-list.ts';
import { placeShards, type Placement } from '../../placement/replica-placement.ts';
import { inherit } from '../../placement/shard-map.ts';
import { getSettingsKey } from '../../placement/shard-settings.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';
import { COMMAND_BYTES_MAX } from '../shard/shard.ts';
import type { StoreOptions } from '../store-options.ts';

type Callback = (isDone: boolean) => void;

interface MapReplicaDependencies {
  /** Undefined until the store has recovered. */
  readonly getFirstShard: () => ShardUnit | undefined;
  readonly countShards: () => number;
  readonly sendToPeer: (peer: ReplicaId, map: Uint8Array) => void;
  readonly onAdopt: (map: ClusterMap) => void;
  /** Submits a command to the store that leads the first shard. */
  readonly submit: (leader: ReplicaId, command: Uint8Array, answered: Callback) => void;
}

const CHANGE_MS = 4000;
const RETRY_MS = 50;

export class MapReplica {
  /** The placement that the configured list implies. */
  readonly listPlacement: readonly Placement[];
  readonly #options: StoreOptions;
  readonly #deps: MapReplicaDependencies;
  #map: ClusterMap | undefined;
  #brokers: readonly ReplicaId[];
  #peers: readonly ReplicaId[] | undefined;
  #stored: { readonly bytes: Uint8Array; readonly map?: ClusterMap } = { bytes: EMPTY };
  #isProposing = false;
  #oversizedVersion = 0;
  /** The list's placement after splits. It is cached because loops over all shards read it for each shard. */
  #inherited: readonly Placement[] | undefined;

  constructor(options: StoreOptions, deps: MapReplicaDependencies) {
    this.#options = options;
    this.#deps = deps;
    this.listPlacement = placeShards({ ...options.limits, nodes: options.nodes });
    this.#brokers = options.nodes;
    const cached = options.cluster?.cached;
    if (cached !== undefined && this.#isValid(cached)) this.#set(cached);
  }

  /** Undefined while the configured list defines the cluster. */
  get map(): ClusterMap | undefined {
    return this.#map;
  }

  get placement(): readonly Placement[] {
    const shards = this.#deps.countShards();
    if (this.#map !== undefined) return inherit(this.#map.placement, shards);
    return (this.#inherited = inherit(this.#inherited ?? this.listPlacement, shards));
  }

  /** All stores that this store communicates with. This includes itself, unless it has been removed. */
  get brokers(): readonly ReplicaId[] {
    return this.#brokers;
  }

  /** Returns the same array until the map changes. */
  get peers(): readonly ReplicaId[] {
    return (this.#peers ??= this.#brokers.filter((node) => node !== this.#options.replica));
  }

  /** Whether this store leads the first shard and that shard has its settings, which a map copies. */
  get canCommit(): boolean {
    const first = this.#deps.getFirstShard();
    return (
      this.#options.cluster !== undefined &&
      first?.shard.isServing === true &&
      first.machine.settings.epoch !== 0
    );
  }

  /** Adopts the map in the local replica of the first shard if it is newer, and returns that map. */
  readStored(): ClusterMap | undefined {
    const bytes = this.#deps.getFirstShard()?.machine.settings.clusterMap ?? EMPTY;
    if (bytes !== this.#stored.bytes && bytes.length > 0)
      this.#stored = { bytes, map: decodeClusterMap(bytes) };
    const { map } = this.#stored;
    if (map === undefined || !this.#isValid(map)) return undefined;
    this.adopt(map);
    return map;
  }

  /** Adopts a committed map, unless this store already has that version or a later one. */
  adopt(map: ClusterMap): void {
    if (!this.#isValid(map) || !isNewerMap(map, this.#map)) return;
    this.#set(map);
    this.#options.cluster?.onChange(map);
    this.#deps.onAdopt(map);
  }

  /** Called when a peer announces its map version, or 0 if it has no map. */
  onPeerVersion(peer: ReplicaId, version: number): void {
    const map = this.#map;
    if (map !== undefined && version < map.version && this.#brokers.includes(peer))
      this.#deps.sendToPeer(peer, encodeClusterMap(map));
  }

  /** Resolves with the first map that includes the change. */
  async change(change: MapChange): Promise<ClusterMap> {
    const { clock, timers } = this.#options;
    const untilMs = clock.monotonicMs() + CHANGE_MS;
    do {
      const map = this.#map;
      if (map === undefined) throw noMapError();
      // Commit even a change that has no effect here, because the local copy may be out of date.
      const next = { ...applyChange(map, change), version: map.version + 1 };
      assertMapHasRoom(next, map);
      if (await new Promise<boolean>((done) => this.#submit(next, done))) {
        this.adopt(next);
        return next;
      }
      await new Promise<void>((done) => timers.after(RETRY_MS, done));
    } while (clock.monotonicMs() < untilMs);
    throw new ParleyError(
      'SHARD_UNAVAILABLE',
      'the change was not confirmed, because most nodes that store the cluster map are unavailable: start them (parley node list) and repeat the command',
    );
  }

  /** Handles a map that another store has submitted. */
  handleCommand(command: Uint8Array, answered: Callback): void {
    const decoded = decodeCommand(command);
    if (decoded.kind === COMMAND_KIND.clusterMap)
      this.commit(decodeClusterMap(decoded.map), answered);
    else answered(false);
  }

  /**
   * Proposes the map to the first shard. A leader has applied all earlier entries and has one map in flight at most, so
   * no version is ever committed twice.
   */
  commit(next: ClusterMap, answered: Callback = () => undefined): void {
    const first = this.#deps.getFirstShard();
    const follows = next.version === (this.readStored()?.version ?? 0) + 1 && this.#isValid(next);
    if (first === undefined || !this.canCommit || this.#isProposing || !follows)
      return answered(false);
    const command = this.#encodeIfFits(next);
    if (command === undefined) return answered(false);
    this.#isProposing = true;
    const { peers } = this;
    first.shard.propose(command, {
      onCommit: () => {
        this.#isProposing = false;
        this.adopt(next);
        // The previous peers are included so that a dropped member learns of its removal.
        const bytes = encodeClusterMap(next);
        for (const peer of new Set([...peers, ...this.peers])) this.#deps.sendToPeer(peer, bytes);
        answered(true);
      },
      refused: () => {
        this.#isProposing = false;
        answered(false);
      },
    });
  }

  /** Returns undefined if the map does not fit into a log entry. */
  #encodeIfFits(next: ClusterMap): Uint8Array | undefined {
    const command = encodeMapCommand(next);
    if (command.length <= COMMAND_BYTES_MAX) return command;
    if (this.#oversizedVersion !== next.version)
      this.#options.log.error(
        'the cluster map is too large to store: use fewer nodes, or shorter addresses and labels',
        { bytes: command.length },
      );
    this.#oversizedVersion = next.version;
    return undefined;
  }

  #submit(next: ClusterMap, answered: Callback): void {
    const leader = this.#deps.getFirstShard()?.log.leader ?? 0;
    if (leader === 0 || leader === this.#options.replica) this.commit(next, answered);
    else this.#deps.submit(leader as ReplicaId, encodeMapCommand(next), answered);
  }

  #set(map: ClusterMap): void {
    const { cluster } = this.#options;
    this.#map = map;
    if (cluster !== undefined) this.#brokers = getBrokers(resolveMembers(map, cluster.list));
    this.#peers = undefined;
  }

  #isValid({ epoch, placement }: ClusterMap): boolean {
    const { cluster, settings, limits } = this.#options;
    return cluster !== undefined && epoch === settings.epoch && placement.length >= limits.shards;
  }
}

export function encodeMapCommand(map: ClusterMap): Uint8Array {
  const header = { timeMs: 0, key: getSettingsKey(0), caller: NO_ID };
  return encodeCommand({ kind: COMMAND_KIND.clusterMap, ...header, map: encodeClusterMap(map) });
}

function noMapError(): ParleyError {
  return new ParleyError(
    'FEATURE_DISABLED',
    'this cluster has no cluster map yet: start all brokers with the same PARLEY_CLUSTER_NODES, then try again',
  );
}
