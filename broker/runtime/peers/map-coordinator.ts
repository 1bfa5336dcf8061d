/**
 * Makes the automatic changes to the cluster map while this store leads the first shard: it creates the first map,
 * applies edits to the configured node list and moves replicas. It keeps no state, so any leader can take over.
 */
import {
  applyChange,
  type ClusterMap,
  getActiveBrokers,
  getBrokers,
  isWideMap,
  type NodeList,
} from '../../placement/cluster-map.ts';
import { applyListEdits, seedClusterMap } from '../../placement/node-list.ts';
import { isPlacementFinal, rebalance } from '../../placement/rebalance.ts';
import { isConfigured } from '../../placement/shard-settings.ts';
import type { StoreOptions } from '../store-options.ts';
import { getListChecksum, type Announcements } from './announcements.ts';
import type { LeaderPreferences } from './leader-preferences.ts';
import type { MapReplica } from './map-replica.ts';

interface CoordinatorInputs {
  readonly options: StoreOptions;
  readonly maps: MapReplica;
  readonly heard: Announcements;
  readonly preferences: LeaderPreferences;
  /** The checksum that this store announces. */
  readonly checksum: number;
  /** The first shard's settings. */
  readonly settings: ClusterMap['settings'];
}

/** Called once per second. Commits at most one new version. */
export function coordinate(inputs: CoordinatorInputs): void {
  const { options, maps, heard, checksum } = inputs;
  const { cluster, nodes, log } = options;
  if (cluster === undefined || !maps.canCommit) return;
  const { membersMax, channelMembersMax, editWindowMs, editsMax } = inputs.settings;
  const settings = {
    membersMax,
    editWindowMs,
    editsMax,
    ...(channelMembersMax && { channelMembersMax }),
  };
  const map = maps.readStored();
  const shards = maps.placement.length;
  if (map === undefined) {
    if (!heard.isAccepted(nodes, checksum)) return;
    const { epoch } = options.settings;
    const seed = seedClusterMap({ ...options.limits, epoch, list: cluster.list, settings, shards });
    return maps.commit(seed, (isDone) => isDone && log.info('created the cluster map'));
  }
  // A split that began before this map was created, on a standalone server or in an earlier epoch.
  if (shards > map.placement.length)
    return maps.commit({
      ...applyChange(map, { kind: 'split', shards }),
      version: map.version + 1,
    });
  const next = isConfigured(settings, map.settings)
    ? (findListEdits(map, inputs) ?? findMoves(map, inputs))
    : { ...map, settings };
  if (next !== map) maps.commit({ ...next, version: map.version + 1 });
}

/** Whether a coordinator with this node list has a decision to make that depends on which brokers are up. */
export function hasPendingChanges(map: ClusterMap, list: NodeList = map.list): boolean {
  return !isPlacementFinal(map) || !haveSameMembers(applyListEdits(map, list), map);
}

/** An edit takes effect once all listed brokers have restarted with it. */
function findListEdits(
  map: ClusterMap,
  { options: { cluster, replica }, heard, checksum }: CoordinatorInputs,
): ClusterMap | undefined {
  if (cluster === undefined || getListChecksum(map.list) === checksum) return undefined;
  const edited = applyListEdits(map, cluster.list);
  // The first node with a wide ID adds itself (membership.ts), as it must under a 0.7.0 leader.
  if (isWideMap(edited) && !isWideMap(map)) return undefined;
  const active = new Set(getActiveBrokers(edited));
  const staying = getBrokers(cluster.list.nodes).filter((node) => active.has(node));
  const listed = new Set(cluster.list.nodes.map(({ id }) => id));
  // Lists differ without any edit once nodes have joined by command. If the map recorded a list that only some members
  // use, the other members' lists would count as edits that remove newer nodes or bring back removed ones.
  const isAccepted = haveSameMembers(edited, map)
    ? map.members.every(({ id }) => listed.has(id)) &&
      heard.countAgreeing(staying, checksum) === staying.length
    : heard.isAccepted(staying, checksum);
  return isAccepted && staying.includes(replica) ? edited : undefined;
}

function haveSameMembers(a: ClusterMap, b: ClusterMap): boolean {
  const describe = ({ members, replicas }: ClusterMap): string =>
    JSON.stringify([replicas, members.map(({ id, role, state }) => [id, role, state])]);
  return describe(a) === describe(b);
}

function findMoves(map: ClusterMap, { heard, preferences }: CoordinatorInputs): ClusterMap {
  if (!heard.isComplete) return map;
  const shards = map.placement.flatMap((_, shard) => heard.getProgress(shard, map.version) ?? []);
  if (shards.length < map.placement.length) return map;
  return rebalance(map, {
    shards,
    getSource: (shard) => heard.getSource(shard),
    isUp: (node) => heard.isUp(node),
    canReceive: (node) => heard.isUp(node) && preferences.canLead(node),
  });
}
