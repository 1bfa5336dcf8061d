/**
 * Waits until every shard's courier, on whichever node leads that shard, has delivered all committed changes for a
 * user. The conversation list is not read until then, because a client would mistake a partial list for a complete one.
 * A caller that can handle a partial list receives the shards that did not confirm instead of an error.
 */
import type { Clock, Timers } from '../../../core/clock.ts';
import { ParleyError } from '../../../core/errors.ts';
import type { ReplicaId } from '../../../core/ids.ts';
import type { RaftShardLog } from '../log/raft-shard-log.ts';
import type { Shard } from '../shard/shard.ts';
import type { Courier } from './courier.ts';

interface DeliveringShard {
  readonly shard: Shard;
  readonly log: Pick<RaftShardLog, 'leader' | 'isAlone'>;
  readonly courier: Pick<Courier, 'hasPending' | 'whenDelivered'>;
}

interface DeliveryBarrierOptions {
  readonly replica: ReplicaId;
  readonly shards: readonly DeliveringShard[];
  readonly clock: Clock;
  readonly timers: Timers;
  /** Asks the store that leads these shards to wait for their couriers. */
  readonly request: (
    replica: ReplicaId,
    question: { readonly user: Uint8Array; readonly shards: readonly number[] },
    answered: (isDelivered: boolean) => void,
  ) => void;
}

/** How long a list request waits for the couriers before it is rejected. */
const WAIT_MS_MAX = 3000;
/** The retry delay for shards that have no leader or whose leader has changed. */
const AGAIN_MS = 50;
/** Shards with the same leader share one request. After this time, each unconfirmed shard gets its own. */
const SPLIT_AFTER_MS = 1000;
const LATE = 'recently joined conversations are not in the list yet: retry';

export class DeliveryBarrier {
  readonly #options: DeliveryBarrierOptions;

  constructor(options: DeliveryBarrierOptions) {
    this.#options = options;
  }

  /** Resolves once everything committed before the call is delivered. Rejects on timeout. */
  async wait(user: Uint8Array): Promise<void> {
    const unconfirmed = await this.waitForAvailable(user, []);
    if (unconfirmed.length > 0) throw new ParleyError('SHARD_UNAVAILABLE', LATE);
  }

  /** Like `wait`, but does not wait for the `skipped` shards, and returns them along with the shards that timed out. */
  async waitForAvailable(user: Uint8Array, skipped: readonly number[]): Promise<number[]> {
    const skippedSet = new Set(skipped);
    // Fast path for the common single-node case: with only one replica and no pending deliveries, there is nothing to
    // wait for.
    const open = [...this.#options.shards.keys()].filter(
      (shard) => !skippedSet.has(shard) && !this.#isSettled(shard, user),
    );
    const count = this.#options.shards.length;
    const unconfirmed = open.length === 0 ? [] : await this.#waitForShards(user, open);
    // After a split, the new shards must confirm too.
    if (count !== this.#options.shards.length) return this.waitForAvailable(user, skipped);
    return [...skipped, ...unconfirmed];
  }

  /** Like `wait`, but for shards that this node leads. Returns false if it does not lead one of them. */
  async waitLocal(user: Uint8Array, shards: readonly number[]): Promise<boolean> {
    const all = await Promise.all(shards.map((shard) => this.#waitForLocalShard(user, shard)));
    return all.every(Boolean);
  }

  #isSettled(shard: number, user: Uint8Array): boolean {
    const one = this.#options.shards[shard];
    if (one === undefined) return true;
    // A shard that is stored on another node may have a single voter too.
    const isLocal = one.log.leader === 0 || one.log.leader === this.#options.replica;
    return isLocal && one.log.isAlone && !one.courier.hasPending(user);
  }

  /**
   * Resolves to the shards that have not confirmed in time. A leader confirms all shards of a request or none, so
   * retries name one shard each. Otherwise, a shard without a majority would fail its healthy neighbors.
   */
  #waitForShards(user: Uint8Array, shards: readonly number[]): Promise<number[]> {
    const { clock, timers } = this.#options;
    const startedMs = clock.monotonicMs();
    const open = new Set(shards);
    const inFlight = new Map<number, { readonly leader: ReplicaId; readonly isShared: boolean }>();
    return new Promise((resolve, reject) => {
      const finish = (): void => {
        timer.cancel();
        resolve([...open]);
      };
      const send = (leader: ReplicaId, led: readonly number[]): void => {
        const request = { leader, isShared: led.length > 1 };
        for (const shard of led) inFlight.set(shard, request);
        this.#waitOnLeader(leader, user, led).then((isDelivered) => {
          for (const shard of led)
            if (isDelivered) open.delete(shard);
            else if (inFlight.get(shard) === request) inFlight.delete(shard);
          if (open.size === 0) finish();
        }, reject);
      };
      const timer = timers.every(AGAIN_MS, () => {
        const waitedMs = clock.monotonicMs() - startedMs;
        if (waitedMs >= WAIT_MS_MAX) return finish();
        for (const shard of open) {
          const request = inFlight.get(shard);
          const leader = this.#getLeader(shard);
          if (request?.leader !== leader || (request.isShared && waitedMs >= SPLIT_AFTER_MS))
            send(leader, [shard]);
        }
      });
      for (const leader of new Set(shards.map((shard) => this.#getLeader(shard))))
        send(
          leader,
          shards.filter((shard) => this.#getLeader(shard) === leader),
        );
    });
  }

  #getLeader(shard: number): ReplicaId {
    return this.#options.shards[shard]?.log.leader ?? this.#options.replica;
  }

  #waitOnLeader(leader: ReplicaId, user: Uint8Array, shards: readonly number[]): Promise<boolean> {
    if (leader === 0) return Promise.resolve(false);
    if (leader === this.#options.replica) return this.waitLocal(user, shards);
    return new Promise((answered) => this.#options.request(leader, { user, shards }, answered));
  }

  async #waitForLocalShard(user: Uint8Array, number: number): Promise<boolean> {
    const one = this.#options.shards[number];
    if (one === undefined) return false;
    const { shard, log, courier } = one;
    if (shard.hasFailed && !shard.isHalted) return false;
    // A stopped shard no longer accepts changes, and it must not block users from accessing their other conversations.
    if (shard.isStopped && !shard.isLeading) return log.leader === this.#options.replica;
    if (!log.isAlone && !shard.isStopped) {
      // A deposed leader does not know what the next leader has committed.
      const isLeading = await shard.readIndex().then(
        () => true,
        () => false,
      );
      if (!isLeading) return false;
    }
    return new Promise((done) => courier.whenDelivered(user, done));
  }
}
