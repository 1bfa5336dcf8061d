/**
 * Divides a group's shards fairly among its members. If a member is inactive for a few seconds, its shards are
 * reassigned to the other members.
 */
import { BoundedMap } from '../../core/bounded-map.ts';
import type { Clock } from '../../core/clock.ts';
import { RENEW_MS, type Positions } from '../consumers/contract.ts';

interface Member {
  readonly lease: Pick<Positions, 'prepare' | 'hold'>;
  shards: readonly number[];
  heldMs: number;
}

interface GroupMembersParts {
  readonly clock: Clock;
  /** Returns this member's leases on the group's shards. */
  readonly leaseOf: (
    group: string,
    member: string,
    shards: number,
  ) => Pick<Positions, 'prepare' | 'hold'>;
}

const MEMBERS_MAX = 10_000;

export class GroupMembers {
  readonly #parts: GroupMembersParts;
  /** Ordered by last request, most recent last. */
  readonly #known = new BoundedMap<string, Member>(MEMBERS_MAX);

  constructor(parts: GroupMembersParts) {
    this.#parts = parts;
  }

  /** Returns the shards that this member currently reads. */
  async shardsOf(group: string, member: string, shards: number): Promise<readonly number[]> {
    const key = `${group} ${member}`;
    const { clock, leaseOf } = this.#parts;
    let known = this.#known.get(key);
    if (known === undefined) {
      known = { lease: leaseOf(group, member, shards), shards: [], heldMs: -Infinity };
      await known.lease.prepare();
    }
    this.#known.set(key, known);
    const nowMs = clock.monotonicMs();
    if (nowMs - known.heldMs < RENEW_MS) return known.shards;
    const held = await known.lease.hold();
    known.shards = held.map((one) => (typeof one === 'number' ? one : one.shard));
    known.heldMs = nowMs;
    return known.shards;
  }
}
