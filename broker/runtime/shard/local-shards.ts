/**
 * A store has a unit for every shard of the cluster, so that it knows each leader, but it may hold replicas of only a
 * few. Periodic work visits these lists. A change replaces a list, so a loop may keep one across an `await`.
 */
import type { ShardUnit } from './shard-unit.ts';

export class LocalShards {
  readonly #listAll: () => readonly ShardUnit[];
  readonly #absent = new Set<number>();
  #units: readonly ShardUnit[] | undefined;
  #resident: readonly ShardUnit[] | undefined;
  #watched: readonly ShardUnit[] | undefined;

  constructor(listAll: () => readonly ShardUnit[]) {
    this.#listAll = listAll;
  }

  /** The shards with a replica on this store, in ascending order. */
  get units(): readonly ShardUnit[] {
    return (this.#units ??= this.#listAll().filter((unit) => this.#has(unit)));
  }

  /** Also includes dropped shards that have left conversations in memory. */
  get resident(): readonly ShardUnit[] {
    return (this.#resident ??= this.#listAll().filter(
      (unit) => this.#has(unit) || unit.machine.residentCount > 0,
    ));
  }

  /** Returns the local shards and those without a known leader. */
  listWatched(): readonly ShardUnit[] {
    const candidates = this.#watched ?? this.#listAll();
    return (this.#watched = candidates.filter((unit) => this.#has(unit) || unit.log.leader === 0));
  }

  /** Called when shards on other stores may have lost their leaders. */
  onLeadersLost(): void {
    this.#watched = undefined;
  }

  /** Called when a shard's unit is added, replaced or dropped. */
  update(shard: number, isLocal: boolean): void {
    if (isLocal) this.#absent.delete(shard);
    else this.#absent.add(shard);
    this.#units = this.#resident = this.#watched = undefined;
  }

  #has({ shard }: ShardUnit): boolean {
    return !this.#absent.has(shard.shard);
  }
}
