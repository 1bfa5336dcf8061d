/** The parts of admin.v1 that come from the cluster map. */
import { findMember, type ClusterMap, type MapChange } from '../broker/placement/cluster-map.ts';
import { encodeClusterMap } from '../broker/runtime/map-codec.ts';
import { ParleyError } from '../core/errors.ts';
import type { Fields } from '../proto/codec.ts';
import type { ClusterNode } from '../proto/gen/parley/admin/v1/admin_pb.ts';
import type { Membership } from '../cluster/membership/membership.ts';
import { CLUSTER_NODE, HOST_LABEL, NODE_LABEL } from '../platform/config/config-table.ts';

/** Adds the node's labels and its rebalancing progress. */
export function describeMember(
  view: Fields<ClusterNode>,
  map: ClusterMap | undefined,
): Fields<ClusterNode> {
  const member = map && findMember(map, view.node ?? 0);
  // The removal finished while the nodes were being queried.
  if (member === undefined && map?.removed?.some(({ id }) => id === view.node) === true)
    return { ...view, membership: 'leaving' };
  if (map === undefined || member === undefined) return view;
  const { id, role, region, zone, host = '', state } = member;
  const placed = map.placement.filter((nodes) => nodes.some((node) => node === id)).length;
  // The map names a move's destination as soon as the move begins. Only the node knows which replicas it has.
  const held = view.state === undefined ? placed : (view.shardsHeld ?? 0);
  if (state === 'leaving')
    return {
      ...view,
      region,
      zone,
      host,
      membership: 'leaving',
      shardsDeparting: Math.max(placed, held),
    };
  // Replicas move only to brokers that are running.
  const isJoining =
    role === 'broker' && map.isRebalancing && placed === 0 && view.state === undefined;
  return {
    ...view,
    region,
    zone,
    host,
    membership: isJoining ? 'joining' : '',
    shardsArriving: Math.max(0, placed - held),
    shardsDeparting: Math.max(0, held - placed),
  };
}

export async function syncClusterMap(
  membership: Membership,
  change: string,
): Promise<{ readonly map: Uint8Array }> {
  if (change !== '') await membership.change(parseChange(change));
  const { map } = membership;
  return { map: map === undefined ? new Uint8Array() : encodeClusterMap(map) };
}

function parseChange(text: string): MapChange {
  try {
    const {
      kind,
      id,
      address,
      role,
      region = '',
      zone = '',
      host = '',
    } = JSON.parse(text) as Record<string, unknown>;
    if (typeof id === 'number' && kind === 'remove') return { kind, id };
    if (
      typeof id === 'number' &&
      typeof address === 'string' &&
      typeof region === 'string' &&
      typeof zone === 'string' &&
      CLUSTER_NODE.test(`${id}=${address}`) &&
      NODE_LABEL.test(region) &&
      NODE_LABEL.test(zone) &&
      typeof host === 'string' &&
      HOST_LABEL.test(host)
    ) {
      if (kind === 'update') return { kind, id, address, region, zone, host };
      if (kind === 'add' && (role === 'broker' || role === 'gateway'))
        return { kind, id, address, role, region, zone, host };
    }
  } catch {
    // Reported below.
  }
  throw new ParleyError('BAD_FIELD', 'the change is not valid: use AddNode or DecommissionNode');
}
