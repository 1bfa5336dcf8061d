import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import type { Config } from '../../../platform/config/config-table.ts';
import { Membership, type MembershipOptions } from '../membership.ts';

/** Creates the membership of a node that cannot reach any other node. */
export function createUnconnectedMembership(
  config: Config,
  more: Partial<MembershipOptions> = {},
): Membership {
  return new Membership({
    config,
    log: NOOP_LOGGER,
    store: () => undefined,
    callBroker: () => Promise.reject(new TypeError('unreachable')),
    onChange: () => undefined,
    onRemoved: () => undefined,
    ...more,
  });
}
