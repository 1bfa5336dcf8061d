/** Hands over leadership before a store stops, and balances leadership across healthy stores. */
import type { FollowerStatus, Status } from '../../consensus/contract.ts';
import type { Placement } from '../../placement/replica-placement.ts';
import type { ShardUnit } from '../shard/shard-unit.ts';
import type { LeaderPreferences } from './leader-preferences.ts';

/** The number of health checks, one second apart, that a store must pass after rejoining before it becomes a leader again. */
const HEALTHY_CHECKS = 10;
/** The same for a leader that is no longer in the placement, because the move cannot finish until it hands over. */
const LEAVING_CHECKS = 2;

/**
 * Offers leadership of each shard that this store leads to the shard's most up-to-date voter. A drained voter is only
 * chosen if this store is shutting down. Returns the number of shards that this store still leads.
 */
export function handOverLeadership(
  units: readonly ShardUnit[],
  preferences: LeaderPreferences,
): number {
  let led = 0;
  for (const { shard, log } of units) {
    if (!shard.isLeading || shard.isStopped) continue;
    const { status } = log;
    const heirs = status.followers.filter((follower) => isHealthy(follower, status));
    const willing = heirs.filter(({ id }) => preferences.canLead(id));
    const candidates = willing.length > 0 || preferences.leadsNothing ? willing : heirs;
    const [heir] = candidates.toSorted((a, b) => b.match - a.match);
    if (heir === undefined) continue;
    led++;
    if (status.transferee === 0) log.transferLeader(heir.id);
  }
  return led;
}

/**
 * A shard's preferred leader is the first node in its placement, unless an operator chose a different node. A leader
 * that is no longer in the placement transfers leadership to any node in the placement. Each check moves one shard to
 * its preferred leader.
 */
export class LeaderBalancer {
  readonly #healthyChecks = new Map<number, number>();

  rebalance(
    units: readonly ShardUnit[],
    places: readonly Placement[],
    preferences: LeaderPreferences,
  ): void {
    for (const { shard, log } of units) {
      if (!shard.isServing) {
        this.#healthyChecks.delete(shard.shard);
        continue;
      }
      const { status } = log;
      const own = places[shard.shard] ?? [];
      const hasPlace = own.includes(status.id);
      const heirs = hasPlace ? own.slice(0, 1) : own;
      const heir = status.followers.find(
        (one) => heirs.includes(one.id) && isHealthy(one, status) && preferences.canLead(one.id),
      );
      const mayMove = heir !== undefined && !(hasPlace && preferences.isPinned(shard.shard));
      const checks = mayMove ? (this.#healthyChecks.get(shard.shard) ?? 0) + 1 : 0;
      this.#healthyChecks.set(shard.shard, checks);
      if (heir === undefined || checks < (hasPlace ? HEALTHY_CHECKS : LEAVING_CHECKS)) continue;
      this.#healthyChecks.set(shard.shard, 0);
      log.transferLeader(heir.id);
      return;
    }
  }
}

/** Whether the follower is a voter that is keeping up. */
export function isHealthy(
  { id, state, isActive }: FollowerStatus,
  { configuration }: Status,
): boolean {
  return isActive && state === 'replicate' && configuration.voters.includes(id);
}
