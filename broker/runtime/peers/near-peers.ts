/** Finds the peers that a node of a large cluster stays in close contact with. */
import type { ReplicaId } from '../../../core/ids.ts';
import { getMembers } from '../../consensus/configuration.ts';
import { getBrokers, type ClusterMap, type NodeList } from '../../placement/cluster-map.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';
import { hasPendingChanges } from './map-coordinator.ts';

type Layout = Pick<ClusterMap, 'members' | 'placement'>;

/** A majority needs three clocks. */
const NEAR_PEERS_MIN = 2;

export function isQuiet(map: Layout, brokersMin = Infinity): boolean {
  return getBrokers(map.members).length >= brokersMin;
}

/** While the first shard is on every broker, it does not count as common, because no Link could be quiet otherwise. */
function isFirstShardEverywhere({ members, placement: [first = []] }: Layout): boolean {
  return first.length >= getBrokers(members).length;
}

/** Returns the other brokers that have a shard in common with the node. */
export function findRaftPeers(map: Layout, node: number): Set<ReplicaId> {
  const shards = map.placement.slice(isFirstShardEverywhere(map) ? 1 : 0);
  const common = shards.filter((replicas) => replicas.some((id) => id === node));
  return new Set(common.flat().filter((id) => id !== node));
}

/** A store's near peers under one version of the map. */
export class NearPeers {
  readonly map: ClusterMap;
  /** The peers whose clocks count: the Raft peers, and the next brokers if there are too few of those. */
  readonly peers: Set<ReplicaId>;
  readonly #replica: ReplicaId;
  readonly #isFirstShardEverywhere: boolean;
  readonly #list: NodeList | undefined;
  #hasPendingChanges: boolean | undefined;

  constructor(map: ClusterMap, replica: ReplicaId, list: NodeList | undefined) {
    this.#list = list;
    this.map = map;
    this.#replica = replica;
    this.#isFirstShardEverywhere = isFirstShardEverywhere(map);
    this.peers = findRaftPeers(map, replica);
    const brokers = getBrokers(map.members);
    const next = [...brokers.filter((id) => id > replica), ...brokers.filter((id) => id < replica)];
    for (const id of next) if (this.peers.size < NEAR_PEERS_MIN) this.peers.add(id);
  }

  /**
   * Returns the peers whose announcements the store needs now, or undefined for all. A store that may coordinate the
   * map needs all while changes are pending, and otherwise adds the peers that have not confirmed this map.
   */
  findNeeded(
    units: readonly ShardUnit[],
    listUnconfirmed: () => readonly ReplicaId[],
  ): ReadonlySet<ReplicaId> | undefined {
    const { placement } = this.map;
    const needed = new Set(this.peers);
    if (this.#mayCoordinate(units)) {
      this.#hasPendingChanges ??= hasPendingChanges(this.map, this.#list);
      if (this.#hasPendingChanges) return undefined;
      for (const id of listUnconfirmed()) needed.add(id);
    }
    for (const { log } of units) {
      const isKnown = log.leader !== 0;
      if (log.isPassive && isKnown) continue;
      // A replica that is moving away waits for its leader to dismiss it, and may have missed an election.
      if (isKnown) needed.add(log.leader);
      else for (const id of placement[log.shard % placement.length] ?? []) needed.add(id);
      if (log.leaderTerm > 0) for (const id of getMembers(log.status.configuration)) needed.add(id);
    }
    return needed;
  }

  #mayCoordinate(units: readonly ShardUnit[]): boolean {
    if (units.some(({ shard }) => shard.shard === 0 && shard.isLeading)) return true;
    return !this.#isFirstShardEverywhere && this.map.placement[0]?.includes(this.#replica) === true;
  }
}
