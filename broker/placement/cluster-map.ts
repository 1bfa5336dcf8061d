/**
 * The cluster map holds the members of a cluster and the placement of its shards. It is replicated in the first shard,
 * and every node keeps a copy of the newest version that it has seen.
 */
import { ParleyError } from '../../core/errors.ts';
import type { ReplicaId } from '../../core/ids.ts';
import { BYTE_NODE_ID_MAX, NODE_ID_MAX } from '../../core/wire/node-ids.ts';
import { NARROW_SHARDS_MAX } from '../../core/shard-count.ts';
import type { Placement } from './replica-placement.ts';
import { inherit } from './shard-map.ts';
import type { ConfiguredSettings } from './shard-settings.ts';

export interface ListedNode {
  readonly id: number;
  /** `host:port` of the node's cluster port. */
  readonly address: string;
  /** A broker stores shards. A gateway only serves clients. */
  readonly role: 'broker' | 'gateway';
}

/** PARLEY_CLUSTER_NODES, PARLEY_CLUSTER_GATEWAYS and PARLEY_CLUSTER_REPLICAS, as configured on one node. */
export interface NodeList {
  readonly nodes: readonly ListedNode[];
  readonly replicas: number;
}

export interface ClusterMember extends ListedNode {
  /** Empty if not set. Replicas are spread across regions, zones and hosts (topology.ts). */
  readonly region: string;
  readonly zone: string;
  /** Absent if not set, which means that the node has a machine to itself. */
  readonly host?: string;
  /** True if the broker's PARLEY_LEADER_REGION is its own region. */
  readonly isInLeaderRegion?: boolean;
  /** A leaving broker hands its replicas to the other brokers and is then dropped from the map. */
  readonly state: 'active' | 'leaving';
}

export interface ClusterMap {
  /** A map is valid only in the epoch in which it was created. */
  readonly epoch: number;
  /** Starts at 1 in each epoch and increases by 1 with each change. */
  readonly version: number;
  /** Sorted by ID. */
  readonly members: readonly ClusterMember[];
  /** The number of replicas per shard, if there are enough brokers. */
  readonly replicas: number;
  /** Indexed by shard. A broker that is still receiving a shard comes last. */
  readonly placement: readonly Placement[];
  /** True from a change of brokers, their labels or the replica count until all resulting moves have finished. */
  readonly isRebalancing: boolean;
  /** The node list that the map already reflects. Only differences from this list count as edits (node-list.ts). */
  readonly list: NodeList;
  /**
   * The nodes that a `remove` change has removed. Nodes that joined after them still have them in their lists, so only
   * an `add` change brings them back. Absent if there are none.
   */
  readonly removed?: readonly ListedNode[];
  /** A copy of the first shard's settings, for brokers that have no replica of that shard. */
  readonly settings: ConfiguredSettings;
}

type Labels = Partial<Pick<ClusterMember, 'region' | 'zone' | 'host' | 'isInLeaderRegion'>>;

/** Every change is idempotent, so a change with an unknown outcome can be repeated. */
export type MapChange =
  /** Also cancels the removal of a leaving member. */
  | ({ readonly kind: 'add' } & ListedNode & Labels)
  | ({ readonly kind: 'update'; readonly id: number; readonly address?: string } & Labels)
  | { readonly kind: 'remove'; readonly id: number }
  | { readonly kind: 'split'; readonly shards: number }
  | { readonly kind: 'replicas'; readonly replicas: number };

/** The map forgets earlier removals, so that replacing machines does not make it grow forever. */
const REMOVED_MAX = 4096;
/** Limits a member's address and labels together, because the whole map must fit in one log entry. */
const MEMBER_TEXT_BYTES_MAX = 400;

/** Returns the map with the change applied and the version unchanged. Throws BAD_FIELD if the change is not allowed. */
export function applyChange(map: ClusterMap, change: MapChange): ClusterMap {
  switch (change.kind) {
    case 'add':
      return addMember(map, change);
    case 'update':
      return updateMember(map, change);
    case 'remove':
      return removeMember(map, change.id);
    case 'split':
      return change.shards <= map.placement.length
        ? map
        : { ...map, placement: inherit(map.placement, change.shards), isRebalancing: true };
    case 'replicas':
      if (!Number.isInteger(change.replicas) || change.replicas < 1)
        throw new ParleyError('BAD_FIELD', 'the replica count must be a positive integer');
      return change.replicas === map.replicas
        ? map
        : { ...map, replicas: change.replicas, isRebalancing: true };
  }
}

function addMember(map: ClusterMap, change: ListedNode & Labels): ClusterMap {
  const { id, address, role } = change;
  if (!Number.isInteger(id) || id < 1 || id > NODE_ID_MAX)
    throw new ParleyError('BAD_FIELD', `a node ID must be between 1 and ${NODE_ID_MAX}`);
  const known = findMember(map, id);
  if (known !== undefined && (known.address !== address || known.role !== role))
    throw new ParleyError(
      'BAD_FIELD',
      `node ${id} is already a ${known.role} at ${known.address}: remove it first, or use another node ID`,
    );
  assertAddressFree(map, id, address);
  const { region = known?.region ?? '', zone = known?.zone ?? '' } = change;
  const member: ClusterMember = { ...known, id, address, role, region, zone, state: 'active' };
  const added = putMember(map, requireShort(withHost(member, change.host)));
  if (known?.state === 'active') return added;
  const removed = (map.removed ?? []).filter((node) => node.id !== id || node.role !== role);
  // A node list that lacks this node must not count as an edit that removes it.
  return { ...added, removed, list: { ...map.list, nodes: withoutNode(map.list.nodes, id) } };
}

function updateMember(map: ClusterMap, change: MapChange & { kind: 'update' }): ClusterMap {
  const known = findMember(map, change.id);
  if (known === undefined)
    throw new ParleyError(
      'BAD_FIELD',
      `node ${change.id} is not a member of this cluster: add it with parley node add`,
    );
  const { address = known.address, region = known.region, zone = known.zone } = change;
  assertAddressFree(map, known.id, address);
  const { isInLeaderRegion: wasInLeaderRegion, ...rest } = known;
  const preference = (change.isInLeaderRegion ?? wasInLeaderRegion) === true && {
    isInLeaderRegion: true,
  };
  const member = { ...rest, address, region, zone, ...preference };
  return putMember(map, requireShort(withHost(member, change.host)));
}

/** An undefined host keeps the label, and an empty one removes it. */
function withHost({ host: known, ...member }: ClusterMember, host = known): ClusterMember {
  return host ? { ...member, host } : member;
}

function removeMember(map: ClusterMap, id: number): ClusterMap {
  const known = findMember(map, id);
  if (known === undefined || known.state === 'leaving') return map;
  if (known.role === 'broker' && getActiveBrokers(map).length === 1)
    throw new ParleyError(
      'BAD_FIELD',
      `node ${id} is the last node that stores conversations: add another node first`,
    );
  const { address, role } = known;
  const removed = [...(map.removed ?? []), { id, address, role }].slice(-REMOVED_MAX);
  return { ...retireMember(map, known), removed };
}

/** Drops a gateway at once, and marks a broker as leaving. */
function retireMember(map: ClusterMap, member: ClusterMember): ClusterMap {
  return member.role === 'gateway'
    ? { ...map, members: withoutNode(map.members, member.id) }
    : putMember(map, { ...member, state: 'leaving' });
}

/** Adds or replaces a member, and starts rebalancing if that changes the active brokers or their labels. */
export function putMember(map: ClusterMap, member: ClusterMember): ClusterMap {
  return withMembers(map, withNode(map.members, member));
}

/** Like `putMember`, for all members at once. They must be sorted by ID. */
export function withMembers(map: ClusterMap, members: readonly ClusterMember[]): ClusterMap {
  const next = { ...map, members };
  const areSame = describeBrokers(next) === describeBrokers(map);
  return areSame ? next : { ...next, isRebalancing: true };
}

function describeBrokers({ members }: ClusterMap): string {
  const active = members.filter(({ role, state }) => role === 'broker' && state === 'active');
  return JSON.stringify(
    active.map((one) => [one.id, one.region, one.zone, one.host, one.isInLeaderRegion]),
  );
}

function assertAddressFree(map: ClusterMap, id: number, address: string): void {
  const owner = map.members.find((one) => one.address === address && one.id !== id);
  if (owner !== undefined)
    throw new ParleyError(
      'BAD_FIELD',
      `${address} is the address of node ${owner.id}: remove that node first, or use another address`,
    );
}

function requireShort(member: ClusterMember): ClusterMember {
  const { address, region, zone, host = '' } = member;
  const bytes = new TextEncoder().encode(JSON.stringify([address, region, zone]) + host).length;
  if (bytes > MEMBER_TEXT_BYTES_MAX)
    throw new ParleyError(
      'BAD_FIELD',
      `the address, region, zone and host of a node exceed ${MEMBER_TEXT_BYTES_MAX} bytes together: use shorter labels`,
    );
  return member;
}

function withNode<T extends ListedNode>(nodes: readonly T[], node: T): readonly T[] {
  return [...withoutNode(nodes, node.id), node].sort((a, b) => a.id - b.id);
}

function withoutNode<T extends ListedNode>(nodes: readonly T[], id: number): readonly T[] {
  return nodes.filter((node) => node.id !== id);
}

export function findMember(map: ClusterMap, id: number): ClusterMember | undefined {
  return map.members.find((member) => member.id === id);
}

export function getBrokers(nodes: readonly ListedNode[]): readonly ReplicaId[] {
  return nodes.filter(({ role }) => role === 'broker').map(({ id }) => id as ReplicaId);
}

export function getActiveBrokers({ members }: ClusterMap): readonly ReplicaId[] {
  return getBrokers(members.filter(({ state }) => state === 'active'));
}

/** Whether `map` replaces `known`. */
export function isNewerMap(map: ClusterMap, known: ClusterMap | undefined): boolean {
  if (known === undefined) return true;
  return map.epoch === known.epoch ? map.version > known.version : map.epoch > known.epoch;
}

/** Whether the map has a node ID or a shard count that needs the compressed encoding. */
export function isWideMap({ members, list, removed = [], placement }: ClusterMap): boolean {
  return (
    placement.length > NARROW_SHARDS_MAX ||
    [members, list.nodes, removed].some((nodes) => nodes.some(({ id }) => id > BYTE_NODE_ID_MAX))
  );
}

const FORMAT = 1;

/** Returns the JSON that each node keeps in its data directory. */
export function formatClusterMap(map: ClusterMap): string {
  return JSON.stringify({ format: FORMAT, map });
}

/** Throws MALFORMED if the bytes are not a cluster map. */
export function parseClusterMap(json: Uint8Array): ClusterMap {
  let parsed: { readonly format?: unknown; readonly map?: Partial<ClusterMap> } | null;
  try {
    parsed = JSON.parse(new TextDecoder().decode(json)) as typeof parsed;
  } catch (error) {
    throw new ParleyError('MALFORMED', 'the cluster map is not valid JSON', {}, { cause: error });
  }
  const map = parsed?.map;
  const isValid =
    parsed?.format === FORMAT &&
    [map?.epoch, map?.version, map?.replicas, map?.settings?.membersMax].every(Number.isInteger) &&
    [map?.members, map?.placement, map?.list?.nodes].every(Array.isArray);
  if (!isValid) throw new ParleyError('MALFORMED', 'the cluster map has an unknown format');
  return map as ClusterMap;
}
