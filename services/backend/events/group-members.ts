/**
 * Divides a group's shards fairly among its members. If a member is inactive for a few seconds, or its stream makes
 * no progress, its shards are reassigned to the other members.
 */
import { BoundedMap } from '../../../core/collections/bounded-map.ts';
import type { Clock } from '../../../core/clock.ts';
import { countShards, type ShardCount } from '../../../core/shard-count.ts';
import { RENEW_MS } from '../../../platform/journal/contract.ts';
import type { SharedPositions } from '../../../platform/journal/shared-positions.ts';
import type { ReadOptions, StreamPage } from './contract.ts';
import type { MemberProgress } from './member-progress.ts';

interface Member {
  readonly lease: Pick<SharedPositions, 'prepare' | 'acquire' | 'release'>;
  shards: readonly number[];
  heldMs: number;
}

interface GroupMembersDependencies {
  readonly clock: Clock;
  readonly progress: Pick<MemberProgress, 'shouldYield'>;
  /** Returns this member's leases on the group's shards. */
  readonly createLease: (group: string, member: string, shards: ShardCount) => Member['lease'];
}

const MEMBERS_MAX = 10_000;

export class GroupMembers {
  readonly #deps: GroupMembersDependencies;
  /** Ordered from least to most recently active. */
  readonly #members = new BoundedMap<string, Member>(MEMBERS_MAX);

  constructor(deps: GroupMembersDependencies) {
    this.#deps = deps;
  }

  /** Returns the shards that are currently assigned to this member. */
  async getShards(
    group: string,
    member: string,
    shards: ShardCount,
    {
      stream,
      readAhead,
    }: Pick<ReadOptions, 'readAhead'> & { readonly stream?: StreamPage | undefined },
  ): Promise<readonly number[]> {
    const key = `${group} ${member}`;
    const { clock, progress, createLease } = this.#deps;
    let known = this.#members.get(key);
    if (known === undefined) {
      known = { lease: createLease(group, member, shards), shards: [], heldMs: -Infinity };
      await known.lease.prepare();
    }
    this.#members.set(key, known);
    const nowMs = clock.monotonicMs();
    // Another node may have changed the share since this node cached it.
    const isCurrent = readAhead === undefined || readAhead.shards.join() === known.shards.join();
    if (isCurrent && nowMs - known.heldMs < RENEW_MS) return known.shards;
    const yields = stream !== undefined && (await progress.shouldYield(group, member, stream));
    if (yields && known.shards.length > 0) await known.lease.release();
    const held = yields
      ? []
      : await known.lease.acquire(
          readAhead?.busyShards.filter((shard) => shard < countShards(shards)),
        );
    known.shards = held.map((one) => (typeof one === 'number' ? one : one.shard));
    known.heldMs = nowMs;
    return known.shards;
  }
}
