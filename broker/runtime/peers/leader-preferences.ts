/**
 * Leadership preferences. A store should not lead any shards if it is drained, its disk is nearly full or its clock is
 * wrong. A shard that was manually moved to a store stays there. These preferences are not persisted, so a restart
 * clears them.
 */
import type { Clock } from '../../../core/clock.ts';
import type { ReplicaId } from '../../../core/ids.ts';
import { LEADERS_FLAG } from '../../../core/wire/record-flags.ts';

/**
 * A drained store announces its status every second. If it has been silent for this long, it is either down or no
 * longer drained.
 */
const DRAINED_MS = 5000;

export class LeaderPreferences {
  readonly #clock: Clock;
  /** The time at which each peer last reported that it is drained. */
  readonly #drained = new Map<ReplicaId, number>();
  readonly #pinned = new Set<number>();
  /** Whether this store is drained. */
  isDrained = false;
  /** Whether this store's clock is wrong, which would make its timestamps wrong too. */
  isClockOff = false;
  /** Whether this store is rejecting sends because its disk is nearly full. */
  isDiskLow = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  onAnnouncement(from: ReplicaId, flags: number, shard: number): void {
    if (flags === LEADERS_FLAG.drained) this.#drained.set(from, this.#clock.monotonicMs());
    else if (flags === LEADERS_FLAG.keep) this.#pinned.add(shard);
  }

  get leadsNothing(): boolean {
    return this.isDrained || this.isClockOff || this.isDiskLow;
  }

  /** Whether the given store can take over as a shard leader. */
  canLead(replica: ReplicaId): boolean {
    return this.#clock.monotonicMs() - (this.#drained.get(replica) ?? -Infinity) > DRAINED_MS;
  }

  isPinned(shard: number): boolean {
    return this.#pinned.has(shard);
  }

  /** Called when the shard has been handed over to another store. */
  unpin(shard: number): void {
    this.#pinned.delete(shard);
  }
}
