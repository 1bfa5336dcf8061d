/** Connects a node's view of the cluster members to the components that start after it. */
import type { ClusterService } from '../admin/cluster-service.ts';
import type { ClusterLinks } from '../cluster/membership/cluster-links.ts';
import { Membership, type MembershipOptions } from '../cluster/membership/membership.ts';

interface Components extends Pick<MembershipOptions, 'store'> {
  readonly service: () => ClusterService;
  readonly links: () => ClusterLinks | undefined;
}

export function createMembership(
  { config, log }: Pick<MembershipOptions, 'config' | 'log'>,
  { store, service, links }: Components,
): Membership {
  return new Membership({
    config,
    log,
    store,
    callBroker: async (node, change) => {
      const request = { change: change === undefined ? '' : JSON.stringify(change) };
      return (await service().getCalls(node).syncClusterMap(request)).map;
    },
    onChange: () => links()?.updateMembers(),
    // A removed node shuts down normally, so that it moves its clients and systemd does not restart it.
    onRemoved: () => process.kill(process.pid, 'SIGTERM'),
  });
}
